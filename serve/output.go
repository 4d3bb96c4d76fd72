package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"parley/datashard/format/csv"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/predict"
)

// signature selects what is returned for each row.
type signature string

const (
	prediction      signature = "prediction"
	probabilities   signature = "probabilities"
	class           signature = "class"
	similar         signature = "similar"
	explanation     signature = "explanation"
	recommendations signature = "recommendations"
)

// The bounds of a prediction interval are outputs of their own in the Open Inference Protocol. They are not among the
// signatures, because some clients request all of those, and the bounds need a parameter.
const lowerBound, upperBound signature = "lower", "upper"

func (s signature) isBound() bool { return s == lowerBound || s == upperBound }

func (s signature) isList() bool { return s == similar || s == explanation || s == recommendations }

var signatures = [...]signature{prediction, probabilities, class, similar, explanation, recommendations}

// signatureNames are the names of the signatures other than the default.
var signatureNames = buffer.Strings(signatures[1:])

// resolve returns the signature that a request means: the prediction, which is the default, may be recommendations.
func (v *version) resolve(s signature) signature {
	if s == prediction && v.Output == predict.Items {
		return recommendations
	}
	return s
}

// check rejects a signature that the version does not support.
func (v *version) check(s signature) error {
	switch {
	case !slices.Contains(signatures[:], s):
		return fmt.Errorf("unknown signature or output %.40q: use one of %q", s, v.signatures())
	case s == similar && v.Job.Model.Retrieval != nil && v.Corpus == nil:
		return errors.New("the model has no items to search: serve it with --corpus")
	case s != prediction && v.Output == predict.Named && (s != similar || v.Corpus == nil):
		return fmt.Errorf("%s does not apply to this %s model, which predicts %s: request the prediction",
			s, v.Stored.Kind, v.DescribeOutput())
	case s == recommendations && v.Output != predict.Items:
		return fmt.Errorf("recommendations require an als model, but this %s model predicts %s: request the prediction", v.Stored.Kind, v.DescribeOutput())
	case s != recommendations && v.Output == predict.Items:
		return fmt.Errorf("an %s model has no output %s: request recommendations", v.Stored.Kind, s)
	case s == probabilities && !v.HasProbabilities():
		return fmt.Errorf("probabilities require a multiclass model, but this %s model predicts %s: omit them from the request", v.Stored.Kind, v.DescribeOutput())
	case s == class && (v.Threshold == nil || v.Output != predict.Number):
		return fmt.Errorf("the output class requires a probability with a decision threshold, but this %s model predicts %s: request the prediction, or train with model.threshold", v.Stored.Kind, v.DescribeOutput())
	case s == similar && v.Corpus == nil:
		return fmt.Errorf("the model has no corpus to search for %s documents: serve a topic model with --corpus", s)
	}
	return nil
}

// signatures returns the signatures that the version supports.
func (v *version) signatures() []signature {
	return slices.DeleteFunc(slices.Clone(signatures[:]), func(s signature) bool { return v.check(s) != nil })
}

// layout is how the results of consecutive rows are encoded.
type layout int

const (
	inArray  layout = iota // as the elements of an array of JSON
	inTensor               // the same, but vectors are without brackets and objects are strings
	inLines                // as a line of JSON each
	inCSV
)

// output is one part of a response, with a result for each row.
type output struct {
	signature signature
	layout    layout
	named     int // the position of the one named output that it has, or -1 if it has the whole result
	text      []byte
	tail      string // what follows the rows; in a tensor, it follows the row count of the shape
}

// addOutput adds an output, which begins with head.
func (c *call) addOutput(s signature, l layout, head, tail string) error {
	s = c.version.resolve(s)
	switch {
	case s.isBound() && c.interval == 0:
		return fmt.Errorf(`the output %s needs a coverage: add "interval": 0.9 to the parameters`, s)
	case c.interval != 0 && s != prediction && l != inTensor:
		return fmt.Errorf("both %.40s and an interval are requested: request one at a time", s)
	case !s.isBound():
		if err := c.version.check(s); err != nil {
			return err
		}
	}
	if c.hasOutput(s) {
		return fmt.Errorf("the output %s is requested twice: remove one", s)
	}
	c.appendOutput(s, l, head, tail)
	return nil
}

// appendOutput is addOutput without the checks.
func (c *call) appendOutput(s signature, l layout, head, tail string) *output {
	c.outputs = slices.Grow(c.outputs, 1)[:len(c.outputs)+1]
	o := &c.outputs[len(c.outputs)-1]
	*o = output{signature: s, layout: l, named: -1, text: append(o.text[:0], head...), tail: tail}
	return o
}

func (c *call) hasOutput(s signature) bool {
	return slices.ContainsFunc(c.outputs, func(o output) bool { return o.signature == s })
}

