package coordserver

import (
	"strings"
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

func TestStopReasonIsOneLine(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		id := w.submit()
		if _, err := w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: id, Reason: "\x1b[2Jhello\nforged"}); err != nil {
			t.Fatal(err)
		}
		if cause := w.status(id).GetJobs()[0].GetCause(); !strings.Contains(cause, `\x1b[2Jhello\nforged`) {
			t.Errorf("cause %q", cause)
		}
	})
}
