package record

import (
	"runtime"
	"strconv"
	"time"

	"parley/datashard/format/jsonl"
)

// Head has the fields that all lines of a request share.
type Head struct {
	Time        time.Time
	RequestID   string
	InferenceID string // the id in a request of the Open Inference Protocol, or ""
	Model       string
	SHA256      string
	Published   int // the model's number in its output, or 0
}

// timeLayout is RFC 3339 with a fixed width, so that times sort as text.
const timeLayout = "2006-01-02T15:04:05.000000Z"

// appendTo appends the start of a line, up to the number of the row.
func (h *Head) appendTo(dst []byte) []byte {
	dst = h.Time.UTC().AppendFormat(append(dst, `{"time":"`...), timeLayout)
	dst = jsonl.AppendQuoted(append(dst, `","request_id":`...), []byte(h.RequestID))
	if h.InferenceID != "" {
		dst = jsonl.AppendQuoted(append(dst, `,"inference_id":`...), []byte(h.InferenceID))
	}
	dst = jsonl.AppendQuoted(append(dst, `,"model":`...), []byte(h.Model))
	dst = jsonl.AppendQuoted(append(dst, `,"model_sha256":`...), []byte(h.SHA256))
	if h.Published > 0 {
		dst = strconv.AppendInt(append(dst, `,"published_version":`...), int64(h.Published), 10)
	}
	return append(dst, `,"row":`...)
}

// Request collects the lines of one request. They are recorded together or not at all. The zero value is ready for
// Begin, and so is a Request after Commit or Discard, which keeps its buffers.
type Request struct {
	recorder *Recorder
	head     []byte // with the newline that ends it in a chunk
	full     []chunk
	last     chunk // it is not counted in the recorder's budget, like the other small buffers of a request
	rows     int
	bytes    int64 // of the lines in a file, each with its head

	err   error // why the lines are dropped, or nil
	cause cause
}

// Begin starts a request.
func (q *Request) Begin(r *Recorder, h *Head) {
	q.recorder = r
	q.head = append(h.appendTo(q.head[:0]), '\n')
	q.last = chunk{text: append(q.last.text[:0], q.head...)}
	q.rows = 0
	q.bytes = 0
	q.err = nil
}

// Add adds the line of the next row. input is a JSON object, and answer has further members of the line, without
// braces. Neither may contain a newline.
func (q *Request) Add(input, answer []byte) {
	const framing = 32 // the number of the row, the key of the input, and punctuation
	q.bytes += int64(len(q.head) + len(input) + len(answer) + framing)
	if q.err == nil && q.bytes > q.recorder.requestLimit {
		q.fail(tooLarge, errTooLarge)
	}
	if q.err == nil && q.last.lines > 0 && len(q.last.text)+len(input)+len(answer)+framing > chunkBytes {
		q.startChunk()
	}
	if q.err != nil {
		return
	}
	q.rows++
	text := strconv.AppendInt(q.last.text, int64(q.rows), 10)
	text = append(text, `,"input":`...)
	text = append(text, input...)
	text = append(text, ',')
	text = append(text, answer...)
	q.last.text = append(text, "}\n"...)
	q.last.lines++
}

func (q *Request) startChunk() {
	if !q.recorder.memory.reserve(cap(q.last.text)) {
		q.fail(queueFull, errQueueFull)
		return
	}
	q.full = append(q.full, q.last)
	q.last = chunk{text: append(newBuffer(chunkBytes), q.head...)}
	// After a system call, the writer waits in the scheduler's global queue, which a core with other work looks at only
	// once in 61 turns. When large requests occupy all cores, that is so rare that lines would be dropped although the
	// disk is idle. Yielding puts these requests into the same queue. It does not wait for the writer.
	if q.recorder.pending.Load() > 0 && q.recorder.memory.used.Load() > writeBytes {
		runtime.Gosched()
	}
}

// Fail drops the lines, because the input of a row cannot be read.
func (q *Request) Fail(err error) { q.fail(unreadableInput, err) }

func (q *Request) fail(c cause, err error) {
	q.Discard()
	q.err = err
	q.cause = c
}

// Failed reports whether the lines are dropped, so that the caller need not add more.
func (q *Request) Failed() bool { return q.err != nil }

// Commit records the lines of a request that has succeeded, or counts its rows as dropped. It never waits for the disk.
func (q *Request) Commit(rows int) {
	switch {
	case q.err != nil:
		q.recorder.drop(rows, q.cause, q.err)
	case q.recorder.enqueue(q.full, q.last):
		q.full = nil // the recorder owns them now
	default:
		q.recorder.drop(rows, queueFull, errQueueFull)
	}
	q.Discard()
}

// Discard frees the lines that were not committed.
func (q *Request) Discard() {
	for _, c := range q.full {
		q.recorder.memory.release(c)
	}
	q.full = nil
	if cap(q.last.text) > 2*chunkBytes {
		q.last.text = nil
	}
}
