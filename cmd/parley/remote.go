package main

import (
	"log/slog"
	"os"
	"sync"
	"time"

	"parley/internal/display"
	"parley/node"
)

// newRemote returns what opens URLs for a command.
func newRemote() *node.Remote {
	return node.NewRemote(slog.New(slog.DiscardHandler), tellWait)
}

// toldWait is when somebody was told last that the command waits.
var toldWait struct {
	sync.Mutex
	at time.Time
}

// tellWait says on standard error that the command waits for a busy store, and why; not for short
// pauses, and not again for half a minute.
func tellWait(why string, pause time.Duration) {
	toldWait.Lock()
	defer toldWait.Unlock()
	if pause > time.Second && time.Since(toldWait.at) > 30*time.Second {
		toldWait.at = time.Now()
		display.Fprintln(os.Stderr, "parley: waits for the store:", why)
	}
}
