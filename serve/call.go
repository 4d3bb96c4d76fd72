package serve

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"parley/internal/batch"
	"parley/predict"
	"parley/serve/decode"
)

// convention reads the body of a call. It sets the call's source, and adds its outputs.
type convention func(c *call, q *http.Request) error

// call is a request for predictions. Its memory is used again for later ones.
type call struct {
	server   *Server
	model    *served
	version  *version
	ctx      context.Context
	deadline time.Time
	held     int // bytes of the server's budget

	body        []byte
	source      decode.Source
	heavy       bool // it counts as large, whatever the size of its body
	outputs     []output
	top         int // how many documents or features an answer lists
	contentType []string

	sink   decode.Sink
	scores predict.Scores
	each   func(*call, *batch.CSR) error // takes the scores of a batch
	rows   int
	said   said // what was answered, if a shadow is compared with it
}

var calls = sync.Pool{New: func() any {
	c := new(call)
	c.sink.End = c.endRow
	return c
}}

// predict answers a request for predictions.
func (s *Server) predict(w http.ResponseWriter, q *http.Request, m *served, v *version, read convention) error {
	began := time.Now()
	if s.rate != nil && !s.rate.AllowN(began, 1) {
		return refuse(http.StatusTooManyRequests, "there are more than %v requests a second (--max-rate): wait, or send several rows in one", s.rate.Limit())
	}
	c := calls.Get().(*call)
	c.server, c.model, c.version, c.ctx, c.deadline = s, m, v, q.Context(), began.Add(s.config.Limits.Time)
	c.top, c.contentType = defaultTop, jsonType
	if err := c.answer(q, read); err != nil {
		c.release()
		return err
	}
	parts := make([][]byte, 0, len(signatures))
	for i := range c.outputs {
		parts = append(parts, c.outputs[i].finish(c.rows))
	}
	m.metrics.rows.Add(float64(c.rows))
	m.metrics.seconds.Observe(time.Since(began).Seconds())
	send(w, http.StatusOK, c.contentType, parts...)
	if !s.shadow(c) {
		c.release()
	}
	return nil
}

func (c *call) answer(q *http.Request, read convention) error {
	if c.hold(c.bytes()) != nil { // there is no room for what an earlier request has left
		c.body, c.outputs = nil, nil
	}
	if err := c.readBody(q); err != nil {
		return err
	}
	if err := read(c, q); err != nil {
		return err
	}
	if turns := c.turns(); turns != nil {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-time.After(time.Until(c.deadline)):
			return c.late()
		}
	}
	return c.run((*call).write, true)
}

// turns returns where the call waits until few others of its size are computed. This bounds the memory for that. It is
// nil for a small call.
func (c *call) turns() chan struct{} {
	switch small := len(c.body) <= smallBytes; {
	case c.heavy, len(c.body) > largeBytes, !small && (c.wants(similar) || c.wants(explanation)):
		return c.server.heavy
	case small:
		return nil
	}
	return c.server.medium
}

// run has the call's version score the rows, a batch at a time. It is live, or the shadow.
func (c *call) run(each func(*call, *batch.CSR) error, live bool) error {
	c.sink.Model, c.sink.Rows, c.each = c.version.Model, c.version.Rows(), each
	defer c.sink.Rows.Release()
	if err := c.source(&c.sink); err != nil {
		return err
	}
	c.rows = c.sink.Rows.Count()
	err := c.score(c.sink.Rows.Last())
	if err == nil && live {
		c.model.metrics.countUnseen(c.sink.Rows.Unseen())
	}
	return err
}

func (c *call) endRow() error {
	rows := c.sink.Rows
	if err := rows.End(); err != nil {
		return err
	}
	if most := c.server.config.Limits.Rows; rows.Count() > most {
		return refuse(http.StatusRequestEntityTooLarge, "there are more than %d rows (--max-rows): send fewer at a time", most)
	}
	if !rows.Full() {
		return nil
	}
	if c.overdue() {
		return c.late()
	}
	return c.score(rows.Batch())
}

func (c *call) score(features *batch.CSR, err error) error {
	if err != nil || features.Rows() == 0 {
		return err
	}
	c.version.Score(&c.scores, features, c.wants(probabilities))
	if row := c.scores.Overflow(); row >= 0 {
		return overflow(features, row)
	}
	return c.each(c, features)
}

func overflow(features *batch.CSR, row int) error {
	return fmt.Errorf("row %d: its answer is beyond the range of 32-bit floats: look for values that are far too large", int(features.FirstRow)+row+1)
}

// overdue reports that the time is over, or that the client has gone.
func (c *call) overdue() bool { return time.Now().After(c.deadline) || c.ctx.Err() != nil }

func (c *call) late() error {
	return refuse(http.StatusServiceUnavailable, "the answer was not ready within %v (--timeout): send fewer rows at a time", c.server.config.Limits.Time)
}

// bytes returns the memory that grows with a request.
func (c *call) bytes() int {
	n := cap(c.body) + c.said.bytes()
	for _, o := range c.outputs[:cap(c.outputs)] {
		n += cap(o.text)
	}
	return n
}

// release ends the call. What is kept of it does not hold on to a model.
func (c *call) release() {
	if c.held > 0 {
		c.server.memory.used.Add(-int64(c.held))
	}
	if cap(c.body) <= keptBytes && c.bytes() <= 2*keptBytes {
		*c = call{body: c.body[:0], outputs: c.outputs[:0], scores: c.scores, sink: decode.Sink{End: c.sink.End}}
		calls.Put(c)
	}
}
