package serve

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
	"parley/predict"
	"parley/serve/decode"
)

// jsonLength is the header that says where the JSON of a body ends, and binary tensors begin.
const jsonLength = "Inference-Header-Content-Length"

// inference implements the Open Inference Protocol. Responses are always JSON, which all clients support.
func inference(c *call, q *http.Request) error {
	text, binary := c.text(), []byte(nil)
	if header := q.Header.Get(jsonLength); header != "" {
		n, err := strconv.Atoi(header)
		if err != nil || n < 0 || n > len(c.body) {
			return fmt.Errorf("%s is %.20s, but the body has %d bytes: give the length of its JSON part", jsonLength, header, len(c.body))
		}
		c.body = slices.Insert(c.body, n, '\n')
		text, binary = c.body[:n+1], c.body[n+1:]
	}
	var request struct{ id, inputs, outputs, parameters jsonl.Cursor }
	_, err := jsonl.Check(text, func(key []byte, value jsonl.Cursor) {
		switch string(key) {
		case "id":
			request.id = value
		case "inputs":
			request.inputs = value
		case "outputs":
			request.outputs = value
		case "parameters":
			request.parameters = value
		case "model_name", "model_version": // KServe's client repeats what the path says
		default:
			c.unknownKey(string(key), value, inferenceKeys)
		}
	})
	if err != nil {
		return err
	}
	c.checkTensors(request.outputs, "in an output")
	if c.version.Corpus != nil || c.version.Output == predict.Items { // it takes another pass, and only these have filters
		c.checkTensors(request.inputs, "in an input")
	}
	c.source = decode.Tensors(request.inputs, binary)
	return errors.Join(c.readParameters(request.parameters, clientParameters), c.addTensorOutputs(request.id.String(), c.version.outputNames(request.outputs)))
}

// checkTensors refuses the request's parameters among those that each input and output may have.
func (c *call) checkTensors(tensors jsonl.Cursor, place string) {
	if tensors.Peek() != '[' {
		return
	}
	for tensors.Enter(); tensors.More(); tensors.Skip() {
		c.checkMembers(tensors, place)
	}
}

var inferenceKeys = []string{"id", "inputs", "outputs", "parameters", "model_name", "model_version"}

// clientParameters are those that the clients of Triton, KServe and MLServer add. They do not concern the predictions.
var clientParameters = []string{"binary_data_output", "content_type", "headers", "priority", "timeout",
	"sequence_id", "sequence_start", "sequence_end"}

// outputNames returns the requested outputs.
func (v *version) outputNames(c jsonl.Cursor) (wanted []signature) {
	most := max(len(signatures), len(v.Outputs))
	if c.Peek() == '[' {
		for c.Enter(); len(wanted) <= most && c.More(); c.Skip() { // one more is enough to reject the request
			wanted = append(wanted, signature(c.Member("name").String()))
		}
	}
	if wanted != nil {
		return wanted
	}
	return buffer.Map(v.outputTensors(prediction), func(t tensor) signature { return signature(t.Name) })
}

// addTensorOutputs adds an output for each signature. Together they form the response body.
func (c *call) addTensorOutputs(id string, wanted []signature) error {
	if len(id) > maxIDBytes {
		return fmt.Errorf("the id has more than %d bytes: give a shorter one", maxIDBytes)
	}
	c.inferenceID = id
	head := `{"model_name":` + string(appendJSON(nil, c.model.name)) + `,"model_version":"` + c.version.String() + `",`
	if id != "" {
		head += `"id":` + string(appendJSON(nil, id)) + ","
	}
	if c.interval != 0 && !slices.ContainsFunc(wanted, signature.isBound) {
		wanted = append(slices.Clone(wanted), lowerBound, upperBound)
	}
	head += `"outputs":[`
	for i, s := range wanted {
		t, tail := c.version.outputTensor(c.version.resolve(s)), "]}"
		for _, length := range slices.Backward(t.Shape[1:]) {
			tail = "," + strconv.Itoa(length) + tail
		}
		if i == len(wanted)-1 {
			tail += "]" + jsonEnd
		}
		head += `{"name":` + string(appendJSON(nil, t.Name)) + `,"datatype":"` + t.Datatype + `","data":[`
		var err error
		if c.version.Output == predict.Named && !c.version.searchesItems(s) {
			err = c.addNamedOutput(t.Name, inTensor, head, tail)
		} else {
			err = c.addOutput(s, inTensor, head, tail)
		}
		if err != nil {
			return err
		}
		head = ","
	}
	return nil
}

// tensor describes an input or an output. The first number of its shape is -1, for any number of rows.
type tensor struct {
	Name     string `json:"name"`
	Datatype string `json:"datatype"`
	Shape    []int  `json:"shape"`
}

// inputTensors returns the inputs that affect the prediction.
func (v *version) inputTensors() (tensors []tensor) {
	for _, in := range v.Inputs {
		t := tensor{in.Name, "BYTES", []int{-1}}
		isList := in.Type == "list"
		if in.Type == "number" || isList && in.Name == predict.WeightsField.String() {
			t.Datatype = "FP64"
		}
		if v.takesIntegers(in.Name) {
			t.Datatype = "INT64"
		}
		if isList {
			t.Shape = append(t.Shape, -1)
		}
		if !in.Optional || v.Output == predict.Items {
			tensors = append(tensors, t)
		}
	}
	return table.FoldVectors(tensors, func(t tensor) string { return v.Transform().WholeVector(t.Name) },
		func(sum *tensor, _ tensor, name string) {
			*sum = tensor{name, "FP64", []int{-1, v.Transform().VectorLength(name)}}
		})
}

// outputTensors returns the tensors of a signature. Only named outputs have more than one.
func (v *version) outputTensors(s signature) []tensor {
	if v.Output == predict.Named && !v.searchesItems(s) {
		return v.namedTensors()
	}
	return []tensor{v.outputTensor(s)}
}

// outputTensor returns the tensor that a request names.
func (v *version) outputTensor(s signature) tensor {
	switch k := v.OutputIndex(string(s)); {
	case k >= 0:
		return v.namedTensors()[k]
	case s != prediction && !s.isBound() || v.Output == predict.Class:
		return tensor{string(s), "BYTES", []int{-1}}
	case v.Output == predict.Vector:
		return tensor{string(s), "FP64", []int{-1, v.Dim}}
	}
	return tensor{string(s), "FP64", []int{-1}}
}

// inferenceMetadata leaves the explanation out: some clients ask for all outputs that are listed, and it is slow.
func inferenceMetadata(name string, v *version) object {
	var outputs []tensor
	for _, s := range v.signatures() {
		if s != explanation {
			outputs = append(outputs, v.outputTensors(s)...)
		}
	}
	return object{"name": name, "versions": []string{v.String()}, "platform": "parley", "inputs": v.inputTensors(), "outputs": outputs}
}

func (s *Server) repositoryIndex() any {
	return buffer.Map(s.models, func(m *servedModel) object {
		return object{"name": m.name, "version": m.live.current.Load().String(), "state": "READY", "reason": ""}
	})
}
