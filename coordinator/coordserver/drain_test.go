package coordserver

import (
	"bytes"
	"log/slog"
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
