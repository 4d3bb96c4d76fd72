package custom

// This file lets a server compute concurrent requests as one batch, since a call into Python costs far more than a row.
// No request waits for others: those that have queued while all processes were busy are joined.
//
// That is right only if the outputs of a row do not depend on the other rows. Weights that hide such a dependence at the
// start of training may show it later, so the trained model is checked, on the requests themselves: the first ones that
// are joined are also computed alone, and after that ever fewer.

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

const (
	// A joined batch has at most joinedRows rows. A request with over half of that gains little from others.
	joinedRows = leastBatch
	// joinedTime is how long the requests of a batch wait for it. One of them may make the model hang.
	joinedTime = 2 * time.Second
	// So many requests must have had the same outputs alone before a joined batch is believed.
	checkedRequests = 32
	// joinTolerance allows for the rounding that depends on the size of a batch.
	joinTolerance = 1e-5
)

// joiner computes the outputs of requests. It is safe for concurrent use.
type joiner struct {
	module *usermodel.Module
	most   int // the batches that are computed at a time
	// compute returns the outputs of one batch, as Saved.Call does.
	compute func(context.Context, *batch.CSR) ([][]float32, error)
	// dependent is called once if the rows turn out to depend on each other.
	dependent func()
	running   panics.WaitGroup

	mu struct {
		sync.Mutex
		busy      int // the batches that are being computed
		waiting   []*waitingRequest
		isStopped bool
		// Copies of one row hide some dependences, as on their mean, so they say nothing of different rows.
		ofCopies, ofDifferent trust
	}
}

// trust counts the batches that were joined, and the requests that had the same outputs alone.
type trust struct{ batches, passed int }

type waitingRequest struct {
	rows   *batch.CSR
	answer chan joinedAnswer // has room for it
}

// joinedAnswer is a request's part of a joined batch.
type joinedAnswer struct {
	outputs [][]float32 // nil if the batch has failed
	check   *trust      // is not nil if the request must check the outputs
}

// outputs is Saved.Call for the good rows of a request.
func (j *joiner) outputs(ctx context.Context, rows *batch.CSR) ([][]float32, error) {
	j.mu.Lock()
	if j.mu.isStopped || rows.Rows() > joinedRows/2 {
		j.mu.Unlock()
		return j.compute(ctx, rows)
	}
	if j.mu.busy < j.most {
		j.mu.busy++
		j.mu.Unlock()
		defer j.passOn()
		return j.compute(ctx, rows)
	}
	own := &waitingRequest{rows, make(chan joinedAnswer, 1)}
	j.mu.waiting = append(j.mu.waiting, own)
	j.mu.Unlock()
	select {
	case answer := <-own.answer:
		return j.complete(ctx, rows, answer)
	case <-ctx.Done():
		j.mu.Lock()
		defer j.mu.Unlock()
		j.mu.waiting = slices.DeleteFunc(j.mu.waiting, func(r *waitingRequest) bool { return r == own })
		return nil, context.Cause(ctx)
	}
}

// complete returns the outputs of a request. It computes the rows alone if their batch has failed or must be checked.
func (j *joiner) complete(ctx context.Context, rows *batch.CSR, answer joinedAnswer) ([][]float32, error) {
	if answer.outputs != nil && answer.check == nil {
		return answer.outputs, nil
	}
	alone, err := j.compute(ctx, rows)
	if err != nil || answer.outputs == nil {
		return alone, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if slices.EqualFunc(alone, answer.outputs, areAlike) {
		answer.check.passed++
	} else if !j.mu.isStopped {
		j.mu.isStopped = true
		j.dependent()
	}
	return alone, nil
}

// areAlike reports whether two outputs are equal within joinTolerance.
func areAlike(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool {
		allowed := joinTolerance * max(1, math.Abs(float64(x)))
		return math.Float32bits(x) == math.Float32bits(y) || math.Abs(float64(x-y)) <= allowed
	})
}

// passOn ends a batch, and begins the next one if requests wait. It copies their rows under the lock, since a request
// that gives up reuses them.
func (j *joiner) passOn() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.mu.waiting) == 0 {
		j.mu.busy--
		return
	}
	rows := new(batch.CSR)
	var answers []chan joinedAnswer
	var ends []int // of each request's rows
	j.mu.waiting = slices.DeleteFunc(j.mu.waiting, func(r *waitingRequest) bool {
		fits := rows.Rows()+r.rows.Rows() <= joinedRows && !j.mu.isStopped && j.lackSameInputs(rows, r.rows)
		if rows.Rows() > 0 && !fits {
			return false
		}
		rows.Add(r.rows, func(int) bool { return true })
		answers, ends = append(answers, r.answer), append(ends, rows.Rows())
		return true
	})
	var check *trust
	if len(answers) > 1 {
		check = j.dueCheck(rows)
	}
	j.running.Go(func() {
		defer j.passOn()
		j.answer(rows, answers, ends, check)
	})
}

// lackSameInputs reports whether the first rows of two batches lack the same optional inputs. a may be empty.
func (j *joiner) lackSameInputs(a, b *batch.CSR) bool {
	at := 0
	for i := 0; i < len(j.module.Encoding.Inputs) && a.Rows() > 0; i++ {
		in := &j.module.Encoding.Inputs[i]
		if isAbsent(in, a.Values[at:]) != isAbsent(in, b.Values[at:]) {
			return false
		}
		at += in.Words()
	}
	return true
}

// dueCheck counts a joined batch, and returns nil unless its requests must check it. The caller holds the lock.
func (j *joiner) dueCheck(rows *batch.CSR) *trust {
	t, words := &j.mu.ofDifferent, buffer.View[uint32](rows.Values)
	if n := j.module.Encoding.Words(); slices.Equal(words[n:], words[:len(words)-n]) {
		t = &j.mu.ofCopies
	}
	if t.batches++; t.passed < checkedRequests || t.batches&(t.batches-1) == 0 { // at the powers of two
		return t
	}
	return nil
}

// answer computes a joined batch, and gives each request its part.
func (j *joiner) answer(rows *batch.CSR, answers []chan joinedAnswer, ends []int, check *trust) {
	ctx, cancel := context.WithTimeout(context.Background(), joinedTime)
	defer cancel()
	outputs, err := j.compute(ctx, rows)
	first := 0
	for i, end := range ends {
		part := joinedAnswer{check: check}
		if err == nil {
			part.outputs = buffer.Map(outputs, func(values []float32) []float32 {
				n := len(values) / rows.Rows()
				return values[first*n : end*n : end*n]
			})
		}
		answers[i] <- part
		first = end
	}
}
