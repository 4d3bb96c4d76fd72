package coordinator

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/param"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

var testLineage = time.Unix(1e8, 0).UTC()

// recoveredStream is an endless stream under a new coordinator, with segment 2 in its log and no nodes yet.
func recoveredStream(t *testing.T) *fixture {
	j := parse(t, "run={until: forever}", "data.hash=4")
	f := newFixture(t, j, manifest(200, 1, 2))
	state := &StreamState{Lineage: testLineage, Saved: true, Log: []logEntry{{Entry: streamjob.Entry{Number: 2, Rows: 100}}}}
	f.Machine = Recover("job", j, nil, testLimits, f.now, PersistentState{Phase: Training, Stream: state}, nil, nil)
	f.pass(2 * testLimits.Trainer)
	return f
}

func (f *fixture) streamCheckpoint(lineage time.Time, rows int64) FoundCheckpoint {
	progress := streamProgress{streamCursor: streamCursor{Segment: 2}, Round: param.Round(rows), Total: streamjob.Scored{Rows: rows}}
	mark, _ := json.Marshal(streamMark{Lineage: lineage, Settings: f.flow.(*streamWorkflow).settings, Progress: progress})
	return FoundCheckpoint{Checkpoint: Checkpoint{Version: param.Version(rows)}, Stream: mark, Head: f.manifest}
}

func TestRecoveredStreamWithoutNodesOrOutput(t *testing.T) {
	f := recoveredStream(t)
	if s := f.Status(f.now); s.Phase != Waiting || !strings.Contains(s.Why, "role ps") {
		t.Fatalf("without nodes: %+v", s)
	}
	f.join("n", true, true)
	f.Step(f.now, "n", ProbeStorageResponse{})
	if s := f.State(); s.Phase != Failed || !strings.Contains(s.Last.Cause, "are gone") {
		t.Errorf("without checkpoints: %+v", s)
	}
}

func TestRecoveredStreamFindsItsLineage(t *testing.T) {
	later := testLineage.Add(time.Hour)
	for name, c := range map[string]struct {
		published     time.Time
		rolledBack    bool
		phase         Phase
		rows, pending int64
	}{
		"unchanged":                          {testLineage, false, Preparing, 900, 100},
		"rolled back meanwhile":              {later, true, Preparing, 500, 0},
		"only the abandoned model has state": {later, false, Failed, 0, 0},
	} {
		f := recoveredStream(t)
		f.join("n", true, true)
		probed := ProbeStorageResponse{Found: []FoundCheckpoint{f.streamCheckpoint(testLineage, 900)},
			Versions: []artifact.StreamVersion{{Version: 13, Began: c.published, Published: later}}}
		if c.rolledBack {
			probed.Found = append(probed.Found, f.streamCheckpoint(later, 500))
		}
		f.Step(f.now, "n", probed)
		s := f.flow.(*streamWorkflow).status()
		if f.Phase() != c.phase || s.Rows != c.rows || s.Pending != c.pending || s.Version != 13 || !s.Published.Equal(later) {
			t.Errorf("%s: %s, %+v", name, f.Phase(), s)
		}
	}
}

func TestLatestStaysWhileTheHeadIsAwaited(t *testing.T) {
	f := newFixture(t, parse(t, "run={until: forever}", "data.train.start=latest"), nil)
	f.join("n", true, true)
	f.Step(f.now, "n", ProbeStorageResponse{})
	first := &segment.Position{Offsets: map[string]segment.Offset{"0": {At: 7}}}
	empty := streamjob.Report{Ticket: f.flow.(*streamWorkflow).source.request.ticket, Origin: streamjob.Origin{Start: first}, Entry: new(streamjob.Entry)}
	f.Step(f.now, "n", StreamResponse{Report: empty})
	f.pass(2 * pollEvery)
	if got := f.sent[len(f.sent)-1].Stream.Fit.Start; got != first {
		t.Errorf("the head is read again from %v", got)
	}
}

func TestClearlyFails(t *testing.T) {
	for _, c := range []struct {
		requirement string
		value       float64
		rows        int64
		want        bool
	}{
		{"auc>=0.7", 0.25, 100, true}, {"auc>=0.7", 0.66, 500, false}, {"auc>=0.7", 0.66, 50_000, true},
		{"rmse<3000", 3200, 500, false}, {"rmse<0.003", 0.004, 500, true}, {"rmse<3000", 10, 500, false},
	} {
		list, _ := require.Parse(c.requirement)
		w := artifact.StreamWindow{Rows: c.rows, Metrics: artifact.MetricValues{list[0].Metric: c.value}}
		if clearlyFails(list[0], w) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

// A server that has not heard of the takeover yet still updates its replicas, which must not have the numbers of the new ones.
func TestRecoveredStreamHasNewReplicaViews(t *testing.T) {
	f := recoveredStream(t)
	f.join("n", true, true)
	f.Step(f.now, "n", ProbeStorageResponse{Found: []FoundCheckpoint{f.streamCheckpoint(testLineage, 900)}})
	if f.Phase() != Preparing || f.ranges.view < viewsPerIncarnation {
		t.Errorf("%s with the view %d", f.Phase(), f.ranges.view)
	}
}

func TestStreamContinuesUnderItsRules(t *testing.T) {
	f := recoveredStream(t)
	found := f.streamCheckpoint(time.Time{}, 100) // it names no rules
	mark, _ := decodeMark(found.Stream)
	f.flow.(*streamWorkflow).resume(&member{}, mark, found.Head)
	if got := f.Plan().Job.Run.Rules; got != firstStreamRules {
		t.Errorf("the stream continues under version %d of the rules", got)
	}
}
