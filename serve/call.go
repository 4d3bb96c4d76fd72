package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/corpus"
	"parley/serve/decode"
)

// requestParser parses the body of a call according to one inference API. It sets the call's source and adds its
// outputs.
type requestParser func(c *call, q *http.Request) error

// call is one prediction request. Calls are pooled, so that their buffers are reused.
type call struct {
	server   *Server
	model    *servedModel
	version  *version
	ctx      context.Context
	deadline time.Time
	reserved int // bytes of the server's budget

	body        []byte
	source      decode.Source
	heavy       bool // treat it as large regardless of the size of its body
	outputs     []output
	top         int // number of documents, features or items to list per row
	includeSeen bool
	where       *corpus.Filter // what similar documents must meet; nil for nothing
	interval    float64        // the coverage of prediction intervals, or 0 for none
	misplaced   error          // about a parameter that is not where it would take effect
	warnings    []string       // about the unknown names in the request
	mistakes    []string       // the warnings that suggest a correction; the response body repeats them
	unseen      unseenColumns
	contentType []string
	inferenceID string // the id in a body of the Open Inference Protocol

	sink     decode.Sink
	scores   predict.Scores
	each     func(*call, *batch.CSR) error // receives the scores of each batch
	rows     int
	recorded recordedPredictions // the predictions, kept for comparison with a shadow model

	recording recording
}

var calls = sync.Pool{New: func() any {
	c := new(call)
	c.sink.End = c.endRow
	return c
}}

// predict handles a prediction request for a model. name and number are those of find.
func (s *Server) predict(w http.ResponseWriter, q *http.Request, name, number string, read requestParser) error {
	for {
		m, v, err := s.find(name, number)
		if err != nil {
			return err
		}
		if v.hold() {
			defer v.release()
			return s.predictWith(w, q, m, v, read)
		}
	}
}

func (s *Server) predictWith(w http.ResponseWriter, q *http.Request, m *servedModel, v *version, read requestParser) error {
	began := time.Now()
	v.identify(w.Header())
	if s.rate != nil && !s.rate.AllowN(began, 1) {
		return httpErrorf(http.StatusTooManyRequests, "rate limit of %v requests per second exceeded (--max-rate): wait, or batch several rows in one request", s.rate.Limit())
	}
	c := calls.Get().(*call)
	c.server = s
	c.model = m
	c.version = v
	c.ctx = q.Context()
	c.deadline = began.Add(s.config.Limits.Time)
	c.top = defaultTop
	c.contentType = jsonType
	if err := c.process(w, q, read, began); err != nil {
		c.release()
		s.logFailure(m, v, err)
		return err
	}
	parts := make([][]byte, 0, len(signatures))
	for i := range c.outputs {
		parts = append(parts, c.outputs[i].finish(c.rows))
	}
	m.metrics.rows.Add(float64(c.rows))
	m.metrics.seconds.Observe(time.Since(began).Seconds())
	if len(c.warnings) > 0 {
		c.reportWarnings(w, began)
		parts[len(parts)-1] = c.withMistakes(parts[len(parts)-1])
	}
	c.unseen.report(w)
	send(w, http.StatusOK, c.contentType, parts...)
	if !s.shadow(c) {
		c.release()
	}
	return nil
}

// logFailure logs an error that is the model's fault and not the client's, at most once a minute: a broken model fails
// every request.
func (s *Server) logFailure(m *servedModel, v *version, err error) {
	failure, ok := errors.AsType[*httpError](err)
	if ok && failure.status == http.StatusInternalServerError && isDueForLog(&s.failed, time.Now()) {
		s.config.Logger.Error("the model has failed on a request", "model", m.name, "version", v.number, "error", err)
	}
}

// isDueForLog reports whether a minute has passed since the Unix time in last, and if so sets that to now.
func isDueForLog(last *atomic.Int64, now time.Time) bool {
	then := last.Load()
	return now.Unix()-then >= 60 && last.CompareAndSwap(then, now.Unix())
}

// process reads a request, computes its outputs, and records it if the server has a record.
func (c *call) process(w http.ResponseWriter, q *http.Request, read requestParser, began time.Time) error {
	if c.reserve(c.bytes()) != nil { // the buffers of an earlier request exceed the budget
		c.body = nil
		c.outputs = nil
	}
	err := c.readBody(q)
	if err == nil {
		err = read(c, q)
	}
	err = cmp.Or(err, c.misplaced)
	var id string
	if c.server.recorder != nil { // a failed request gets its id back too
		var invalid error
		id, invalid = identifyRequest(w, q, c.inferenceID)
		err = cmp.Or(err, invalid)
	}
	if err != nil {
		return err
	}
	if c.server.recorder == nil {
		return c.answer()
	}
	c.beginRecording(id, began)
	if err = c.answer(); err == nil {
		c.recording.request.Commit(c.rows)
	}
	c.sink.Echo = nil // a shadow records nothing
	c.recording.end()
	return err
}

