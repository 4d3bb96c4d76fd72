package stream

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"parley/internal/param"
	"parley/internal/stream/segment"
)

func TestKafkaSeek(t *testing.T) {
	k := newTestTopic(t, true)
	began := time.Now().Add(-time.Hour).Truncate(time.Second)
	minute := func(n int) time.Time { return began.Add(time.Duration(n) * time.Minute) }
	for id := range 12 {
		k.produce(k.client, &kgo.Record{Partition: int32(id % 3), Timestamp: minute(id), Value: []byte(jsonRow(id))})
	}
	k.deleteBefore(0, 1)
	r := newReader(t, k.config())
	source := r.source.(*kafka)
	for _, c := range []struct {
		start segment.Start
		first int
	}{
		{segment.Start{}, 1},
		{segment.Start{Latest: true}, 12},
		{segment.Start{Time: time.UnixMilli(-1)}, 1},
		{segment.Start{Time: minute(5)}, 5},
		{segment.Start{Time: minute(11)}, 11},
		{segment.Start{Time: minute(30)}, 12},
		{segment.Start{Offsets: map[string]string{"1": "1"}}, 2},
		{segment.Start{Offsets: map[string]string{"0": "4", "1": "3", "2": "3"}}, 10},
	} {
		r.at = must(source.Seek(t.Context(), c.start))(t)
		wantIDs(t, r.drain(nil), c.first, 12)
	}
	for _, c := range [][3]string{
		{"3", "0", `no partition "3"`},
		{"01", "0", `no partition "01"`},
		{"0", "0", "no offset 0: give one from 1 to 4"},
		{"1", "5", "no offset 5"},
		{"1", "x", "no offset x"},
	} {
		_, err := source.Seek(t.Context(), segment.Start{Offsets: map[string]string{c[0]: c[1]}})
		wantError(t, err, param.Invalid, "data.train.start: ")
		wantError(t, err, param.Invalid, c[2])
	}
}
