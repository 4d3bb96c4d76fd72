package custom

import (
	"context"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// A mean over no rows is NaN, as when a batch has no label for one of two tasks. Its gradients are finite, and PyTorch
// trains on. So NaN is a fault only if a gradient has it too. Otherwise the batch has no loss.

// isFaulty reports whether a batch's loss is a fault even if its gradients are finite. NaN is one if it may come from a
// label that only some rows lack: an absolute error gives these the gradient 0.
func (b *modelBatch) isFaulty(loss float64, e *usermodel.Encoding) bool {
	if !math.IsNaN(loss) {
		return math.IsInf(loss, 0)
	}
	isNumber := func(x float32) bool { return x == x }
	hasGaps := false
	for i, in := range b.inputs {
		if !e.Inputs[i].LossOnly || !slices.ContainsFunc(in.Floats, func(x float32) bool { return x != x }) {
			continue
		}
		if !slices.ContainsFunc(in.Floats, isNumber) {
			return false
		}
		hasGaps = true
	}
	return hasGaps
}

// loss evaluates a batch with the tensors of set. Its loss is NaN if the batch has none, and any other loss that is
// not finite is an error. request has the task Loss.
func (s *processState) loss(ctx context.Context, p *modelprocess.Process, set *tensorSet, keys *keyMap, b *modelBatch,
	request *modelprocess.Request) (result modelprocess.Result, err error) {
	err = s.computeWith(ctx, p, set, request, &result)
	if err != nil || linalg.FiniteScalar(result.Loss) {
		return result, err
	}
	if !b.isFaulty(result.Loss, keys.module.Encoding) {
		training := *request
		training.Task = modelprocess.Gradients
		gradients := keys.newResult(request.Tables)
		if err := s.computeWith(ctx, p, set, &training, gradients); err != nil {
			return result, err
		}
		if math.IsNaN(gradients.Loss) && firstNotFinite(keys.module, gradients) == "" {
			return result, nil
		}
	}
	return result, notFinite(keys.module, b, &result)
}

// newResult returns memory for the gradients of a batch that has the given rows of the tables.
func (k *keyMap) newResult(tables [][]float32) *modelprocess.Result {
	return &modelprocess.Result{
		Tables:  buffer.Map(tables, func(rows []float32) []float32 { return make([]float32, len(rows)) }),
		Tensors: k.tensors(make([]float32, k.changing)),
	}
}
