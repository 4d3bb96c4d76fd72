package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/datashard/store"
	"parley/internal/param"
)

// kafka is a Source for a topic. It belongs to no consumer group and commits nothing. It sends its own
// requests, since a segment is read by offsets, and franz-go's consumer waits for a broker without a deadline.
type kafka struct {
	Config
	kafkaURL
	client       *kgo.Client
	codec        *messageCodec
	decompressor kgo.Decompressor
	// offsetBytes is about how many bytes a fetch returns per offset.
	offsetBytes atomic.Int64
}

// kafkaState is the State of a position.
type kafkaState struct {
	// TopicID is empty before Kafka 2.8.
	TopicID string `json:"topic_id"`
}

func openKafka(c Config) (Source, error) {
	u, err := parseKafkaURL(c.Path)
	if err != nil {
		return nil, err
	}
	k := &kafka{Config: c, kafkaURL: u, decompressor: kgo.DefaultDecompressor()}
	if k.codec, err = newMessageCodec(c, u.name, u.options.Get("registry"), "partition %s, offset %s"); err != nil {
		return nil, err
	}
	if k.client, err = k.newClient(c); err != nil {
		return nil, err
	}
	return k, nil
}

func (k *kafka) Close() error {
	k.client.Close()
	k.codec.close()
	return nil
}

// explain gives an error of the client or of a response its kind.
func (k *kafka) explain(err error) error {
	var refusal *kerr.Error
	var certificate *tls.CertificateVerificationError
	var closed *kgo.ErrFirstReadEOF
	switch {
	case err == nil || param.KindOf(err) != param.Unknown:
		return err
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return param.Errorf(param.Invalid, "%s: authentication failed for the user %q: correct the user, the password or the option sasl", k.name, k.user)
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return param.Errorf(param.Invalid, "%s: the broker does not offer this SASL mechanism on this port: correct the port or the option sasl, or remove the user", k.name)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return param.Errorf(param.Invalid, "%s: permission denied: grant the user Read and Describe on the topic", k.name)
	case errors.As(err, &certificate):
		return param.Errorf(param.Invalid, "%s: the broker's certificate is not trusted: name its CA with ?ca=FILE or KAFKA_CA_FILE (%w)", k.name, certificate.Err)
	case errors.As(err, &refusal) && !refusal.Retriable && refusal != kerr.UnknownServerError:
		return param.Errorf(param.Invalid, "%s: the broker rejected the request: %w", k.name, err)
	case errors.As(err, &closed): // a broker that is shutting down does the same
		return param.Errorf(param.Retryable, "%s: the broker closed the connection: if it requires TLS add ?tls=true, and if it requires SASL write kafka://USER@HOST/TOPIC", k.name)
	}
	return param.Errorf(param.Retryable, "%s: the broker is unavailable: %w", k.name, store.CauseOf(err))
}

// kafkaTopic is the metadata of a topic.
type kafkaTopic struct {
	id      [16]byte
	leaders []int32 // by partition; negative if there is none
}

func (t *kafkaTopic) state() kafkaState {
	if t.id == [16]byte{} {
		return kafkaState{}
	}
	return kafkaState{base64.RawURLEncoding.EncodeToString(t.id[:])}
}

func (t *kafkaTopic) partitions() []int32 {
	all := make([]int32, len(t.leaders))
	for p := range all {
		all[p] = int32(p)
	}
	return all
}

