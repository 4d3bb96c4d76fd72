package serve

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/predict"
)

// This file has what differs for a user's own model. Its prediction is an object of named outputs. The APIs that have
// tensors or columns give each output its own.

// addNamedOutput adds one of the model's named outputs on its own. It begins with head.
func (c *call) addNamedOutput(name string, l layout, head, tail string) error {
	k := c.version.OutputIndex(name)
	if k < 0 {
		names := buffer.Map(c.version.Outputs, func(o usermodel.Output) string { return o.Name })
		return fmt.Errorf("unknown output %.40q: use one of %q", name, names)
	}
	if slices.ContainsFunc(c.outputs, func(o output) bool { return o.named == k }) {
		return fmt.Errorf("the output %s is requested twice: remove one", name)
	}
	c.appendOutput(prediction, l, head, tail).named = k
	return nil
}

// addNamedColumns adds the response of TensorFlow Serving's columnar format, which has an array for each output.
func (c *call) addNamedColumns() error {
	head := `{"outputs":{`
	for k, o := range c.version.Outputs {
		tail := ""
		if k == len(c.version.Outputs)-1 {
			tail = "}" + jsonEnd
		}
		if err := c.addNamedOutput(o.Name, inArray, head+string(appendJSON(nil, o.Name))+":[", tail); err != nil {
			return err
		}
		head = ","
	}
	return nil
}

// namedTensors describes the named outputs, which are computed as float32.
func (v *version) namedTensors() []tensor {
	return buffer.Map(v.Outputs, func(o usermodel.Output) tensor {
		shape := []int{-1}
		for _, length := range o.Shape {
			shape = append(shape, int(length))
		}
		return tensor{o.Name, "FP32", shape}
	})
}

// takesIntegers reports whether a user's model gets an input, or the elements of it, as int64.
func (v *version) takesIntegers(name string) bool {
	return v.Output == predict.Named && slices.ContainsFunc(v.Job.Model.Module.Encoding.Inputs,
		func(in usermodel.Input) bool { return in.Name == name && in.Type == usermodel.Integer })
}

// scoreNamed runs the model's code on a batch.
func (c *call) scoreNamed(features *batch.CSR) error {
	ctx, cancel := context.WithDeadline(c.ctx, c.deadline)
	defer cancel()
	err := c.sink.Model.ScoreRequest(ctx, &c.scores, features)
	switch {
	case err == nil:
		return c.scores.CheckNamed(features.FirstRow)
	case ctx.Err() != nil:
		return c.timeoutError()
	}
	return httpErrorf(http.StatusInternalServerError, "%v", err)
}
