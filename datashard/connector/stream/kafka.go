package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/datashard/connector/store"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// kafka is a Source for a topic. It belongs to no consumer group and commits nothing. It sends its own
// requests, since a segment is read by offsets, and franz-go's consumer waits for a broker without a deadline.
type kafka struct {
	Config
	kafkaURL
	client       *kgo.Client
	login        *saslChoice
	codec        *messageCodec
	decompressor kgo.Decompressor
	// offsetBytes is about how many bytes a fetch returns per offset, as the bits of a float64.
	offsetBytes atomic.Uint64
}

// kafkaState is the State of a position.
type kafkaState struct {
	// TopicID is empty before Kafka 2.8.
	TopicID string `json:"topic_id"`
}

func openKafka(c Config) (Source, error) {
	u, err := parseKafkaURL(c.Path.Full())
	if err != nil {
		return nil, err
	}
	k := &kafka{Config: c, kafkaURL: u, decompressor: kgo.DefaultDecompressor()}
	if k.codec, err = newMessageCodec(c, u.name, u.options.Get("registry"), "partition %s, offset %s"); err != nil {
		return nil, err
	}
	k.codec.subject = u.topic + "-value"
	err = k.newClient()
	if err != nil {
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
	return buffer.Sequence[int32](len(t.leaders))
}

// describe returns the topic's metadata, and checks that its ID is the one in the state of a position.
func (k *kafka) describe(ctx context.Context, state []byte) (*kafkaTopic, error) {
	var known kafkaState
	if err := decodeState(&known, state, k.name); err != nil {
		return nil, err
	}
	found, err := k.metadata(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // this broker may not know of a new topic yet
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
	var response *kmsg.MetadataResponse
	err := k.login.negotiate(func() (err error) {
		response, err = request.RequestWith(ctx, k.client)
		return err
	})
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
	var all panics.WaitGroup
	for leader, led := range byLeader {
		all.Go(func() { do(k.client.Broker(int(leader)), led) })
	}
	all.Wait()
}

// kafkaBounds are the offsets of a partition.
type kafkaBounds struct {
	earliest int64
	stable   int64 // the last stable offset: no transaction before it is open
	high     int64 // the high watermark
	epoch    int32 // of the leader; negative before Kafka 2.1
	// truncated is the offset to which the partition's log was truncated, if that is before the position; else nil.
	truncated *int64
	err       error
}

// offset returns an offset of the present log. Its token is the leader epoch.
func (b kafkaBounds) offset(at int64) Offset {
	return Offset{At: at, Token: strconv.Itoa(int(b.epoch))}
}

// bounds returns the offsets of all partitions, and detects truncations before a position. It waits for their leaders
// for at most a third of the timeout.
func (k *kafka) bounds(ctx context.Context, t *kafkaTopic, at Position) []kafkaBounds {
	const latest, earliest = -1, -2
	ctx, cancel := context.WithTimeout(ctx, k.Timeout/3)
	defer cancel()
	all := slices.Repeat([]kafkaBounds{{err: k.explain(kerr.LeaderNotAvailable)}}, len(t.leaders))
	k.eachLeader(t, t.partitions(), func(b *kgo.Broker, led []int32) {
		first := k.listOffsets(ctx, b, led, earliest, readUncommitted)
		high := k.listOffsets(ctx, b, led, latest, readUncommitted)
		last := k.listOffsets(ctx, b, led, latest, readCommitted)
		for _, p := range led {
			stable := max(first[p].offset, last[p].offset)
			all[p] = kafkaBounds{earliest: first[p].offset, stable: stable, high: max(stable, high[p].offset),
				epoch: high[p].epoch, err: k.explain(cmp.Or(first[p].err, high[p].err, last[p].err))}
		}
		k.findTruncations(ctx, b, led, at, all)
	})
	return all
}

// findTruncations asks a leader where the earlier epochs of a position end in its log (KIP-320). Offsets alone do
// not show a truncation once the log has grown again.
func (k *kafka) findTruncations(ctx context.Context, b *kgo.Broker, led []int32, at Position, all []kafkaBounds) {
	topic := kmsg.OffsetForLeaderEpochRequestTopic{Topic: k.topic}
	for _, p := range led {
		epoch, err := strconv.ParseUint(at.Offsets[strconv.Itoa(int(p))].Token, 10, 31)
		if err == nil && all[p].err == nil && int32(epoch) < all[p].epoch {
			topic.Partitions = append(topic.Partitions,
				kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, LeaderEpoch: int32(epoch)})
		}
	}
	if topic.Partitions == nil {
		return
	}
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, b)
	if err != nil || len(response.Topics) != 1 {
		for _, p := range topic.Partitions {
			all[p.Partition].err = k.explain(cmp.Or(err, error(kerr.UnknownServerError)))
		}
		return
	}
	for _, p := range response.Topics[0].Partitions {
		switch {
		case !slices.Contains(led, p.Partition):
		case p.ErrorCode == kerr.ClusterAuthorizationFailed.Code: // before Kafka 2.3, only brokers may ask
		case p.ErrorCode != 0:
			all[p.Partition].err = k.explain(kerr.ErrorForCode(p.ErrorCode))
		case p.EndOffset >= 0 && p.EndOffset < at.Offsets[strconv.Itoa(int(p.Partition))].At:
			all[p.Partition].truncated = &p.EndOffset
		}
	}
}

type listedOffset struct {
	offset int64
	epoch  int32
	err    error
}

// The isolation levels.
const readUncommitted, readCommitted = 0, 1

func (k *kafka) listOffsets(ctx context.Context, b *kgo.Broker, partitions []int32, timestamp int64, isolation int8) map[int32]listedOffset {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = isolation
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: k.topic}}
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
				found[p.Partition] = listedOffset{p.Offset, p.LeaderEpoch, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return found
}
