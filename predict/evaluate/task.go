package evaluate

import (
	"context"
	"encoding/json"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// NewTask returns the task that evaluates a model of any kind. Its arguments are those of New.
func NewTask(ctx context.Context, model *predict.Scorer, data []*offline.Dataset, o Options) (offline.Task, error) {
	if model.Output == predict.Items {
		return newRecommenderTask(ctx, model, data, o)
	}
	if len(model.Job.Model.Targets) > 0 {
		return newTargetsTask(ctx, model, data, o)
	}
	if model.Output == predict.Named {
		return newBatchTask(ctx, model, data, o)
	}
	return New(ctx, model, data, o)
}

func runTask(ctx context.Context, model *predict.Scorer, data []*offline.Dataset, o Options) (*Result, error) {
	task, err := NewTask(ctx, model, data, o)
	if err != nil {
		return nil, err
	}
	text, err := offline.RunTask(ctx, task)
	if err != nil {
		return nil, err
	}
	return DecodeResult(text)
}

// An Evaluator is an offline.Task of one pass, whose units are its parts, and then those of its groups.

// Next plans the pass, and then computes the result, which DecodeResult reads.
func (e *Evaluator) Next(ctx context.Context, state []byte, parts [][]byte) (pass plan.Pass, err error) {
	if state == nil {
		return plan.Pass{Units: e.Parts() + e.groupParts(), Doing: "evaluates the rows", State: []byte("{}")}, nil
	}
	sum := new(Accumulator)
	for _, data := range parts {
		next, err := Decode(data)
		if err == nil {
			err = e.Merge(sum, next)
		}
		if err != nil {
			return pass, err
		}
	}
	r, err := e.Result(ctx, sum)
	if err != nil {
		return pass, err
	}
	pass.State, err = encodeResult(r)
	pass.Done = true
	return pass, err
}

// Run evaluates a part, and returns its encoded Accumulator.
func (e *Evaluator) Run(ctx context.Context, _ []byte, part int) (data []byte, err error) {
	if part < 0 || part >= e.Parts()+e.groupParts() {
		return nil, param.Errorf(param.Invalid, "the evaluation has no part %d", part)
	}
	if part >= e.Parts() {
		a, err := e.accumulateGroups(ctx, part-e.Parts(), e.groupParts())
		if err != nil {
			return nil, err
		}
		return a.Encode()
	}
	err = e.Accumulate(ctx, part, part+1, func(a *Accumulator) (err error) {
		data, err = a.Encode()
		return err
	})
	return data, err
}

// wholeResult adds what the JSON of a Result leaves out.
type wholeResult struct {
	Result      *Result
	Curve       []CurvePoint
	Percentiles []LiftGroup
	Margins     map[string]float64 `json:",omitempty"` // of Result.Against
}

func encodeResult(r *Result) ([]byte, error) {
	w := wholeResult{Result: r, Curve: r.Curve, Percentiles: r.Percentiles}
	if r.Against != nil {
		w.Margins = r.Against.margins
	}
	return json.Marshal(w)
}

// DecodeResult reads the result of the task.
func DecodeResult(text []byte) (*Result, error) {
	var w wholeResult
	if err := json.Unmarshal(text, &w); err != nil || w.Result == nil {
		return nil, param.Errorf(param.Corrupt, "the result of the evaluation is malformed: use the same version of Parley as the cluster")
	}
	w.Result.Curve, w.Result.Percentiles = w.Curve, w.Percentiles
	if w.Result.Against != nil {
		w.Result.Against.margins = w.Margins
	}
	return w.Result, nil
}
