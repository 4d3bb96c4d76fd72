package stream

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"parley/datashard/store"
	"parley/internal/param"
	"parley/internal/source"
)

// kinesis is a Source for a stream of Amazon Kinesis, whose partitions are its shards. Sequence numbers are
// not consecutive, so Cut has to read the records too.
type kinesis struct {
	Config
	name   string // without options
	stream *string
	login  *source.AWSLogin
	http   *http.Client
	client *sdk.Client
	codec  *messageCodec
	now    func() time.Time

	mu struct { // one Cut at a time
		sync.Mutex
		summary   *types.StreamDescriptionSummary
		described time.Time
		// cursors are where the last Cut stopped, by shard. An iterator passes over periods without
		// records, which a sequence number does not.
		cursors map[string]*shardCursor
	}
}

// kinesisState is the State of a position.
type kinesisState struct {
	Created int64 `json:"created"` // when the stream was, in Unix milliseconds
}

var kinesisPattern = regexp.MustCompile(`^(kinesis://([\w.-]+))/?(?:\?(.*))?$`)

func openKinesis(c Config) (Source, error) {
	m := kinesisPattern.FindStringSubmatch(c.Path)
	if m == nil {
		return nil, param.Errorf(param.Invalid, "the Kinesis URL is malformed: write kinesis://STREAM, and give another endpoint in AWS_ENDPOINT_URL_KINESIS")
	}
	k := &kinesis{Config: c, name: m[1], stream: &m[2], now: time.Now, http: &http.Client{Transport: source.NewIdleTimeoutTransport(c.Timeout)}}
	options, err := parseOptions(k.name, m[3], "region", "registry")
	if err != nil {
		return nil, err
	}
	if k.codec, err = newMessageCodec(c, k.name, options.Get("registry"), "%s, sequence number %s"); err != nil {
		return nil, err
	}
	if k.login, err = source.NewAWSLogin(c.Getenv, "kinesis"); err != nil {
		return nil, err
	}
	settings := sdk.Options{Region: cmp.Or(options.Get("region"), k.login.Region), Credentials: k.login, HTTPClient: k.http, Retryer: aws.NopRetryer{}, Logger: logging.Nop{}}
	if k.login.Endpoint != "" {
		settings.BaseEndpoint, settings.Region = &k.login.Endpoint, cmp.Or(settings.Region, "us-east-1")
	}
	if !regexp.MustCompile(`^[a-z0-9-]+$`).MatchString(settings.Region) {
		return nil, param.Errorf(param.Invalid, "%s: the region is missing or malformed: set AWS_REGION, or add ?region=us-east-1 to the path", k.name)
	}
	k.client = sdk.New(settings)
	return k, nil
}

func (k *kinesis) Close() error {
	k.http.CloseIdleConnections()
	k.codec.close()
	return nil
}

// call sends a request until it succeeds or the timeout has passed.
func (k *kinesis) call(ctx context.Context, request func(context.Context) error) error {
	return retry(ctx, k.Timeout, func(ctx context.Context) error { return k.explain(request(ctx)) })
}

// explain gives an error of the SDK its kind.
func (k *kinesis) explain(err error) error {
	var ours *param.Error
	var refusal smithy.APIError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &ours):
		return param.Errorf(ours.Kind, "%s: %w", k.name, ours)
	case !errors.As(err, &refusal):
		return param.Errorf(param.Retryable, "%s: Kinesis is unavailable: %w", k.name, store.CauseOf(err))
	}
	switch code := refusal.ErrorCode(); code {
	case "ResourceNotFoundException":
		return param.Errorf(param.Invalid, "%s: there is no such stream in the region %s: correct its name or AWS_REGION (%s)", k.name, k.client.Options().Region, refusal.ErrorMessage())
	case "ExpiredTokenException", "UnrecognizedClientException", "InvalidSignatureException", "AccessDeniedException":
		from, renewable := k.login.Rejected()
		if renewable && (code == "ExpiredTokenException" || code == "UnrecognizedClientException") {
			return param.Errorf(param.Retryable, "%s: %s are no longer valid, and have not been renewed yet (%s)", k.name, from, code)
		}
		return param.Errorf(param.Invalid, "%s: access is denied (%s) to %s: check them, and allow DescribeStreamSummary, ListShards, GetShardIterator and GetRecords", k.name, code, from)
	case "InvalidArgumentException", "ValidationException", "KMSAccessDeniedException", "KMSDisabledException", "KMSNotFoundException", "UnknownOperationException":
		return param.Errorf(param.Invalid, "%s: Kinesis rejected the request: %w", k.name, refusal)
	}
	return param.Errorf(param.Retryable, "%s: Kinesis is unavailable or throttles requests: %w", k.name, refusal)
}

