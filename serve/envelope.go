package serve

import (
	"errors"
	"fmt"

	"parley/datashard/format/jsonl"
	"parley/serve/decode"
)

// envelope is the JSON object around the rows in the TensorFlow Serving and MLflow APIs. Their keys do not
// conflict, so both routes accept the keys of both.
type envelope struct {
	source    decode.Source
	sources   int
	columns   bool // the rows came as "inputs"
	signature signature
	params    jsonl.Cursor
}

// readEnvelope sets the source of a call whose body is JSON.
func (c *call) readEnvelope() (*envelope, error) {
	e := &envelope{signature: prediction}
	whole, err := jsonl.Check(c.text(), func(key []byte, value jsonl.Cursor) {
		if !e.member(key, value) {
			c.unknownKey(string(key), value, envelopeKeys)
		}
	})
	switch {
	case err != nil:
		return nil, err
	case whole.Peek() == '[':
		e.source = decode.Instances(whole)
	case e.sources != 1:
		return nil, errors.New(`the body must have exactly one of "instances", "inputs", "dataframe_split" and "dataframe_records", as in {"instances": [{"age": 31}]}`)
	}
	for _, s := range signatures[1:] {
		if wanted, err := readBool(e.params, string(s)); err != nil {
			return nil, err
		} else if !wanted {
			continue
		}
		if e.signature != prediction && e.signature != s {
			return nil, fmt.Errorf("both %.40s and %s are requested: request one at a time", e.signature, s)
		}
		e.signature = s
	}
	c.source = decode.WithContext(e.source, e.params.Member(contextParameter))
	return e, c.readParameters(e.params, envelopeParameters)
}

var envelopeParameters = append([]string{contextParameter}, signatureNames...)

var envelopeKeys = []string{"instances", "dataframe_records", "inputs", "dataframe_split", "params", "signature_name"}

// member reads a member of the envelope, and reports whether its key is one of envelopeKeys.
func (e *envelope) member(key []byte, value jsonl.Cursor) bool {
	switch string(key) {
	case "instances", "dataframe_records":
		e.source, e.sources = decode.Instances(value), e.sources+1
	case "inputs":
		e.source, e.sources, e.columns = decode.Inputs(value), e.sources+1, true
	case "dataframe_split":
		e.source, e.sources = decode.Split(value), e.sources+1
	case "params":
		e.params = value
	case "signature_name":
		if name := value.String(); name != "" && name != defaultSignature {
			e.signature = signature(name)
		}
	default:
		return false
	}
	return true
}