// write appends the results of a batch to all outputs.
func (c *call) write(features *batch.CSR) error {
	c.scores.NoExponent, c.scores.Interval = true, c.interval
	for i := range c.outputs {
		if err := c.writeOutput(&c.outputs[i], features); err != nil {
			return err
		}
	}
	if c.model.shadow != nil {
		c.recorded.add(&c.scores)
	}
	return c.reserve(c.bytes())
}

// writeOutput appends the results of a batch to one output. It checks the limits after each row, since the result of a
// row may be a million times as long as the row.
func (c *call) writeOutput(o *output, features *batch.CSR) error {
	limit := c.server.config.Limits.Body + len(o.text)
	for i := range c.outputs {
		limit -= len(c.outputs[i].text)
	}
	for row := range c.scores.Rows {
		capacity := cap(o.text)
		err := c.writeRow(o, features, row)
		switch {
		case err != nil:
		case len(o.text) > limit:
			err = c.responseTooLarge()
		case cap(o.text) > capacity:
			err = c.reserve(c.bytes())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *call) responseTooLarge() error {
	if c.lists() {
		return c.tooLarge("response", "send fewer rows per request, or lower top")
	}
	return c.tooLarge("response", fewerRows)
}

// lists reports whether an output has up to top results for each row.
func (c *call) lists() bool {
	return slices.ContainsFunc(c.outputs, func(o output) bool { return o.signature.isList() })
}

func (c *call) writeRow(o *output, features *batch.CSR, row int) error {
	s, begin, vector := &c.scores, len(o.text), c.version.Output == predict.Vector
	listed := o.signature.isList()
	switch {
	case listed:
		text, err := c.list(o.signature, features, row)
		if err != nil {
			return err
		}
		o.text = append(o.text, text...)
	case o.named >= 0 && o.layout == inTensor:
		o.text = s.AppendValues(o.text, o.named, row, ',')
	case o.named >= 0:
		o.text = s.AppendOutput(o.text, o.named, row)
	case c.version.Output == predict.Named && o.layout == inLines:
		o.text = s.AppendValue(o.text, row)
	case o.signature == lowerBound:
		lower, _ := s.Bounds(row)
		o.text = s.AppendNumber(o.text, lower)
	case o.signature == upperBound:
		_, upper := s.Bounds(row)
		o.text = s.AppendNumber(o.text, upper)
	case o.signature == class && o.layout == inCSV:
		o.text = csv.AppendCell(o.text, []byte(s.Class(row)), ',', false)
	case o.signature == class && o.layout != inLines:
		o.text = s.AppendClass(o.text, row)
	case o.layout == inCSV, o.layout == inTensor && vector:
		o.text = s.AppendText(o.text, row, ',')
	case o.layout == inLines, o.signature == probabilities, o.layout == inArray && c.interval != 0:
		o.text = s.AppendObject(o.text, row)
	default:
		o.text = s.AppendValue(o.text, row)
	}
	c.keepAnswer(o, o.text[begin:])
	switch {
	case o.layout == inTensor && o.signature != prediction && o.signature != class && !o.signature.isBound():
		o.text = appendJSON(o.text[:begin], string(o.text[begin:]))
	case o.layout == inCSV && (listed || o.signature == prediction && c.version.Output == predict.Class):
		o.text = csv.AppendCell(o.text[:begin], slices.Clone(o.text[begin:]), ',', false)
	}
	o.text = append(o.text, o.separator())
	return nil
}

func (o *output) separator() byte {
	if o.layout == inLines || o.layout == inCSV {
		return '\n'
	}
	return ','
}

// list returns the recommendations, similar documents or explanation of a row, as JSON. All take far longer than a prediction.
func (c *call) list(s signature, features *batch.CSR, row int) ([]byte, error) {
	if c.overdue() {
		return nil, c.timeoutError()
	}
	if s == recommendations {
		return json.Marshal(c.scores.Items[row])
	}
	if s == similar {
		return c.search(features, row)
	}
	e, err := c.version.Explain(c.sink.Rows, row, c.top)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(struct {
		Prediction json.RawMessage `json:"prediction"`
		predict.Explanation
	}{c.scores.AppendValue(nil, row), e})
	if err != nil { // JSON has no infinite numbers
		return nil, overflow(features, row)
	}
	return text, nil
}

// finish returns the whole text of an output, which has at least one row.
func (o *output) finish(rows int) []byte {
	if o.separator() == ',' {
		o.text[len(o.text)-1] = ']'
	}
	if o.layout == inTensor {
		o.text = strconv.AppendInt(append(o.text, `,"shape":[`...), int64(rows), 10)
	}
	o.text = append(o.text, o.tail...)
	return o.text
}
