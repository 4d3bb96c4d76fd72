package stream

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/stream/segment"
)

// kinesis is a Source for a stream of Amazon Kinesis, whose partitions are its shards. Sequence numbers are
// not consecutive, so Cut has to read the records too.
type kinesis struct {
	Config
	*kinesisAPI
	stream string
	codec  *messageCodec
	now    func() time.Time

	mu struct { // one Cut at a time
		sync.Mutex
		summary   streamSummary
		described time.Time
		// cursors are where the last Cut stopped, by shard. They are kept because a shard iterator advances through
		// periods without records, which a restart from a sequence number would have to cross again.
		cursors map[string]*shardCursor
		// fetched are the messages of the last Cut, until they are read.
		fetched map[Range][]message
	}
}

// kinesisState is the State of a position.
type kinesisState struct {
	Created int64 `json:"created"` // the stream's creation time, in Unix milliseconds
}

func openKinesis(c Config) (Source, error) {
	m := regexp.MustCompile(`^(kinesis://((?:arn:[a-z-]+:kinesis:([a-z\d-]+):\d{12}:stream/)?[\w.-]+))/?(?:\?(.*))?$`).FindStringSubmatch(c.Path.Full())
	if m == nil {
		return nil, param.Errorf(param.Invalid, "the Kinesis URL is malformed: write kinesis://STREAM or kinesis://ARN, and give another endpoint in AWS_ENDPOINT_URL_KINESIS")
	}
	k, name := &kinesis{Config: c, stream: m[2], now: time.Now}, m[1]
	options, err := parseOptions(name, m[4], "region", "registry")
	if err != nil {
		return nil, err
	}
	if k.codec, err = newMessageCodec(c, name, options.Get("registry"), "%s, sequence number %s"); err != nil {
		return nil, err
	}
	if k.kinesisAPI, err = newKinesisAPI(c, name, cmp.Or(m[3], options.Get("region"))); err != nil {
		return nil, err
	}
	if m[3] != "" {
		k.arn = k.stream
	}
	return k, nil
}

func (k *kinesis) Close() error {
	k.http.CloseIdleConnections()
	k.codec.close()
	return nil
}

// call sends a request until it succeeds or the timeout has passed.
func (k *kinesis) call(ctx context.Context, operation string, in kinesisRequest) (kinesisResponse, error) {
	return retryValue(ctx, k.Timeout, func(ctx context.Context) (kinesisResponse, error) { return k.send(ctx, operation, in) })
}

// describeLocked returns the state of the stream, and checks that it is the one that a position is of.
func (k *kinesis) describeLocked(ctx context.Context, state []byte) (now kinesisState, err error) {
	const maxAge = 10 * time.Second // an account may make 20 of these calls per second
	if k.now().Sub(k.mu.described) > maxAge {
		out, err := k.call(ctx, "DescribeStreamSummary", kinesisRequest{StreamName: k.stream})
		if err != nil {
			return now, err
		}
		k.mu.summary, k.mu.described = out.StreamDescriptionSummary, k.now()
	}
	now.Created = k.mu.summary.StreamCreationTimestamp.millis()
	known := now
	if err = decodeState(&known, state, k.name); err == nil && known != now {
		err = param.Errorf(param.Invalid, "%s: the stream was deleted and recreated, or is another one, so the stored sequence numbers do not apply: train into a new output", k.name)
	}
	return now, err
}

// shards returns the shards that have not expired, in the order of their creation. It also returns the current time:
// the later of the local clock and the server's.
func (k *kinesis) shards(ctx context.Context) (all []shard, now time.Time, err error) {
	for in := (kinesisRequest{StreamName: k.stream}); in != (kinesisRequest{}); {
		out, err := k.call(ctx, "ListShards", in)
		if err != nil {
			return nil, now, err
		}
		if now = k.now(); out.date.After(now) {
			now = out.date
		}
		all, in = append(all, out.Shards...), kinesisRequest{NextToken: out.NextToken}
	}
	slices.SortFunc(all, func(a, b shard) int { return strings.Compare(a.ID, b.ID) })
	return all, now, nil
}

func (k *kinesis) Latest(ctx context.Context) (Position, error) {
	return k.Seek(ctx, segment.Start{Latest: true})
}

// position builds a Position from the mark that markOf returns for each shard. markOf is called with k.mu held.
func (k *kinesis) position(ctx context.Context, markOf func(s shard, now time.Time) shardMark) (Position, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	state, err := k.describeLocked(ctx, nil)
	if err != nil {
		return Position{}, err
	}
	shards, now, err := k.shards(ctx)
	p := Position{Offsets: map[string]Offset{}, State: encodeState(state)}
	for _, s := range shards {
		p.Offsets[s.ID] = markOf(s, now).offset()
	}
	return p, err
}

// shardsAtOnce is the number of shards that Cut and Read work on at a time.
const shardsAtOnce = 16

// takeFetched checks that a segment belongs to this stream. For each of its ranges it returns the messages that Cut has
// already fetched, or nil, and drops them from the cache.
func (k *kinesis) takeFetched(ctx context.Context, s Segment) ([][]message, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, err := k.describeLocked(ctx, s.State)
	messages := make([][]message, len(s.Ranges))
	for i, r := range s.Ranges {
		messages[i] = k.mu.fetched[r]
		delete(k.mu.fetched, r)
	}
	return messages, err
}

func (k *kinesis) Read(ctx context.Context, s Segment) (*Data, error) {
	messages, err := k.takeFetched(ctx, s)
	if err != nil {
		return nil, err
	}
	err = parallel.TryAtOnce(ctx, len(s.Ranges), shardsAtOnce, func(ctx context.Context, i int) (err error) {
		if messages[i] == nil {
			messages[i], err = k.readRange(ctx, s.Ranges[i])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return k.codec.encode(ctx, s, messages)
}

func (k *kinesis) readRange(ctx context.Context, r Range) (messages []message, err error) {
	c, to, earliest := &shardCursor{shard: r.Partition, at: shardMarkOf(r.From)}, shardMarkOf(r.To), ""
	if c.at.count < to.count {
		c.first = to.first
	}
	for c.at.count < to.count {
		records, caughtUp, err := k.next(ctx, c, to.count-c.at.count)
		if err != nil {
			return nil, err
		}
		for _, record := range records {
			messages, earliest = appendRecord(messages, record), cmp.Or(earliest, record.SequenceNumber)
		}
		if caughtUp || c.at.ended || earliest != "" && earliest != to.first {
			break
		}
	}
	if c.at.count < to.count || earliest != "" && (earliest != to.first || c.at.last != to.last) {
		return nil, k.gone(r.Partition, to.first, earliest)
	}
	return messages, nil
}

func (k *kinesis) gone(shard, needed, earliest string) *GoneError {
	return gone(k.name, shard, needed, earliest, "%s: %s no longer has sequence number %s, and its earliest one is %s, so records may have expired before they were learned: raise the stream's retention period", k.name, shard, cmp.Or(needed, "0"), cmp.Or(earliest, "none"))
}
