package stream

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"fmt"
	"strconv"
	"strings"

	"parley/datashard/connector/store/protobuf"
)

const (
	// maxRecords is the most that GetRecords returns.
	maxRecords = 10000
	// responseBytes is what a request aims at. A shard serves 2 MiB per second, and after a larger response it
	// throttles all its consumers for longer.
	responseBytes = 1 << 20
	// assumedRecordBytes stands for the size of records until some were seen.
	assumedRecordBytes = 32 << 10
)

// shardMark is an Offset in a shard. Times are in Unix milliseconds.
type shardMark struct {
	count int64  // of the records before it
	last  string // the sequence number of the last of them
	first string // the first sequence number of the range that ends here; if last is empty, that of the next record
	since int64  // if last is empty, reading starts at this arrival time
	seen  int64  // all records that arrived before this time were read; 0 if unknown
	ended bool   // the shard is closed, and was read to its end
}

func shardMarkOf(o Offset) shardMark {
	parts := append(strings.Split(o.Token, "/"), "", "", "", "")
	m := shardMark{count: o.At, last: parts[0], first: parts[1], ended: parts[4] == "true"}
	m.since, _ = strconv.ParseInt(parts[2], 10, 64) // written by offset
	m.seen, _ = strconv.ParseInt(parts[3], 10, 64)
	return m
}

func (m shardMark) offset() Offset {
	return Offset{At: m.count, Token: fmt.Sprintf("%s/%s/%d/%d/%t", m.last, m.first, m.since, m.seen, m.ended)}
}

// pass moves the mark behind a record.
func (m *shardMark) pass(r kinesisRecord) {
	m.count, m.last, m.seen = m.count+1, r.SequenceNumber, r.ApproximateArrivalTimestamp.millis()
}

// shardCursor reads a shard from a mark on.
type shardCursor struct {
	shard       string
	at          shardMark
	first       string // if not empty, the next record has this sequence number
	iterator    string // empty: not yet requested
	behind      int64  // how far it is behind the newest record, in milliseconds
	recordBytes int64  // the mean of the last response with records
	nextArrival int64  // the next record's arrival time, if it was fetched but not used
}

// recordsIn returns how many records it probably takes to fill some bytes.
func (c *shardCursor) recordsIn(bytes int64) int64 {
	return bytes/cmp.Or(c.recordBytes, assumedRecordBytes) + 1
}

// start returns the request for the cursor's iterator.
func (c *shardCursor) start(stream string) kinesisRequest {
	in := kinesisRequest{StreamName: stream, ShardID: c.shard, ShardIteratorType: "TRIM_HORIZON"}
	switch {
	case c.first != "":
		in.ShardIteratorType, in.StartingSequenceNumber = "AT_SEQUENCE_NUMBER", c.first
	case c.at.last != "":
		in.ShardIteratorType, in.StartingSequenceNumber = "AFTER_SEQUENCE_NUMBER", c.at.last
	case c.at.first != "":
		in.ShardIteratorType, in.StartingSequenceNumber = "AT_SEQUENCE_NUMBER", c.at.first
	case c.at.since != 0:
		in.ShardIteratorType, in.Timestamp = "AT_TIMESTAMP", epochTime(c.at.since)/1000
	}
	return in
}

// next returns up to limit records and moves the cursor behind them. There may be none although later ones
// exist; caughtUp says that none do.
func (k *kinesis) next(ctx context.Context, c *shardCursor, limit int64) (records []kinesisRecord, caughtUp bool, err error) {
	var out kinesisResponse
	asked := k.now()
	limit = min(limit, maxRecords, c.recordsIn(responseBytes))
	err = retry(ctx, k.Timeout, func(ctx context.Context) (err error) {
		if c.iterator == "" {
			if out, err = k.send(ctx, "GetShardIterator", c.start(k.stream)); err != nil {
				return err
			}
			c.iterator = out.ShardIterator
		}
		if out, err = k.send(ctx, "GetRecords", kinesisRequest{ShardIterator: c.iterator, Limit: limit}); out.Fault == expiredIterator {
			c.iterator = ""
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	size := 0
	for i, r := range out.Records {
		size += len(r.Data)
		c.recordBytes = int64(size/(i+1) + 1)
		c.at.pass(r)
		c.first = ""
	}
	c.iterator, c.behind, c.at.ended = out.NextShardIterator, out.MillisBehindLatest, out.NextShardIterator == ""
	if caughtUp = len(out.Records) == 0 && c.behind == 0; caughtUp {
		c.at.seen = asked.UnixMilli()
	}
	return out.Records, caughtUp, nil
}

// skipTo moves a cursor until it has passed a number of records, or all that there are.
func (k *kinesis) skipTo(ctx context.Context, c *shardCursor, count int64) (err error) {
	for caughtUp := false; err == nil && c.at.count < count && !caughtUp && !c.at.ended; {
		_, caughtUp, err = k.next(ctx, c, count-c.at.count)
	}
	return err
}

// aggregateMagic begins a record in which the Kinesis Producer Library has put several messages.
const aggregateMagic = "\xF3\x89\x9A\xC2"

// appendRecord appends the messages of a record.
func appendRecord(dst []message, r kinesisRecord) []message {
	sequence := r.SequenceNumber
	body, ok := bytes.CutPrefix(r.Data, []byte(aggregateMagic))
	end := len(body) - md5.Size
	if !ok || end < 0 || md5.Sum(body[:end]) != [md5.Size]byte(body[end:]) {
		return append(dst, message{value: r.Data, sequence: sequence})
	}
	const recordsField, dataField = 3, 3
	for i, record := range protoFields(body[:end], recordsField) {
		dst = append(dst, message{value: bytes.Join(protoFields(record, dataField), nil), sequence: fmt.Sprintf("%s/%d", sequence, i)})
	}
	return dst
}

// protoFields returns the values of a repeated field of a protobuf message, as far as it is well-formed.
func protoFields(message []byte, number int32) (values [][]byte) {
	fields, _ := protobuf.Parse(nil, message)
	for _, f := range fields {
		if int32(f.Field) == number {
			values = append(values, f.Bytes)
		}
	}
	return values
}
