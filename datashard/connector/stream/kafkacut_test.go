package stream

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/internal/param"
)

func TestKafkaTruncatedAndRegrown(t *testing.T) {
	k := newTestTopic(t, false)
	k.width = 1
	elect := func() { must(0, k.fake.MoveTopicPartition(k.name, 0, 1-k.fake.LeaderFor(k.name, 0)))(t) }
	k.write(0, 5)
	r := newReader(t, k.config())
	wantIDs(t, r.drain(nil), 0, 5)
	elect()
	k.writeWith(k.producer(), 5, 10)
	wantIDs(t, r.drain(nil), 5, 10) // an election that loses nothing

	at := r.at.Offsets["0"]
	at.At += 4 // as if the next leader lacked four messages that were read
	r.at.Offsets["0"] = at
	elect()
	for _, ids := range [][2]int{{10, 12}, {12, 14}, {14, 20}} {
		k.writeWith(k.producer(), ids[0], ids[1])
		end := must(r.source.Latest(t.Context()))(t)
		_, err := r.source.Cut(t.Context(), r.at, &end, Limit{})
		wantError(t, err, param.Invalid, "was read up to offset 14, but then truncated to offset 10")
	}
	c := k.config()
	c.SkipGone = true
	r.source = open(t, c)
	r.segments = nil
	r.limit.Rows = 3
	wantIDs(t, r.drain(nil), 10, 20)
	if len(r.segments[0].Skipped) != 1 || r.segments[1].Skipped != nil {
		t.Errorf("skipped: %+v", r.segments)
	}
}

func TestKafkaLagBehindOpenTransaction(t *testing.T) {
	k := newTestTopic(t, true)
	r := newReader(t, k.config())
	producer := k.producer(kgo.TransactionalID(k.name))
	must(0, producer.BeginTransaction())(t)
	k.writeWith(producer, 0, 3)
	k.write(3, 20)
	end := must(r.source.Latest(t.Context()))(t)
	for _, until := range []*Position{nil, &end} {
		s := must(r.source.Cut(t.Context(), r.at, until, Limit{}))(t)
		if !s.Empty() || s.Lag.Total() != 20 || !s.Lag.CaughtUp() {
			t.Errorf("%+v", s)
		}
	}
}

func TestKafkaSegmentsSpanVacantOffsets(t *testing.T) {
	k := newTestTopic(t, false)
	k.name += "-compact"
	must(0, k.fake.CreateTopic(k.name, 3, map[string]string{"cleanup.policy": "compact"}))(t)
	k.client = k.producer()
	for id := range 90 {
		var updates []*kgo.Record
		for range 50 {
			updates = append(updates, &kgo.Record{Partition: int32(id % 3), Key: []byte{byte(id)}, Value: []byte(jsonRow(id))})
		}
		k.produce(k.client, updates...)
	}
	k.write(90, 93)
	k.fake.Compact()
	r := newReader(t, k.config())
	r.limit.Rows = 12
	end := must(r.source.Latest(t.Context()))(t)
	wantIDs(t, r.drain(&end), 0, 93)
	if len(r.segments) < 8 || len(r.segments) > 10 {
		t.Errorf("93 messages are %d segments of up to 12", len(r.segments))
	}
}

func TestKafkaFetchWaitsForTieredStorage(t *testing.T) {
	k := newTestTopic(t, false)
	k.write(0, 3)
	k.fake.ControlKey(int16(kmsg.Fetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fetch := request.(*kmsg.FetchRequest)
		if fetch.MaxWaitMillis < 500 || fetch.MinBytes != 0 {
			t.Errorf("a fetch waits %d ms for %d bytes", fetch.MaxWaitMillis, fetch.MinBytes)
		}
		return nil, nil, false
	})
	wantIDs(t, newReader(t, k.config()).drain(nil), 0, 3)
}
