package serve

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/predict"
	"parley/serve/decode"
)

// defaultSignature is what TensorFlow Serving calls the signature prediction.
const defaultSignature = "serving_default"

// tfServing implements the predict method of TensorFlow Serving's REST API.
func tfServing(c *call, _ *http.Request) error {
	e, err := c.readEnvelope()
	if err != nil {
		return err
	}
	head := `{"predictions":[`
	if e.columns {
		head = `{"outputs":[`
	}
	switch isNamed := e.signature == prediction && c.version.Output == predict.Named; {
	case isNamed && len(c.version.Outputs) == 1: // that API leaves out the name of a single output
		return c.addNamedOutput(c.version.Outputs[0].Name, inArray, head, jsonEnd)
	case isNamed && e.columns:
		return c.addNamedColumns()
	}
	return c.addOutput(e.signature, inArray, head, jsonEnd)
}

// tfRegress is the method regress of that API. It has one signature, so it ignores the name of one.
func tfRegress(c *call, _ *http.Request) error {
	if c.version.Output != predict.Number {
		return fmt.Errorf(":regress requires a model that predicts a number, but this %s model predicts %s: post the rows to :predict", c.version.Stored.Kind, c.version.DescribeOutput())
	}
	body, err := jsonl.Check(c.text(), func(key []byte, value jsonl.Cursor) {
		if known := []string{"examples", "context", "signature_name"}; !slices.Contains(known, string(key)) {
			c.unknownKey(string(key), value, known)
		}
	})
	if err != nil {
		return err
	}
	examples := body.Member("examples")
	if examples.Peek() == 0 {
		return errors.New(`the body must have "examples", as in {"examples": [{"age": 31}]}`)
	}
	c.source = decode.Examples(examples, body.Member("context"))
	return c.addOutput(prediction, inArray, `{"results":[`, jsonEnd)
}

// tfRoute handles the path of a model. A method follows the name or the version without a slash,
// so no pattern can match it.
func (s *Server) tfRoute() handler {
	methods := map[string]handler{"predict": s.predictions(tfServing), "regress": s.predictions(tfRegress)}
	status := s.describe(tfStatus)
	return func(w http.ResponseWriter, q *http.Request) error {
		last := "name"
		if q.PathValue("version") != "" {
			last = "version"
		}
		value, method, found := strings.Cut(q.PathValue(last), ":")
		switch {
		case !found:
			return status(w, q)
		case methods[method] == nil:
			return httpErrorf(http.StatusNotFound, `unknown method :%.20s: post rows to :predict, with "signature_name": "probabilities" for class probabilities`, method)
		}
		q.SetPathValue(last, value)
		return methods[method](w, q)
	}
}

// tfStatus says that a model is ready. The keys name and ready are for KServe's client.
func tfStatus(name string, v *version) object {
	status := object{"version": v.String(), "state": "AVAILABLE", "status": object{"error_code": "OK", "error_message": ""}}
	return object{"model_version_status": []object{status}, "name": name, "ready": true}
}

func tfMetadata(name string, v *version) object {
	all := object{}
	for _, s := range v.signatures() {
		def := object{"inputs": tfTensors(v.inputTensors()...), "outputs": tfTensors(v.outputTensors(s)...), "method_name": "tensorflow/serving/predict"}
		if s != prediction {
			all[string(s)] = def
		}
		if s == v.resolve(prediction) {
			all[defaultSignature] = def
		}
	}
	return object{"model_spec": object{"name": name, "signature_name": "", "version": v.String()},
		"metadata": object{"signature_def": object{"signature_def": all}}}
}

func tfTensors(tensors ...tensor) object {
	all, types := object{}, map[string]string{"FP32": "DT_FLOAT", "FP64": "DT_DOUBLE", "INT64": "DT_INT64", "BYTES": "DT_STRING"}
	for _, t := range tensors {
		dimensions := buffer.Map(t.Shape, func(n int) object { return object{"size": strconv.Itoa(n), "name": ""} })
		all[t.Name] = object{"name": t.Name, "dtype": types[t.Datatype], "tensor_shape": object{"dim": dimensions, "unknown_rank": false}}
	}
	return all
}
