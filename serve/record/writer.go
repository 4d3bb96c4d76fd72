package record

import (
	"bytes"
	"context"
	"time"
)

// writeBytes is the largest write, which only a backlog reaches. On a busy server, the writer waits behind the requests
// for a core after each system call. With small writes it would fall behind although the disk is fast.
const writeBytes = 4 << 20

// writer is the goroutine that takes chunks from the queue and writes their lines.
type writer struct {
	*Recorder
	text  []byte // whole lines
	lines int
	// err is the error of a write in this round. The remaining lines are then dropped without a try, so that a full
	// disk is tried once in a round, and the queue is soon free for newer lines.
	err error
}

func (w *writer) run(ctx context.Context) {
	ticks := time.NewTicker(writeInterval)
	defer ticks.Stop()
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-ticks.C:
		case <-w.wake:
		}
		w.checkClosed(w.files.rotateHourly(time.Now()))
		w.writeRound(w.take(last))
	}
	w.checkClosed(w.files.close())
}

// checkClosed logs the error of closing a file. A network file system may report a failed write only then.
func (w *writer) checkClosed(err error) {
	if err != nil {
		w.logger.Warn("the last lines of a record file may be lost", "error", err)
	}
}

func (w *writer) writeRound(chunks []chunk) {
	w.err = nil
	for i, c := range chunks {
		w.expand(c)
		w.memory.release(c)
		chunks[i] = chunk{}
	}
	w.flush()
	if cap(w.text) > 2*writeBytes { // after a very long line
		w.text = nil
	}
}

// expand puts the heads of a chunk before its lines.
func (w *writer) expand(c chunk) {
	var head []byte
	for line := range bytes.Lines(c.text) {
		if line[0] == '{' {
			head = line[:len(line)-1]
			continue
		}
		w.text = append(append(w.text, head...), line...)
		w.lines++
		if len(w.text) >= writeBytes {
			w.flush()
		}
	}
}

func (w *writer) flush() {
	lost := w.text
	if w.err == nil {
		lost, w.err = w.writeLines(w.text)
	}
	w.lose(lost, w.err)
	w.written.Add(int64(w.lines))
	w.pending.Add(-int64(w.lines))
	w.text = w.text[:0]
	w.lines = 0
}

// writeLines writes whole lines, and returns those that an error has left.
func (w *writer) writeLines(text []byte) (rest []byte, err error) {
	for len(text) > 0 && err == nil {
		var n int
		n, err = w.files.append(text)
		text = text[n:]
	}
	return text, err
}

// lose counts some of the lines in w.text as dropped.
func (w *writer) lose(lost []byte, err error) {
	if n := bytes.Count(lost, []byte{'\n'}); n > 0 {
		w.drop(n, writeFailed, err)
		w.pending.Add(-int64(n))
		w.lines -= n
	}
}