// answer waits for the call's turn, and writes the results of all rows to the outputs.
func (c *call) answer() error {
	if c.where != nil && !c.hasOutput(similar) {
		return errWhereUnused
	}
	if c.retrieves() && len(c.outputs) > 1 {
		return errRetrievesAlone
	}
	if turns := c.semaphore(); turns != nil {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-time.After(time.Until(c.deadline)):
			return c.timeoutError()
		}
	}
	return c.run((*call).answerBatch, true)
}

func (c *call) answerBatch(features *batch.CSR) error {
	err := c.write(features)
	if err == nil && c.sink.Echo != nil {
		c.recordBatch()
	}
	return err
}

// semaphore returns the semaphore that limits concurrent calls of this size, and with it their memory. It is nil for a
// small call.
func (c *call) semaphore() chan struct{} {
	small := len(c.body) <= smallBytes
	switch {
	case c.heavy, len(c.body) > largeBytes, !small && c.lists():
		return c.server.heavy
	case small && (!c.lists() || len(c.body)*c.top <= smallBytes*defaultTop):
		return nil
	}
	return c.server.medium
}

// run scores the rows batch by batch with the call's model version. live is false for a shadow model.
func (c *call) run(each func(*call, *batch.CSR) error, live bool) error {
	model := c.rowModel()
	c.sink.Model = model
	c.sink.Rows = model.Rows()
	c.each = each
	defer c.sink.Rows.Release()
	if live && c.hasOutput(similar) {
		c.sink.Rows.OnIgnored = c.refuseFilterField
	}
	if err := c.source(&c.sink); err != nil {
		return err
	}
	if c.isQueryWithoutSearch() {
		return errSearchNotRequested
	}
	c.rows = c.sink.Rows.Count()
	err := c.score(c.sink.Rows.Last())
	if err != nil {
		return err
	}
	role := c.model.shadow
	if live {
		role = c.model.live
		c.model.metrics.countUnseen(c.sink.Rows.Unseen())
		c.unseen.note(c.sink.Rows.Unseen())
	}
	c.sink.Rows.CountLacking(role.metrics.countLacking)
	return nil
}

func (c *call) endRow() error {
	rows := c.sink.Rows
	if err := rows.End(); err != nil {
		return err
	}
	if most := c.server.config.Limits.Rows; rows.Count() > most {
		return httpErrorf(http.StatusRequestEntityTooLarge, "the request has more than %d rows (--max-rows): send fewer per request", most)
	}
	c.sink.Echo.EndRow()
	if !rows.Full() && !c.sink.Echo.Full() {
		return nil
	}
	if c.overdue() {
		return c.timeoutError()
	}
	return c.score(rows.Batch())
}

func (c *call) score(features *batch.CSR, err error) error {
	if err != nil || features.Rows() == 0 {
		return err
	}
	if c.version.Output == predict.Items {
		c.version.Recommend(&c.scores, c.sink.Rows, c.top, c.includeSeen)
		return c.each(c, features)
	}
	if c.version.Output == predict.Named {
		if err := c.scoreNamed(features); err != nil {
			return err
		}
		return c.each(c, features)
	}
	if row, err := predict.CheckValues(c.version.Stored, features); err != nil {
		return fmt.Errorf("row %d: %w", int(features.FirstRow)+row+1, err)
	}
	if err := c.version.Score(&c.scores, features, c.hasOutput(probabilities)); err != nil {
		return httpErrorf(http.StatusInternalServerError, "%v", err)
	}
	if row := c.scores.Overflow(); row >= 0 {
		return overflow(features, row)
	}
	return c.each(c, features)
}

func overflow(features *batch.CSR, row int) error {
	return fmt.Errorf("row %d: the prediction overflows 32-bit floats: check the row for extremely large values", int(features.FirstRow)+row+1)
}

// overdue reports whether the deadline has passed or the client has disconnected.
func (c *call) overdue() bool { return time.Now().After(c.deadline) || c.ctx.Err() != nil }

func (c *call) timeoutError() error {
	return httpErrorf(http.StatusServiceUnavailable, "the request timed out after %v (--timeout): send fewer rows per request", c.server.config.Limits.Time)
}

// bytes returns the memory that grows with a request.
func (c *call) bytes() int {
	n := cap(c.body) + c.recorded.bytes()
	for _, o := range c.outputs[:cap(c.outputs)] {
		n += cap(o.text)
	}
	return n
}

// release ends the call and returns it to the pool, without references to a model.
func (c *call) release() {
	if c.reserved > 0 {
		c.server.memory.used.Add(-int64(c.reserved))
	}
	if cap(c.body) <= keptBytes && c.bytes()+c.recording.bytes() <= 2*keptBytes {
		c.scores.Items = nil
		c.scores.Named = nil
		*c = call{body: c.body[:0], outputs: c.outputs[:0], scores: c.scores, sink: decode.Sink{End: c.sink.End},
			recording: c.recording}
		calls.Put(c)
	}
}