// describe returns the topic, and checks that it is the one that a state is of.
func (k *kafka) describe(ctx context.Context, state []byte) (*kafkaTopic, error) {
	var known kafkaState
	if err := decodeState(&known, state, k.name); err != nil {
		return nil, err
	}
	found, err := k.metadata(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // or this broker does not know it yet
		_ = retry(ctx, k.Timeout/10, func(ctx context.Context) error {
			again, againErr := k.metadata(ctx)
			if againErr == nil {
				found, err = again, nil
			}
			return k.explain(againErr)
		})
	}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition) && state != nil:
		return nil, param.Errorf(param.Invalid, "%s: the topic no longer exists: correct the path, or train into a new output", k.name)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil, param.Errorf(param.Invalid, "%s: there is no such topic: correct its name, or create it", k.name)
	case err != nil:
		return nil, k.explain(err)
	}
	if id := found.state().TopicID; known.TopicID != "" && id != "" && id != known.TopicID {
		return nil, param.Errorf(param.Invalid, "%s: the topic was deleted and recreated, or is another one (its ID was %s and is %s), so the stored offsets do not apply: train into a new output", k.name, known.TopicID, id)
	}
	return found, nil
}

func (k *kafka) metadata(ctx context.Context) (*kafkaTopic, error) {
	ctx, cancel := context.WithTimeout(ctx, k.Timeout/3) // the next try asks another broker
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &k.topic}}
	response, err := request.RequestWith(ctx, k.client)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 {
		return nil, kerr.UnknownServerError
	}
	found := response.Topics[0]
	t := &kafkaTopic{id: found.TopicID, leaders: slices.Repeat([]int32{-1}, len(found.Partitions))}
	for _, p := range found.Partitions {
		if p.Partition >= 0 && int(p.Partition) < len(t.leaders) {
			t.leaders[p.Partition] = p.Leader
		}
	}
	return t, kerr.ErrorForCode(found.ErrorCode)
}

// eachLeader calls do concurrently for each broker that leads some of the partitions.
func (k *kafka) eachLeader(t *kafkaTopic, partitions []int32, do func(b *kgo.Broker, led []int32)) {
	byLeader := map[int32][]int32{}
	for _, p := range partitions {
		if int(p) < len(t.leaders) && t.leaders[p] >= 0 {
			byLeader[t.leaders[p]] = append(byLeader[t.leaders[p]], p)
		}
	}
	var all sync.WaitGroup
	for leader, led := range byLeader {
		all.Go(func() { do(k.client.Broker(int(leader)), led) })
	}
	all.Wait()
}

// kafkaBounds are the offsets of a partition.
type kafkaBounds struct {
	earliest int64
	stable   int64 // no transaction before it is open
	err      error
}

// bounds returns the offsets of all partitions. It waits for a leader a third of the timeout.
func (k *kafka) bounds(ctx context.Context, t *kafkaTopic) []kafkaBounds {
	const latest, earliest = -1, -2
	ctx, cancel := context.WithTimeout(ctx, k.Timeout/3)
	defer cancel()
	all := slices.Repeat([]kafkaBounds{{err: k.explain(kerr.LeaderNotAvailable)}}, len(t.leaders))
	k.eachLeader(t, t.partitions(), func(b *kgo.Broker, led []int32) {
		first, last := k.listOffsets(ctx, b, led, earliest), k.listOffsets(ctx, b, led, latest)
		for _, p := range led {
			all[p] = kafkaBounds{first[p].offset, last[p].offset, k.explain(cmp.Or(first[p].err, last[p].err))}
		}
	})
	return all
}

type listedOffset struct {
	offset int64
	err    error
}

const readCommitted = 1

