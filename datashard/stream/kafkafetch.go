package stream

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/internal/param"
)

// The bytes that a fetch asks for. A broker sends at least one batch, however large.
const minPartitionFetch, maxPartitionFetch, maxFetch = 128 << 10, 8 << 20, 32 << 20

// partitionRead is a range of a partition that is being read.
type partitionRead struct {
	next, end int64
	maxBytes  int32 // 0: by the offsets that are left
	messages  []message
	err       error // of the last fetch
}

func (k *kafka) Read(ctx context.Context, s Segment) (*Data, error) {
	reads, order := map[int32]*partitionRead{}, make([]*partitionRead, len(s.Ranges))
	for i, r := range s.Ranges {
		p, err := strconv.ParseInt(r.Partition, 10, 32)
		if err != nil || p < 0 {
			return nil, param.Errorf(param.Corrupt, "%s: the segment is not one of a topic", k.name)
		}
		order[i] = &partitionRead{next: r.From.At, end: r.To.At}
		reads[int32(p)] = order[i]
	}
	var t *kafkaTopic
	for slices.ContainsFunc(order, func(r *partitionRead) bool { return r.next < r.end }) {
		err := retry(ctx, k.Timeout, func(ctx context.Context) (err error) {
			if t == nil {
				t, err = k.describe(ctx, s.State)
			}
			if err == nil {
				err = k.fetch(ctx, t, reads)
			}
			if err != nil {
				t = nil // leaders may have moved
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	messages := make([][]message, len(order))
	for i, r := range order {
		messages[i] = r.messages
	}
	return k.codec.encode(ctx, s.Ranges, messages)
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
	bounded, cancel := context.WithTimeout(ctx, k.Timeout*2/3)
	defer cancel()
	k.eachLeader(t, partitions, func(b *kgo.Broker, led []int32) { k.fetchFrom(bounded, b, t, led, reads) })
	advanced := false
	for _, p := range partitions {
		err := k.explain(reads[p].err)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			err = k.outOfRange(p, reads[p].next, k.bounds(ctx, t)[p])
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
	request.Topics = []kmsg.FetchRequestTopic{{Topic: k.topic, TopicID: t.id}}
	for _, p := range led {
		r, asked := reads[p], kmsg.NewFetchRequestTopicPartition()
		expected := min((r.end-r.next)*cmp.Or(k.offsetBytes.Load(), 64)*9/8+minPartitionFetch, maxPartitionFetch)
		asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p, r.next, cmp.Or(r.maxBytes, int32(expected))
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
		if record.Offset < r.end && record.Value != nil {
			r.messages = append(r.messages, message{value: record.Value, offset: record.Offset})
		}
	}
	if r.maxBytes == 0 {
		k.offsetBytes.Store(int64(len(response.RecordBatches))/(next-r.next) + 1)
	}
	r.next = next
	return nil
}

// rowsWithin returns how many offsets of a backlog fit into a limit, by the size of its first messages.
func (k *kafka) rowsWithin(ctx context.Context, t *kafkaTopic, s Segment, limit Limit) int64 {
	const largeMessage = 64 << 10
	if min(countOffsets(s), limit.Rows)*largeMessage <= limit.Bytes {
		return limit.Rows
	}
	r := slices.MaxFunc(s.Ranges, func(a, b Range) int { return cmp.Compare(a.To.At-a.From.At, b.To.At-b.From.At) })
	p, _ := strconv.Atoi(r.Partition)
	sample, size := &partitionRead{next: r.From.At, end: r.To.At, maxBytes: 1}, int64(1)
	if k.fetch(ctx, t, map[int32]*partitionRead{int32(p): sample}) != nil || len(sample.messages) == 0 {
		return limit.Rows // Read reports the error
	}
	for _, m := range sample.messages {
		size += int64(len(m.value))
	}
	return min(limit.Rows, max(1, limit.Bytes*int64(len(sample.messages))/size))
}
