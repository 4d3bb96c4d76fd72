// Package record writes the rows that parley serve has answered to files of JSON lines. docs/formats/record.md has the
// format.
//
// The main type is [Recorder]. A request collects its lines in a [Request], and commits them when it has succeeded.
// That only appends them to a queue in memory, so a request never waits for the disk. One goroutine writes the queue
// (writer.go) to the files of a directory (directory.go). Lines for which the memory or the disk has no room are
// dropped and counted.
//
// A Recorder is safe for concurrent use; a Request is not.
package record

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Config configures a Recorder.
type Config struct {
	Dir string // it is created if it is missing
	// Limit is the total size of the record files in Dir, in bytes. The oldest files are deleted to stay within it.
	Limit int64
}

// The default and the smallest Config.Limit. The default holds about 25 million rows of ten fields.
const (
	DefaultLimit = 10 << 30
	MinLimit     = 4 << 10
)

const (
	// memoryLimit bounds the lines that are not written yet. It is twice the default limit of a request's body.
	memoryLimit = 128 << 20
	// writeInterval is the longest that a line waits for the writer. Waking it for each request would cost more than
	// the line does.
	writeInterval = 100 * time.Millisecond
	// wakeChunks is the length of the queue that wakes the writer early, while the lines are still in the processor's
	// cache.
	wakeChunks = 4
	// stuckAfter is how long the exit waits for a disk that completes no write.
	stuckAfter = 10 * time.Second
	// warnInterval is the shortest time between two warnings about dropped lines.
	warnInterval = time.Minute
)

// Recorder writes the lines of requests to a directory.
type Recorder struct {
	files  *directory // only the writer uses it
	logger *slog.Logger
	memory budget
	// requestLimit bounds the bytes of one request's lines, so that it cannot displace all others from the directory.
	requestLimit int64
	mu           struct {
		sync.Mutex
		queue  []chunk
		closed bool // the writer has taken the last lines
	}
	wake chan struct{} // asks the writer not to wait for writeInterval

	pending atomic.Int64 // lines that are committed, and neither written nor dropped
	written atomic.Int64
	dropped [len(causeNames)]atomic.Int64
	lastErr atomic.Pointer[error] // why lines were dropped last
}

// cause says why lines are dropped.
type cause int

const (
	queueFull cause = iota
	writeFailed
	unreadableInput
	tooLarge
)

var causeNames = [...]string{queueFull: "queue_full", writeFailed: "write_failed", unreadableInput: "unreadable_input",
	tooLarge: "too_large"}

var errTooLarge = errors.New("the lines of one request would take over half of --record-limit: raise that, or send " +
	"smaller requests")

var errQueueFull = fmt.Errorf("more than %d MiB of lines were waiting for the disk: use a faster disk, or send "+
	"smaller requests", memoryLimit>>20)

// New checks that the directory is usable, and registers the recorder's metrics.
func New(config Config, logger *slog.Logger, registry prometheus.Registerer) (*Recorder, error) {
	files, err := openDirectory(config)
	if err != nil {
		return nil, err
	}
	r := &Recorder{files: files, logger: logger.With("dir", config.Dir), wake: make(chan struct{}, 1)}
	r.memory.limit = memoryLimit
	r.requestLimit = config.Limit / 2
	r.register(promauto.With(registry))
	return r, nil
}

func (r *Recorder) register(auto promauto.Factory) {
	const prefix = "parley_serve_record_"
	value := func(n *atomic.Int64) func() float64 { return func() float64 { return float64(n.Load()) } }
	counter := func(name, help string, labels prometheus.Labels, n *atomic.Int64) {
		auto.NewCounterFunc(prometheus.CounterOpts{Name: prefix + name, Help: help, ConstLabels: labels}, value(n))
	}
	counter("lines_total", "Lines written to the record.", nil, &r.written)
	counter("deleted_files_total", "Record files deleted to stay within --record-limit.", nil, &r.files.deleted)
	for c, name := range causeNames {
		counter("dropped_lines_total", "Rows that were answered but are missing from the record.",
			prometheus.Labels{"reason": name}, &r.dropped[c])
	}
	auto.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + "queue_bytes",
		Help: "Memory of the lines that wait for the disk."},
		value(&r.memory.used))
}

// enqueue queues the full chunks of a request, and a copy of its last lines. It reports whether there was room.
func (r *Recorder) enqueue(full []chunk, last chunk) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.closed {
		return false
	}
	queue := append(r.mu.queue, full...)
	if n := len(queue); n == 0 || !queue[n-1].hasRoom(len(last.text)) {
		size := max(chunkBytes, len(last.text))
		if !r.memory.reserve(size) {
			return false
		}
		queue = append(queue, chunk{text: newBuffer(size)})
	}
	open := &queue[len(queue)-1]
	open.text = append(open.text, last.text...)
	open.lines += last.lines
	r.pending.Add(int64(last.lines + countLines(full)))
	r.mu.queue = queue
	if len(queue) >= wakeChunks {
		select {
		case r.wake <- struct{}{}:
		default:
		}
	}
	return true
}

// take empties the queue. After the last call, no more lines are accepted.
func (r *Recorder) take(last bool) []chunk {
	r.mu.Lock()
	defer r.mu.Unlock()
	queue := r.mu.queue
	r.mu.queue = nil
	r.mu.closed = last
	return queue
}

func (r *Recorder) drop(lines int, c cause, err error) {
	r.lastErr.Store(&err)
	r.dropped[c].Add(int64(lines))
}

func (r *Recorder) allDropped() (lines int64) {
	for c := range r.dropped {
		lines += r.dropped[c].Load()
	}
	return lines
}

// Run writes lines until ctx is cancelled, and then those that are still queued. If the disk completes no write for
// ten seconds, it returns without them, and leaves behind the goroutine that is waiting for the disk.
func (r *Recorder) Run(ctx context.Context) {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		(&writer{Recorder: r}).run(ctx)
	}()
	// This goroutine never touches the disk, so it can still log and return when the writer is stuck.
	log := lossLog{Recorder: r}
	defer log.warn()
	ticks := time.NewTicker(time.Second)
	defer ticks.Stop()
	var pending int64
	for progressed := time.Now(); ; {
		select {
		case <-finished:
			return
		case <-ticks.C:
		}
		log.update()
		if now := r.pending.Load(); ctx.Err() == nil || now != pending {
			pending = now
			progressed = time.Now()
		} else if time.Since(progressed) >= stuckAfter {
			r.drop(int(pending), writeFailed, errors.New("the disk did not respond while the server was stopping"))
			return
		}
	}
}

// lossLog tells the log about dropped lines now and then.
type lossLog struct {
	*Recorder
	warnedAt   time.Time
	warnedOf   int64 // the number of dropped lines at that time
	isFailing  bool  // the last message was a warning
	wasWritten int64 // the number of written lines at the last update
}

func (l *lossLog) update() {
	written := l.written.Load()
	switch hasDropped := l.allDropped() > l.warnedOf; {
	case hasDropped && time.Since(l.warnedAt) >= warnInterval:
		l.warn()
	case !hasDropped && l.isFailing && written > l.wasWritten:
		l.isFailing = false
		l.logger.Info("the record is being written again")
	}
	l.wasWritten = written
}

// warn logs the lines that were dropped since the last warning, if there are any.
func (l *lossLog) warn() {
	dropped := l.allDropped()
	if dropped == l.warnedOf {
		return
	}
	l.logger.Warn("lines of the record were dropped", "lines", dropped-l.warnedOf, "error", *l.lastErr.Load())
	l.warnedAt = time.Now()
	l.warnedOf = dropped
	l.isFailing = true
}
