package serve

import (
	"net/http"
	"strconv"
)

// defaultSignature is what TensorFlow Serving calls the signature prediction.
const defaultSignature = "serving_default"

// tfServing is the convention of TensorFlow Serving's REST API.
func tfServing(c *call, _ *http.Request) error {
	e, err := c.readEnvelope()
	if err != nil {
		return err
	}
	if e.columns {
		return c.want(e.signature, inArray, `{"outputs":[`, "}\n")
	}
	return c.want(e.signature, inArray, `{"predictions":[`, "}\n")
}

// tfStatus says that a model is ready. The keys name and ready are for KServe's client.
func tfStatus(name string, v *version) object {
	status := object{"version": v.String(), "state": "AVAILABLE", "status": object{"error_code": "OK", "error_message": ""}}
	return object{"model_version_status": []object{status}, "name": name, "ready": true}
}

func tfMetadata(name string, v *version) object {
	all := object{}
	for _, s := range v.signatures() {
		key := string(s)
		if s == prediction {
			key = defaultSignature
		}
		all[key] = object{"inputs": tfTensors(v.inputTensors()...), "outputs": tfTensors(v.outputTensor(s)), "method_name": "tensorflow/serving/predict"}
	}
	return object{"model_spec": object{"name": name, "signature_name": "", "version": v.String()},
		"metadata": object{"signature_def": object{"signature_def": all}}}
}

func tfTensors(tensors ...tensor) object {
	all, types := object{}, map[string]string{"FP64": "DT_DOUBLE", "BYTES": "DT_STRING"}
	for _, t := range tensors {
		var dimensions []object
		for _, size := range t.Shape {
			dimensions = append(dimensions, object{"size": strconv.Itoa(size), "name": ""})
		}
		all[t.Name] = object{"name": t.Name, "dtype": types[t.Datatype], "tensor_shape": object{"dim": dimensions, "unknown_rank": false}}
	}
	return all
}
