package datashard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zeebo/xxh3"

	"parley/datashard/shuffle"
	"parley/datashard/spool"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// TestShuffle: a trainer gets each event of its users once, with its position and fold, whatever the holder does. If
// that is ready, the trainer gets no other events, and no run is parsed twice.
func TestShuffle(t *testing.T) {
	var text strings.Builder
	text.WriteString("u,i,w\n")
	for i := range 3000 { // the last runs have a single user, and so no events for some requests
		fmt.Fprintf(&text, "u%d,i%d,%d\n", min(i, 2000)*7%101, i%37, 1+i%5)
	}
	source := Source{Path: job.Location(write(t, "x.csv", text.String())), Spec: eventSpec()}
	withFolds := func(l *Loader, cut uint64) {
		m := *l.manifest
		m.Folds = &plan.Folds{Cuts: []uint64{cut}, SplitSummary: plan.SplitSummary{By: "group", Column: "i"}}
		l.manifest, l.source.Spec.Split = &m, &job.Split{Group: "i"}
	}
	for _, holder := range []string{"ready", "folds", "other folds", "not ready", "full disk", "dead"} {
		t.Run(holder, func(t *testing.T) {
			cluster := newTrainers(t, source, 2, 7001)
			m := cluster.describe()
			reader, other := cluster.all[0].last, cluster.all[1]
			switch holder {
			case "folds":
				withFolds(reader, 1<<63)
				withFolds(other.last, 1<<63)
			case "other folds":
				withFolds(reader, 1<<63)
				withFolds(other.last, 1<<60)
			case "not ready":
				other.last = nil
			case "full disk":
				other.splits.shuffled = shuffle.NewStore(spool.NewSpooler(source.Path.Full(), -1, 0, func() {}), source.Path.Full())
			}
			reader.options.Peers = func(ctx context.Context, _ string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
				if holder == "dead" {
					return nil, nil
				}
				return other.Extent(ctx, r, buffer)
			}
			all, err := reader.LoadRun(t.Context(), plan.Shard{Rows: m.Rows}, new(batch.RowBuffer))
			if err != nil {
				t.Fatal(err)
			}
			for _, wanted := range []batch.KeySet{"101", "010"} {
				got, rows := shuffled(t, reader, wanted)
				if want := describeEvents(batch.Selection{CSR: all}, wanted); !slices.Equal(got, want) {
					t.Errorf("users %s: the %d events differ from the %d that they have", wanted, len(got), len(want))
				}
				if holder == "ready" || holder == "folds" {
					reader.locator.layouts, other.last.locator.layouts = nil, nil // parsing again would panic
					if rows != len(got) {
						t.Errorf("users %s: %d rows for %d events", wanted, rows, len(got))
					}
				}
			}
		})
	}
}

// shuffled returns the wanted events in the order of the data, and the number of rows that have arrived.
func shuffled(t *testing.T, l *Loader, wanted batch.KeySet) (events []string, rows int) {
	var mu sync.Mutex
	err := l.EachRun(t.Context(), wanted, func(e batch.Selection) {
		mu.Lock()
		defer mu.Unlock()
		events, rows = append(events, describeEvents(e, wanted)...), rows+e.Rows()
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(events)
	return events, rows
}

func describeEvents(e batch.Selection, wanted batch.KeySet) (all []string) {
	for i := range e.Rows() {
		user, item, weight := e.Event(i)
		at, fold := e.Position(i), uint8(0)
		if e.Folds != nil {
			fold = e.Folds[at]
		}
		if wanted[user%len(wanted)] == '1' {
			all = append(all, fmt.Sprintf("%05d %d %d %g %d", e.FirstRow+int64(at), user, item, weight, fold))
		}
	}
	return all
}

// TestShuffleOfGroups: all rows arrive with their groups, and exactly those of the wanted groups with their values.
func TestShuffleOfGroups(t *testing.T) {
	var text strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&text, "%d qid:%d 1:%d\n", i%3, i%101, i+1)
	}
	source := Source{Path: job.Location(write(t, "x.svm", text.String()))}
	source.Spec.Group = job.QueryColumn
	cluster := newTrainers(t, source, 2, 7001)
	cluster.describe()
	reader := cluster.all[0].last
	reader.options.Peers = func(ctx context.Context, _ string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
		return cluster.all[1].Extent(ctx, r, buffer)
	}
	var rows atomic.Int64
	err := reader.EachRun(t.Context(), "010", func(e batch.Selection) {
		rows.Add(int64(len(e.Groups)))
		for i, group := range e.Groups {
			row, want := e.FirstRow+int64(i), float32(0)
			if group%3 == 1 {
				want = float32(row + 1)
			}
			if got := e.LastValue(i, 0); got != want || group != xxh3.HashString(fmt.Sprint(row%101)) {
				t.Errorf("row %d has the group %x and the value %v, want %v", row, group, got, want)
				return
			}
		}
	})
	if err != nil || rows.Load() != 3000 {
		t.Errorf("%d rows: %v", rows.Load(), err)
	}
}