// describeLocked returns the state of the stream, and checks that it is the one that a position is of.
func (k *kinesis) describeLocked(ctx context.Context, state []byte) (now kinesisState, err error) {
	const maxAge = 10 * time.Second // an account may make 20 of these calls per second
	if k.mu.summary == nil || k.now().Sub(k.mu.described) > maxAge {
		err = k.call(ctx, func(ctx context.Context) error {
			out, err := k.client.DescribeStreamSummary(ctx, &sdk.DescribeStreamSummaryInput{StreamName: k.stream})
			if err == nil {
				k.mu.summary, k.mu.described = cmp.Or(out.StreamDescriptionSummary, new(types.StreamDescriptionSummary)), k.now()
			}
			return err
		})
		if err != nil {
			return now, err
		}
	}
	now.Created = aws.ToTime(k.mu.summary.StreamCreationTimestamp).UnixMilli()
	known := now
	if err = decodeState(&known, state, k.name); err == nil && known != now {
		err = param.Errorf(param.Invalid, "%s: the stream was deleted and recreated, or is another one, so the stored sequence numbers do not apply: train into a new output", k.name)
	}
	return now, err
}

// shards returns the shards that have not expired, in the order of their creation.
func (k *kinesis) shards(ctx context.Context) (all []types.Shard, err error) {
	for in := (&sdk.ListShardsInput{StreamName: k.stream}); err == nil && (in.StreamName != nil || in.NextToken != nil); {
		err = k.call(ctx, func(ctx context.Context) error {
			out, err := k.client.ListShards(ctx, in)
			if err == nil {
				all, in = append(all, out.Shards...), &sdk.ListShardsInput{NextToken: out.NextToken}
			}
			return err
		})
	}
	slices.SortFunc(all, func(a, b types.Shard) int { return strings.Compare(aws.ToString(a.ShardId), aws.ToString(b.ShardId)) })
	return all, err
}

func isClosed(s types.Shard) bool {
	return s.SequenceNumberRange != nil && s.SequenceNumberRange.EndingSequenceNumber != nil
}

func (k *kinesis) Earliest(ctx context.Context) (Position, error) {
	return k.position(ctx, func(context.Context, types.Shard) (shardMark, error) { return shardMark{}, nil })
}

// Latest finds the last record of each shard among the recent ones, since Kinesis does not name it.
func (k *kinesis) Latest(ctx context.Context) (Position, error) {
	const clockSkew = 10 * time.Second
	now := k.now()
	return k.position(ctx, func(ctx context.Context, s types.Shard) (shardMark, error) {
		c := &shardCursor{shard: s.ShardId, at: shardMark{since: now.Add(-clockSkew).UnixMilli(), ended: isClosed(s)}}
		for c.at.seen = c.at.since; !c.at.ended; {
			records, caughtUp, err := k.next(ctx, c, maxRecords)
			if err != nil || caughtUp || len(records) > 0 && c.at.seen >= now.UnixMilli() {
				return c.at, err
			}
		}
		return c.at, nil
	})
}

func (k *kinesis) position(ctx context.Context, markOf func(context.Context, types.Shard) (shardMark, error)) (Position, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	state, err := k.describeLocked(ctx, nil)
	if err != nil {
		return Position{}, err
	}
	shards, err := k.shards(ctx)
	if err != nil {
		return Position{}, err
	}
	marks := make([]shardMark, len(shards))
	err = eachShard(len(shards), func(i int) (err error) {
		marks[i], err = markOf(ctx, shards[i])
		return err
	})
	p := Position{Offsets: map[string]Offset{}, State: encodeState(state)}
	for i, s := range shards {
		marks[i].count = 0
		p.Offsets[aws.ToString(s.ShardId)] = marks[i].offset()
	}
	return p, err
}

// eachShard calls do for 0..n-1, some at a time, and returns the first error.
func eachShard(n int, do func(i int) error) error {
	errs, slots := make([]error, n), make(chan struct{}, 16)
	var all sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		all.Go(func() {
			errs[i] = do(i)
			<-slots
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

func (k *kinesis) Read(ctx context.Context, s Segment) (*Data, error) {
	k.mu.Lock()
	_, err := k.describeLocked(ctx, s.State)
	k.mu.Unlock()
	if err != nil {
		return nil, err
	}
	messages := make([][]message, len(s.Ranges))
	err = eachShard(len(s.Ranges), func(i int) (err error) {
		messages[i], err = k.readRange(ctx, s.Ranges[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	return k.codec.encode(ctx, s.Ranges, messages)
}

func (k *kinesis) readRange(ctx context.Context, r Range) (messages []message, err error) {
	c, to, earliest := &shardCursor{shard: &r.Partition, at: shardMarkOf(r.From)}, shardMarkOf(r.To), ""
	if c.at.count < to.count {
		c.first = to.first
	}
	for c.at.count < to.count {
		records, caughtUp, err := k.next(ctx, c, to.count-c.at.count)
		if err != nil {
			return nil, err
		}
		for _, record := range records {
			messages, earliest = appendRecord(messages, record), cmp.Or(earliest, aws.ToString(record.SequenceNumber))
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
