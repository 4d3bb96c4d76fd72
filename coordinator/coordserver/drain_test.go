package coordserver

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	parleyv1 "parley/proto/parley/v1"
)

// A node that disconnects after it has drained is logged as information, and any other as a warning.
func TestOnlyUndrainedNodesWarn(t *testing.T) {
	var log bytes.Buffer
	logged := func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
	inBubbleWith(t, logged, func(t *testing.T, w *world) {
		drained, crashed := w.connect("drained", "trainer"), w.connect("crashed", "trainer")
		drained.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Drain{Drain: &parleyv1.Drain{}}})
		synctest.Wait()
		drained.cancel()
		crashed.cancel()
		synctest.Wait()
	})
	for _, want := range []string{`INFO msg="node left" member=drained`, `WARN msg="node left" member=crashed`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &log)
		}
	}
}

// A coordinator that drains is still a member in the last roster that it writes.
func TestCauseOfANodeThatDrainedWithTheCoordinator(t *testing.T) {
	store := jobStore{dir: filepath.Join(t.TempDir(), "jobs")}
	roster := `[{"Status":{"node":"drained","drained":true}},{"Status":{"node":"silent"}}]`
	if err := os.WriteFile(store.dir+rosterSuffix, []byte(roster), 0o600); err != nil {
		t.Fatal(err)
	}
	lost := store.loadRoster(0)
	for i, want := range []string{"was draining", "has not registered"} {
		if got := lost[i].Status.GetCause(); !strings.Contains(got, want) {
			t.Errorf("%s: %q", lost[i].Status.GetNode(), got)
		}
	}
}
