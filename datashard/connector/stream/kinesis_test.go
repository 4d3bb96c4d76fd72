package stream

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
)

// fakeKinesis serves one stream. Every other response to an iterator that is behind has no records, as the
// service may do.
type fakeKinesis struct {
	sync.Mutex
	url      string
	now      time.Time
	created  int
	shards   []*fakeShard
	throttle int // requests to reject
	sequence int
	served   int    // records
	arn      string // which all requests must have
}

type fakeShard struct {
	parents []int
	closed  bool
	expired bool
	records []fakeRecord
}

type fakeRecord struct {
	SequenceNumber              string
	Data                        []byte
	ApproximateArrivalTimestamp float64
	sequence                    int
}

func newFakeKinesis(t *testing.T) *fakeKinesis {
	k := &fakeKinesis{now: time.Now().Add(time.Hour), created: int(time.Now().Unix()), shards: []*fakeShard{{}, {}}, sequence: 90}
	server := httptest.NewServer(k)
	t.Cleanup(server.Close)
	k.url = server.URL
	return k
}

func (k *fakeKinesis) config(t *testing.T) Config {
	env := map[string]string{"HOME": t.TempDir(), "AWS_ENDPOINT_URL_KINESIS": k.url, "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s", "AWS_EC2_METADATA_DISABLED": "true"}
	return Config{Path: "kinesis://rows", Format: "jsonl", Timeout: time.Minute, Getenv: func(name string) string { return env[name] }}
}

func (k *fakeKinesis) change(do func()) {
	k.Lock()
	defer k.Unlock()
	do()
}

func (k *fakeKinesis) write(from, to int) {
	k.Lock()
	defer k.Unlock()
	k.now = k.now.Add(time.Second)
	var open []*fakeShard
	for _, s := range k.shards {
		if !s.closed {
			open = append(open, s)
		}
	}
	for id := from; id < to; id++ {
		s := open[id%len(open)]
		k.sequence++
		s.records = append(s.records, fakeRecord{strconv.Itoa(k.sequence), []byte(jsonRow(id)), float64(k.now.Unix()), k.sequence})
	}
}

// reshard closes some shards and opens their children.
func (k *fakeKinesis) reshard(children int, parents ...int) {
	k.Lock()
	defer k.Unlock()
	for _, p := range parents {
		k.shards[p].closed = true
	}
	for range children {
		k.shards = append(k.shards, &fakeShard{parents: parents})
	}
}

func (k *fakeKinesis) expire() {
	k.Lock()
	defer k.Unlock()
	for _, s := range k.shards {
		s.records, s.expired = nil, s.closed
	}
}

type fakeRequest struct {
	StreamARN, ShardId, ShardIteratorType, StartingSequenceNumber, ShardIterator string
	Timestamp                                                                    float64
	Limit                                                                        int
}

func (k *fakeKinesis) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	k.Lock()
	defer k.Unlock()
	w.Header().Set("Date", k.now.UTC().Format(http.TimeFormat))
	var in fakeRequest
	_ = json.NewDecoder(r.Body).Decode(&in)
	var out map[string]any
	switch _, operation, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "."); {
	case in.StreamARN != k.arn:
		w.WriteHeader(http.StatusBadRequest)
	case k.throttle > 0:
		k.throttle--
		w.WriteHeader(http.StatusBadRequest)
		out = map[string]any{"__type": "ProvisionedThroughputExceededException"}
	case operation == "DescribeStreamSummary":
		out = map[string]any{"StreamDescriptionSummary": map[string]any{"StreamCreationTimestamp": k.created, "RetentionPeriodHours": 24}}
	case operation == "ListShards":
		out = map[string]any{"Shards": k.list()}
	case operation == "GetShardIterator":
		out = map[string]any{"ShardIterator": k.iterator(in)}
	default:
		out = k.records(in)
	}
	_ = json.NewEncoder(w).Encode(out)
}

func (k *fakeKinesis) list() (all []any) {
	for i, s := range k.shards {
		shard := map[string]any{"ShardId": strconv.Itoa(i)}
		for j, p := range s.parents {
			shard[[]string{"ParentShardId", "AdjacentParentShardId"}[j]] = strconv.Itoa(p)
		}
		if s.closed {
			shard["SequenceNumberRange"] = map[string]any{"EndingSequenceNumber": "1"}
		}
		if !s.expired {
			all = append(all, shard)
		}
	}
	return all
}

// iterator returns the shard, the least sequence number and arrival time, and whether records come next.
func (k *fakeKinesis) iterator(in fakeRequest) string {
	sequence, _ := strconv.Atoi(in.StartingSequenceNumber)
	if in.ShardIteratorType == "AFTER_SEQUENCE_NUMBER" {
		sequence++
	}
	return fmt.Sprint(in.ShardId, " ", sequence, " ", in.Timestamp, " false")
}

