package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// repeatWindow is the period within which repeats of a memberlist log line are demoted to Debug. The probes of a
	// single dead member would otherwise flood the log.
	repeatWindow = 10 * time.Second
	// warnAfterRepeats is how many similar lines within repeatWindow cause a warning. Fewer usually come from a busy
	// node, and the next packet corrects the problem.
	warnAfterRepeats = 20
	// maxTracked bounds the maps that suppress repeated lines.
	maxTracked = 1024
)

// logWriter takes memberlist's lines, "[WARN] memberlist: text", and passes them
// to slog.
type logWriter struct {
	log      *slog.Logger
	now      func() time.Time
	stopping context.Context

	mu struct {
		sync.Mutex
		said      map[string]*repeatCount // by the beginning of the text
		strangers map[string]bool         // peers of another label, by host and label
	}
}

type repeatCount struct {
	since time.Time
	times int
}

// newLogWriter returns the output for memberlist's logger. Once stopping ends, nothing
// is worth more than Debug: sends fail because the sockets are closed.
func newLogWriter(to *slog.Logger, stopping context.Context) *logWriter {
	w := &logWriter{log: to, now: time.Now, stopping: stopping}
	w.mu.said = map[string]*repeatCount{}
	w.mu.strangers = map[string]bool{}
	return w
}

// levels maps memberlist's log levels to ours. Its errors concern one packet or connection, so they are only warnings.
var levels = map[string]slog.Level{
	"DEBUG": slog.LevelDebug,
	"INFO":  slog.LevelInfo,
	"WARN":  slog.LevelWarn,
	"ERR":   slog.LevelWarn,
	"ERROR": slog.LevelWarn,
}

var (
	linePattern  = regexp.MustCompile(`^(?:\[(\w+)\] )?(?:memberlist: ?)?(.*)$`)
	labelPattern = regexp.MustCompile(`unacceptable label "(.*)": from=(\S+)`)
)

// Write takes one line.
func (w *logWriter) Write(line []byte) (int, error) {
	parts := linePattern.FindStringSubmatch(strings.TrimSpace(string(line)))
	if parts == nil {
		return len(line), nil
	}
	level, ok := levels[parts[1]]
	if !ok {
		level = slog.LevelInfo
	}
	text := parts[2]
	// An empty label does not mean another cluster: it comes from a connection that closed before it sent anything,
	// such as a probe that timed out.
	if m := labelPattern.FindStringSubmatch(text); m != nil && m[1] != "" {
		w.warnOtherCluster(m[1], m[2])
		return len(line), nil
	}
	if level > slog.LevelDebug {
		switch times := w.countRepeat(text); {
		case w.stopping.Err() != nil || times != 1 && times != warnAfterRepeats:
			level = slog.LevelDebug
		case times == 1:
			level = slog.LevelInfo
		}
	}
	w.log.Log(context.Background(), level, "gossip: "+text)
	return len(line), nil
}

// warnOtherCluster warns of a peer with another cluster label. It warns once for each host and label, ignoring the
// port, since the peer retries from a new port every few seconds.
func (w *logWriter) warnOtherCluster(label, from string) {
	host, _, err := net.SplitHostPort(from)
	if err != nil {
		host = from
	}
	w.mu.Lock()
	key := host + " " + label
	known := w.mu.strangers[key]
	if len(w.mu.strangers) >= maxTracked {
		clear(w.mu.strangers)
	}
	w.mu.strangers[key] = true
	w.mu.Unlock()
	if !known {
		w.log.Warn("rejected a node of another cluster that tried to join: its --join or --label is wrong",
			"peer", from, "its_label", fmt.Sprintf("%q", label))
	}
}

// countRepeat returns how often a line like text was written within repeatWindow.
func (w *logWriter) countRepeat(text string) int {
	key := text[:min(len(text), 24)]
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	last := w.mu.said[key]
	if last == nil || now.Sub(last.since) >= repeatWindow {
		if len(w.mu.said) >= maxTracked {
			clear(w.mu.said)
		}
		last = &repeatCount{since: now}
		w.mu.said[key] = last
	}
	last.times++
	return last.times
}

// conflictLogger warns of two nodes with the same name, once per pair: memberlist reports them on every
// packet.
type conflictLogger struct {
	log  *slog.Logger
	mu   sync.Mutex
	last string
}

// NotifyConflict implements memberlist.ConflictDelegate.
func (c *conflictLogger) NotifyConflict(existing, other *memberlist.Node) {
	pair := existing.Name + " " + existing.Address() + " " + other.Address()
	c.mu.Lock()
	known := c.last == pair
	c.last = pair
	c.mu.Unlock()
	if known {
		return
	}
	c.log.Warn("two nodes have the same name; the second is rejected until the first has left. Unless this is a restart, give each node a unique name",
		"name", existing.Name, "first", existing.Address(), "second", other.Address())
}
