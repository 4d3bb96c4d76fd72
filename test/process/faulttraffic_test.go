package process

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/artifact"
)

// traffic is how much the trainers of a job write. It shows whether they do rounds also while no coordinator
// tells of them.
type traffic struct {
	mu      sync.Mutex
	samples []sample
}

// sample is how many bytes the trainers had written at a time.
type sample struct {
	at    time.Time
	bytes int64
}

// watchTraffic looks at trainers until the test ends.
func watchTraffic(t *testing.T, trainers []*agentProcess) *traffic {
	w := &traffic{}
	go func() {
		for t.Context().Err() == nil {
			s := sample{at: time.Now()}
			for _, n := range trainers {
				s.bytes += written(n)
			}
			w.mu.Lock()
			w.samples = append(w.samples, s)
			w.mu.Unlock()
			time.Sleep(20 * time.Millisecond) // the interval between samples
		}
	}()
	return w
}

// written returns what a process has written to files and connections, 0 when it is gone and on systems that
// do not tell.
func written(n *agentProcess) (bytes int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.cmd.Process.Pid))
	if _, after, ok := strings.Cut(string(text), "wchar: "); ok {
		fmt.Sscan(after, &bytes)
	}
	return bytes
}

// still returns the longest time between a fault and the end of training in which the trainers wrote less than
// a tenth of what they did before the fault.
func (w *traffic) still(fault, end time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	usual, began := 0.0, fault // bytes a second
	for i := 1; i < len(w.samples); i++ {
		a, b := w.samples[i-1], w.samples[i]
		rate := float64(b.bytes-a.bytes) / b.at.Sub(a.at).Seconds()
		switch {
		case b.at.After(end):
			return longest
		case !b.at.After(fault): // the last second before it
			usual += (rate - usual) / 50
		case rate < 0 || rate >= usual/10: // less than before: a trainer is gone
			longest, began = max(longest, a.at.Sub(began)), b.at
		}
	}
	return longest
}

// lastEpoch returns when the last epoch was told.
func lastEpoch(events []artifact.Event) (at time.Time) {
	for _, e := range events {
		if e.Kind == artifact.EventEpoch {
			at = e.Time
		}
	}
	return at
}