func (k *fakeKinesis) records(in fakeRequest) map[string]any {
	var shard, sequence int
	var since float64
	var ready bool
	_, _ = fmt.Sscan(in.ShardIterator, &shard, &sequence, &since, &ready)
	records, behind := []fakeRecord{}, 0
	for _, r := range k.shards[shard].records {
		switch {
		case r.sequence < sequence || r.ApproximateArrivalTimestamp < since:
		case ready && len(records) < in.Limit:
			records, sequence = append(records, r), r.sequence+1
		default:
			behind = 1000
		}
	}
	k.served += len(records)
	out := map[string]any{"Records": records, "MillisBehindLatest": behind}
	if behind > 0 || !k.shards[shard].closed {
		out["NextShardIterator"] = fmt.Sprint(shard, sequence, since, !ready)
	}
	return out
}

func TestKinesis(t *testing.T) {
	conform(t, func(t *testing.T) fixture {
		k := newFakeKinesis(t)
		return fixture{k.config(t), k.write, k.expire}
	})
}

func TestKinesisParentsBeforeChildren(t *testing.T) {
	k := newFakeKinesis(t)
	r := newReader(t, k.config(t))
	r.limit.Rows = 4
	k.write(0, 12)
	k.reshard(2, 0)
	k.write(12, 24)
	k.reshard(1, 1, 2)
	k.write(24, 30)
	end := must(r.source.Latest(t.Context()))(t)
	k.reshard(2, 4)
	k.write(30, 36)
	k.change(func() { k.throttle = 1 })
	rows := r.drain(&end)
	wantIDs(t, rows, 0, 30)
	rows = append(rows, r.drain(nil)...)
	wantIDs(t, rows, 0, 36)
	began := map[int]bool{}
	for _, row := range rows {
		shard := must(strconv.Atoi(row.Place.Partition))(t)
		if began[-shard-1] {
			t.Fatalf("shard %d is read after its child: %v", shard, rows)
		}
		for _, p := range k.shards[shard].parents {
			began[-p-1] = true
		}
	}
	k.expire()
	k.write(36, 39)
	if wantIDs(t, r.drain(nil), 36, 39); len(r.at.Offsets) != 3 {
		t.Errorf("the position keeps expired shards: %v", r.at.Offsets)
	}
}

func TestKinesisRetention(t *testing.T) {
	k := newFakeKinesis(t)
	r := newReader(t, k.config(t))
	source := r.source.(*kinesis)
	source.now = func() time.Time { return k.now }
	pass := func(d time.Duration) { k.change(func() { k.now = k.now.Add(d) }) }
	k.write(0, 2)
	wantIDs(t, r.drain(nil), 0, 2)
	for range 3 { // idle for longer than the retention
		pass(20 * time.Hour)
		k.expire()
		wantIDs(t, r.drain(nil), 0, 0)
	}
	k.write(2, 4)
	pass(25 * time.Hour)
	k.expire()
	k.write(4, 6)
	wantError(t, r.cutError(), param.Invalid, "0 no longer has sequence number 91, and its earliest one is 95")
	source.SkipGone = true
	wantIDs(t, r.drain(nil), 4, 6)

	source.SkipGone = false
	k.reshard(2, 0)
	k.expire()
	wantError(t, r.cutError(), param.Invalid, "0 no longer has sequence number 95")
	k.change(func() { k.created++ })
	pass(time.Minute)
	wantError(t, r.cutError(), param.Invalid, "deleted and recreated")
}

func TestKinesisFetchesRecordsAboutOnce(t *testing.T) {
	k := newFakeKinesis(t)
	r := newReader(t, k.config(t))
	r.limit.Bytes = 2000
	k.write(0, 1000)
	wantIDs(t, r.drain(nil), 0, 1000)
	k.change(func() {
		if k.served > 1100 {
			t.Errorf("%d records were fetched", k.served)
		}
	})
}

func TestKinesisStartsAheadOfTheExpiry(t *testing.T) {
	k := newFakeKinesis(t)
	r := newReader(t, k.config(t))
	k.write(0, 2)
	now := k.now.Add(24 * time.Hour)
	r.source.(*kinesis).now = func() time.Time { return now }
	k.change(func() { k.now = now })
	k.write(2, 6)
	s := must(r.source.Cut(t.Context(), r.at, nil, Limit{}))(t)
	k.change(func() { k.shards[0].records = k.shards[0].records[1:] })
	wantIDs(t, r.read(open(t, r.config), s), 2, 6)
	if len(s.Skipped) != 0 { // a new job has no gap
		t.Errorf("skipped: %v", s.Skipped)
	}
}

func TestKinesisByARN(t *testing.T) {
	k := newFakeKinesis(t)
	k.change(func() { k.arn = "arn:aws:kinesis:eu-west-1:123456789012:stream/rows" })
	c := k.config(t)
	c.Path = job.Location("kinesis://" + k.arn)
	r := newReader(t, c)
	k.write(0, 4)
	wantIDs(t, r.drain(nil), 0, 4)
	if region := r.source.(*kinesis).region; region != "eu-west-1" || c.Path.String() != c.Path.Full() {
		t.Errorf("%s is in the region %s", c.Path, region)
	}
}
