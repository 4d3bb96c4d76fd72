package process

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// placeStoredStream unpacks the output of a stream that a release has written. Version 1 has learned 500 good rows,
// and version 2 another 1,500 with inverted labels. Version 3 is a rollback to version 1 that skips those, and version 4
// has learned 400 more good rows. Each version has its checkpoint in out/rollback.
func placeStoredStream(t *testing.T, release string) clickStream {
	return clickStream{placeArchive(t, "testdata/"+release+"/stream.zip")}
}

// withStoredStreams runs a test for each release that has a stored stream.
func withStoredStreams(t *testing.T, test func(t *testing.T, release string)) {
	t.Parallel()
	for _, release := range []string{"0.6.0", "0.7.0"} {
		t.Run(release, func(t *testing.T) { test(t, release) })
	}
}

// versionReport returns the report of a published version.
func (s clickStream) versionReport(version int) *artifact.Report {
	s.t.Helper()
	report := new(artifact.Report)
	if err := json.Unmarshal([]byte(s.read(fmt.Sprintf("out/versions/%d/report.json", version))), report); err != nil {
		s.t.Fatal(err)
	}
	return report
}

// expectModel checks that the current model of the output is whole, and that of a report.
func (s clickStream) expectModel(of *artifact.Report) {
	s.t.Helper()
	if verified := s.ok("model", "verify", "out"); of.ModelSHA256 == "" || !strings.Contains(verified, of.ModelSHA256) {
		s.t.Errorf("want the model %q of version %d: %s", of.ModelSHA256, of.Stream.Version, verified)
	}
}

// TestStoredStreamWithoutNewRows: the stream keeps its model, and publishes nothing.
func TestStoredStreamWithoutNewRows(t *testing.T) {
	withStoredStreams(t, testStoredStreamWithoutNewRows)
}

func testStoredStreamWithoutNewRows(t *testing.T, release string) {
	s := placeStoredStream(t, release)
	last := s.versionReport(4)
	if idle := s.train(); idle.Stream.Version != 4 || idle.Rows != 900 {
		t.Errorf("%d rows, %+v", idle.Rows, idle.Stream)
	}
	s.expectModel(last)

	// The unpacked files have new times, so that run has taken an empty round. The version must not lose its state by it.
	if r := s.rollBack("--to", "4"); r.OptimizerReset {
		t.Errorf("got %+v", r)
	}
}

// TestStoredStreamContinues: the stream keeps its versions and its history, and learns only the rows that are new.
func TestStoredStreamContinues(t *testing.T) { withStoredStreams(t, testStoredStreamContinues) }

func testStoredStreamContinues(t *testing.T, release string) {
	s := placeStoredStream(t, release)
	last := s.versionReport(4)
	s.add(4, 300, 2)
	continued := s.train()
	history := continued.Stream
	if continued.Rows != 1200 || history.Version != 5 || len(history.Versions) != 5 || len(history.Rollbacks) != 1 {
		t.Errorf("continued: %d rows, %+v", continued.Rows, history)
	}
	if auc := continued.Metrics.Train["auc"]; auc < 0.75 {
		t.Errorf("continued: the AUC is %v", auc)
	}

	// The checkpoint that is kept for version 4 has the same state as the one that the stream has continued from.
	s.rollBack("--to", "4")
	s.expectModel(last)
	if again := s.train(); again.ModelSHA256 != continued.ModelSHA256 {
		t.Errorf("the same rows give the model %s after a rollback, and gave %s", again.ModelSHA256, continued.ModelSHA256)
	}
}

// TestStoredStreamRollsBack: each stored version is restored with its optimizer state and its position.
func TestStoredStreamRollsBack(t *testing.T) { withStoredStreams(t, testStoredStreamRollsBack) }

func testStoredStreamRollsBack(t *testing.T, release string) {
	// Only version 3 skips the inverted rows.
	for version, rows := range map[int]int64{1: 2400, 2: 2400, 3: 900} {
		s := placeStoredStream(t, release)
		if r := s.rollBack("--to", fmt.Sprint(version)); r.Version != 5 || r.OptimizerReset {
			t.Errorf("to version %d: %+v", version, r)
		}
		s.expectModel(s.versionReport(version))
		got := s.train("run.publish.always=true")
		if got.Rows != rows {
			t.Errorf("from version %d on the stream has %d rows, want %d", version, got.Rows, rows)
		}
		if version != 3 {
			continue
		}
		// The release has learned the same rows from the same state.
		loss, want := got.Metrics.Train["logloss"], s.versionReport(4).Metrics.Train["logloss"]
		if !(math.Abs(loss/want-1) <= 0.01) {
			t.Errorf("from version 3 on the loss is %v, and was %v in that release", loss, want)
		}
	}
}
