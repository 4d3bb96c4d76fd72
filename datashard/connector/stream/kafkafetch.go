package stream

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// The bytes that a fetch asks for. A broker sends at least one batch, however large.
const minPartitionFetch, maxPartitionFetch, maxFetch = 128 << 10, 8 << 20, 32 << 20

// partitionRead is a range of a partition that is being read.
type partitionRead struct {
	partition string
	next, end int64
	limit     Limit // unless it is zero, the range ends with the message that reaches it
	messages  []message
	size      int64 // of the messages
	err       error // of the last fetch
}

func newPartitionRead(r Range) *partitionRead {
	return &partitionRead{partition: r.Partition, next: r.From.At, end: r.To.At}
}

func (k *kafka) Read(ctx context.Context, s Segment) (*Data, error) {
	reads := buffer.Map(s.Ranges, newPartitionRead)
	err := k.fetchAll(ctx, nil, s.State, reads...)
	if err != nil {
		return nil, err
	}
	messages := buffer.Map(reads, func(r *partitionRead) []message { return r.messages })
	return k.codec.encode(ctx, s, messages)
}

// fetchAll fetches the messages of all ranges, with retries. state identifies the topic, and t is its metadata, or nil
// if that must be requested first.
func (k *kafka) fetchAll(ctx context.Context, t *kafkaTopic, state []byte, all ...*partitionRead) error {
	reads := map[int32]*partitionRead{}
	for _, r := range all {
		p, err := strconv.ParseInt(r.partition, 10, 32)
		if err != nil || p < 0 {
			return param.Errorf(param.Corrupt, "%s: the segment is not one of a topic", k.name)
		}
		reads[int32(p)] = r
	}
	for slices.ContainsFunc(all, func(r *partitionRead) bool { return r.next < r.end }) {
		err := retry(ctx, k.Timeout, func(bounded context.Context) (err error) {
			if t == nil {
				t, err = k.describe(bounded, state)
			}
			if err == nil {
				err = k.fetch(ctx, t, reads) // no overall deadline, as long as bytes arrive: see idleConn
			}
			if err != nil {
				t = nil // leaders may have moved
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// fetch sends one request to each leader. It fails if no partition advances, or one never will.
func (k *kafka) fetch(ctx context.Context, t *kafkaTopic, reads map[int32]*partitionRead) (failure error) {
	var partitions []int32
	for p, r := range reads {
		if r.next < r.end {
			partitions, r.err = append(partitions, p), kerr.LeaderNotAvailable
		}
	}
	slices.Sort(partitions)
	k.eachLeader(t, partitions, func(b *kgo.Broker, led []int32) { k.fetchFrom(ctx, b, t, led, reads) })
	advanced := false
	for _, p := range partitions {
		err := k.explain(reads[p].err)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			err = k.outOfRange(p, reads[p].next, k.bounds(ctx, t, Position{})[p])
		}
		if err != nil && !param.IsUnavailable(err) {
			return err
		}
		advanced, failure = advanced || err == nil, cmp.Or(failure, err)
	}
	if advanced {
		return nil
	}
	return failure
}

func (k *kafka) outOfRange(partition int32, offset int64, b kafkaBounds) error {
	switch {
	case b.err != nil:
		return b.err
	case offset < b.earliest:
		return k.gone(strconv.Itoa(int(partition)), offset, b.earliest)
	}
	return param.Errorf(param.Retryable, "%s: partition %d ends at offset %d, before offset %d that it had", k.name, partition, b.stable, offset)
}

func (k *kafka) fetchFrom(ctx context.Context, b *kgo.Broker, t *kafkaTopic, led []int32, reads map[int32]*partitionRead) {
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel, request.MaxBytes, request.SessionEpoch = readCommitted, maxFetch, -1
	// MinBytes is 0, so a broker only waits for reads from tiered storage. Before Kafka 3.8, this is their timeout.
	request.MaxWaitMillis = int32(k.Timeout.Milliseconds() / 3)
	offsetBytes := cmp.Or(math.Float64frombits(k.offsetBytes.Load()), 64)
	request.Topics = []kmsg.FetchRequestTopic{{Topic: k.topic, TopicID: t.id}}
	for _, p := range led {
		r, asked := reads[p], kmsg.NewFetchRequestTopicPartition()
		expected := float64(r.end-r.next)*offsetBytes*9/8 + minPartitionFetch
		if r.limit.Rows > 0 {
			expected = float64(r.limit.Rows*32 + minPartitionFetch/4)
		}
		asked.Partition, asked.FetchOffset = p, r.next
		asked.PartitionMaxBytes = int32(min(expected, maxPartitionFetch))
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, asked)
	}
	response, err := request.RequestWith(ctx, b)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		for _, p := range led {
			reads[p].err = err
		}
		return
	}
	for _, topic := range response.Topics {
		for i, p := range topic.Partitions {
			if slices.Contains(led, p.Partition) {
				reads[p.Partition].err = k.receive(reads[p.Partition], &topic.Partitions[i])
			}
		}
	}
}

// recordArena is the memory of the records of one response, which are several times as large as short messages. It
// implements kgo.PoolRecords.
type recordArena struct{ used []kgo.Record }

var recordArenas = sync.Pool{New: func() any { return new(recordArena) }}

func (a *recordArena) GetRecords(n int) []kgo.Record {
	if len(a.used)+n > cap(a.used) {
		a.used = make([]kgo.Record, 0, 2*cap(a.used)+n)
	}
	a.used = a.used[:len(a.used)+n]
	return a.used[len(a.used)-n : len(a.used) : len(a.used)]
}

func (*recordArena) PutRecords([]kgo.Record) {}

// release ends the use of the records. Their values stay valid.
func (a *recordArena) release() {
	clear(a.used)
	a.used = a.used[:0]
	recordArenas.Put(a)
}

// receive takes the messages of a response, without control records, aborted transactions and tombstones.
func (k *kafka) receive(r *partitionRead, response *kmsg.FetchResponseTopicPartition) error {
	arena := recordArenas.Get().(*recordArena)
	defer arena.release()
	options := kgo.ProcessFetchPartitionOpts{Offset: r.next, IsolationLevel: kgo.ReadCommitted(), Topic: k.topic, Partition: response.Partition, Pools: []kgo.Pool{arena}}
	fetched, next := kgo.ProcessFetchPartition(options, response, k.decompressor, nil)
	switch {
	case response.ErrorCode != 0:
		return fetched.Err
	case fetched.Err != nil:
		return param.Errorf(param.Corrupt, "%s: partition %d has a corrupt batch at offset %d: check the broker's disk (%w)", k.name, response.Partition, next, fetched.Err)
	case next <= r.next: // a new leader may be behind, and a full response leaves out partitions
		return param.Errorf(param.Retryable, "%s: the broker sends nothing at offset %d of partition %d", k.name, r.next, response.Partition)
	}
	r.messages = slices.Grow(r.messages, len(fetched.Records))
	for _, record := range fetched.Records {
		if record.Offset >= r.end || record.Value == nil {
			continue
		}
		r.messages = append(r.messages, message{value: record.Value, offset: record.Offset, schemaID: schemaHeader(record)})
		r.size += int64(len(record.Value))
		if r.limit.Rows > 0 && (int64(len(r.messages)) >= r.limit.Rows || r.size >= r.limit.Bytes) {
			r.end = record.Offset + 1
		}
	}
	if r.limit.Rows == 0 {
		k.offsetBytes.Store(math.Float64bits(float64(len(response.RecordBatches)) / float64(next-r.next)))
	}
	r.next = next
	return nil
}

// schemaHeader returns the header in which Confluent's serializers can put the ID of the schema, or nil.
func schemaHeader(record *kgo.Record) *[]byte {
	for _, header := range slices.Backward(record.Headers) {
		if header.Key == "__value_schema_id" {
			return new(header.Value)
		}
	}
	return nil
}
