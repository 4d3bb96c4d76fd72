package serve

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"parley/predict"
	"parley/serve/decode"
	"parley/serve/record"
)

// requestIDHeader is in the canonical form of net/http, so that it can index a map of headers.
const requestIDHeader = "X-Request-Id"

// maxIDBytes bounds the ID of a request, which the response and each line of the record repeat.
const maxIDBytes = 1024

// recording is what a call keeps for the record of --record. It is active while the call's sink has an Echo.
type recording struct {
	request record.Request
	inputs  decode.Echo // of the current batch
	answers []answers   // of the current batch, for each output
	members []byte      // scratch for the answer in one line
}

// answers are the results of one output for the rows of a batch, as they were before a layout quoted them. The record
// copies them, since searching again, or even formatting a number again, would cost more than the rest of a line.
type answers struct {
	text []byte
	ends []int
}

func (a *answers) of(row int) []byte {
	if row == 0 {
		return a.text[:a.ends[0]]
	}
	return a.text[a.ends[row-1]:a.ends[row]]
}

// identifyRequest returns the id of a request, and puts it into the response. An id in the header comes first, then
// that in a body of the Open Inference Protocol, and otherwise the request gets a new one.
func identifyRequest(w http.ResponseWriter, q *http.Request, inferenceID string) (string, error) {
	id := inferenceID
	if given := q.Header[requestIDHeader]; len(given) > 0 && given[0] != "" {
		id = given[0]
	}
	if len(id) > maxIDBytes {
		return "", fmt.Errorf("the header X-Request-ID has more than %d bytes: give a shorter one", maxIDBytes)
	}
	if id == "" {
		var random [16]byte
		binary.LittleEndian.PutUint64(random[:], rand.Uint64())
		binary.LittleEndian.PutUint64(random[8:], rand.Uint64())
		id = hex.EncodeToString(random[:])
	}
	// A header cannot hold control characters. They can only be in the id of a body, which the response's body repeats.
	if !strings.ContainsFunc(id, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7F }) {
		w.Header()[requestIDHeader] = []string{id}
	}
	return id, nil
}

// beginRecording activates the recording of a call whose outputs are known.
func (c *call) beginRecording(id string, began time.Time) {
	r := &c.recording
	r.request.Begin(c.server.recorder, &record.Head{Time: began, RequestID: id, InferenceID: c.inferenceID,
		Model: c.model.name, SHA256: c.version.Stored.SHA256(), Published: c.version.Published})
	r.inputs.Reset(c.rowModel(), c.body)
	for len(r.answers) < len(c.outputs) {
		r.answers = append(r.answers, answers{})
	}
	r.clearAnswers()
	c.sink.Echo = &r.inputs
}

func (r *recording) clearAnswers() {
	for i := range r.answers {
		a := &r.answers[i]
		a.text = a.text[:0]
		a.ends = a.ends[:0]
	}
}

// keepAnswer keeps the result of an output for the next row, if the call is being recorded.
func (c *call) keepAnswer(o *output, text []byte) {
	if c.sink.Echo == nil {
		return
	}
	for i := range c.outputs {
		if a := &c.recording.answers[i]; o == &c.outputs[i] {
			a.text = append(a.text, text...)
			a.ends = append(a.ends, len(a.text))
		}
	}
}

// recordBatch adds the lines of a batch whose results have been written to the outputs.
func (c *call) recordBatch() {
	r := &c.recording
	if r.inputs.Err != nil {
		r.request.Fail(r.inputs.Err)
	}
	for row, input := range r.inputs.Rows {
		r.members = c.appendPrediction(r.members[:0], row)
		for i := range c.outputs {
			if s := c.outputs[i].signature; s == similar || s == explanation {
				r.members = append(r.members, `,"`+s+`":`...)
				r.members = append(r.members, r.answers[i].of(row)...)
			}
		}
		r.request.Add(input, r.members)
	}
	r.inputs.Clear()
	r.clearAnswers()
	if r.request.Failed() {
		c.sink.Echo = nil // the rest of the rows need not be rewritten
	}
}

// appendPrediction appends the members of a row's object in parley predict --json, without the braces. So "prediction"
// is the model's plain prediction whatever was requested, and bounds and probabilities stand beside it.
func (c *call) appendPrediction(dst []byte, row int) []byte {
	const key = `"prediction":`
	o, s := &c.outputs[0], &c.scores
	answer := c.recording.answers[0].of(row)
	isValue := o.signature == prediction && o.layout != inLines && c.interval == 0 && !s.Decided()
	switch kind := c.version.Output; {
	case kind == predict.Named: // nested, since an output may be named like any key of the record
		return s.AppendValue(append(dst, key...), row)
	case o.signature == recommendations, isValue && kind == predict.Number,
		isValue && o.layout == inArray && kind == predict.Vector:
		return append(append(dst, key...), answer...)
	case isValue && kind == predict.Vector:
		return append(append(append(dst, key+"["...), answer...), ']')
	case o.signature == probabilities && o.layout != inCSV, o.signature == prediction && o.layout == inLines:
		return append(dst, answer[1:len(answer)-1]...)
	}
	begin := len(dst)
	dst = s.AppendObject(dst, row)
	return append(dst[:begin], dst[begin+1:len(dst)-1]...)
}

// end frees what was not committed, and forgets the model and the body.
func (r *recording) end() {
	r.request.Discard()
	r.inputs.Reset(nil, nil)
}

func (r *recording) bytes() int {
	n := cap(r.members)
	for _, a := range r.answers {
		n += cap(a.text)
	}
	return n
}
