package stream

import (
	"fmt"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/segment"
)

func (r *reader) startAt(start segment.Start) *reader {
	r.t.Helper()
	r.at = viaJSON(r.t, must(r.source.Seek(r.t.Context(), start))(r.t))
	return r
}

// conformSeek checks Seek, but for times.
func conformSeek(t *testing.T, f fixture) {
	r := newReader(t, f.config)
	f.write(0, 10)
	r.drain(nil)
	reported := map[string]string{}
	for partition, offset := range r.at.Offsets {
		reported[partition] = fmt.Sprint(offset.At)
	}
	f.write(10, 20)
	r.startAt(segment.Start{Latest: true})
	f.write(20, 30)
	wantIDs(t, r.drain(nil), 20, 30)
	wantIDs(t, r.startAt(segment.Start{Offsets: reported}).drain(nil), 10, 30)
	wantIDs(t, r.startAt(segment.Start{}).drain(nil), 0, 30)
	for partition := range reported {
		for _, bad := range []map[string]string{{"77": "0"}, {partition: "99999"}, {partition: "-3"}, {partition: "x"}} {
			_, err := r.source.Seek(t.Context(), segment.Start{Offsets: bad})
			wantError(t, err, param.Invalid, "data.train.start")
		}
	}
}

func TestSeekTime(t *testing.T) {
	k, table, local, remote := newFakeKinesis(t), newTestTable(t), newTestDir(t), newTestDir(t)
	files := func(d *testDir) func(from, to int) {
		return func(from, to int) { d.append(fmt.Sprint(from, ".jsonl"), jsonRows(from, to)) }
	}
	for clock, f := range map[*time.Time]fixture{
		&k.now:      {config: k.config(t), write: k.write},
		&table.now:  {config: Config{Path: job.Location(table.path)}, write: table.write},
		&local.now:  {config: Config{Path: job.Location(local.path)}, write: files(local)},
		&remote.now: {config: bucket(remote.path).config(), write: files(remote)},
	} {
		f.write(0, 30)
		between := clock.Add(time.Millisecond)
		f.write(30, 35)
		f.write(35, 40)
		r := newReader(t, f.config)
		wantIDs(t, r.startAt(segment.Start{Time: between}).drain(nil), 30, 40)
		wantIDs(t, r.startAt(segment.Start{Time: time.Unix(1, 0)}).drain(nil), 0, 40)
		wantIDs(t, r.startAt(segment.Start{Time: clock.AddDate(500, 0, 0)}).drain(nil), 0, 0)
	}
}

func TestSeekLatestWhileFilesAreWritten(t *testing.T) {
	d := newTestDir(t)
	plain, packed := jsonRows(0, 2), zipped(jsonRows(2, 9))
	d.append("a.jsonl", plain[:25])
	d.append("b.jsonl.gz", packed[:25])
	r := d.reader(Config{}).startAt(segment.Start{Latest: true})
	d.append("a.jsonl", plain[25:])
	d.append("b.jsonl.gz", packed[25:])
	wantIDs(t, r.drain(nil), 1, 9)
}