func (k *kafka) listOffsets(ctx context.Context, b *kgo.Broker, partitions []int32, timestamp int64) map[int32]listedOffset {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel, request.Topics = readCommitted, []kmsg.ListOffsetsRequestTopic{{Topic: k.topic}}
	for _, p := range partitions {
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p, timestamp
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, asked)
	}
	response, err := request.RequestWith(ctx, b)
	found := map[int32]listedOffset{}
	for _, p := range partitions {
		found[p] = listedOffset{err: cmp.Or(err, error(kerr.LeaderNotAvailable))}
	}
	if err == nil && len(response.Topics) == 1 {
		for _, p := range response.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.Offset >= 0 || timestamp >= 0 { // the offset of a time after all messages is -1
				found[p.Partition] = listedOffset{p.Offset, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return found
}

func (k *kafka) Cut(ctx context.Context, from Position, until *Position, limit Limit) (s Segment, err error) {
	if from.State == nil && from.Offsets == nil {
		return cutFromEarliest(ctx, k, until, limit)
	}
	err = retry(ctx, k.Timeout, func(ctx context.Context) error {
		t, err := k.describe(ctx, from.State)
		if err != nil {
			return err
		}
		if s, err = k.backlog(k.bounds(ctx, t), from, until); err != nil {
			return err
		}
		s.State = encodeState(t.state())
		shorten(&s, k.rowsWithin(ctx, t, s, limit.withDefaults()))
		return nil
	})
	return s, err
}

// backlog returns the segment of all that can be read.
func (k *kafka) backlog(bounds []kafkaBounds, from Position, until *Position) (Segment, error) {
	s := Segment{Lag: Lag{Unit: "messages"}, Last: until != nil}
	if len(bounds) < len(from.Offsets) { // the metadata of a broker may be behind
		return s, param.Errorf(param.Retryable, "%s: the topic has %d partitions, but had %d: if it was recreated, train into a new output", k.name, len(bounds), len(from.Offsets))
	}
	for p, b := range bounds {
		name := strconv.Itoa(p)
		at, end := from.Offsets[name].At, max(b.stable, b.earliest) // a partition that was added begins at 0
		if until != nil && at >= until.Offsets[name].At {
			s.Lag.Behind += max(0, end-at)
			continue
		}
		switch {
		case b.err != nil:
			s.Lag.Unavailable, s.Last = append(s.Lag.Unavailable, name), false
			if !param.IsUnavailable(b.err) || len(s.Lag.Unavailable) == len(bounds) {
				return s, b.err
			}
			continue
		case at > end:
			return s, param.Errorf(param.Invalid, "%s: partition %d ends at offset %d, but was read up to offset %d, so it has lost messages or was recreated: train into a new output", k.name, p, end, at)
		case at < b.earliest && !k.SkipGone:
			return s, k.gone(name, at, b.earliest)
		case at < b.earliest:
			s.Skipped = append(s.Skipped, *k.gone(name, at, b.earliest))
		}
		first, last := max(at, b.earliest), end
		if until != nil {
			last = max(first, min(end, until.Offsets[name].At))
		}
		if s.Lag.Behind += end - last; last > at {
			s.Ranges = append(s.Ranges, Range{Partition: name, From: Offset{At: first}, To: Offset{At: last}})
		}
	}
	return s, nil
}

func (k *kafka) gone(partition string, offset, earliest int64) *GoneError {
	return gone(k.name, partition, offset, earliest, "%s: partition %s no longer has offset %d, and its earliest offset is %d, so messages were deleted before they were learned: raise the topic's retention", k.name, partition, offset, earliest)
}

func countOffsets(s Segment) (n int64) {
	for _, r := range s.Ranges {
		n += r.To.At - r.From.At
	}
	return n
}

// shorten reduces a segment to a number of offsets. Each partition gets a share in proportion to its backlog,
// so that all of them stay at about the same time.
func shorten(s *Segment, offsets int64) {
	total := countOffsets(*s)
	if total <= offsets {
		return
	}
	s.Lag.Behind, s.Last = s.Lag.Behind+total-offsets, false
	for i := range s.Ranges {
		r := &s.Ranges[i]
		n := r.To.At - r.From.At
		share := offsets
		if n < total {
			share = min(n, int64(float64(offsets)*float64(n)/float64(total)))
		}
		r.To.At, offsets, total = r.From.At+share, offsets-share, total-n
	}
	if s.Skipped == nil {
		s.Ranges = slices.DeleteFunc(s.Ranges, func(r Range) bool { return r.From == r.To })
	}
}
