package optim

import (
	"slices"
	"sync"

	"parley/internal/linalg"
)

// This file adapts an update rule to stream jobs. A key is one parameter, with several floats (slots), of which
// workers read the first Pulled(). A state has slot 0 of all its keys first, then slot 1, and so on. A rule is lazy if
// it leaves alone the keys that a round does not touch.

const (
	// The model of a stream averages each weight over about the last 1/averagedShare of the rows seen. A longer average
	// has less noise, but lags further behind the rule's weights.
	averagedShare = 4
	// historyRows bounds the rows that count as seen for that, so that the model keeps following a stream that changes.
	historyRows = 1 << 20
	// AdaGrad's accumulators decay over about accumulatedRows rows, so that the steps do not shrink for ever.
	accumulatedRows = 1 << 24
)

// initialRows is the number of rows that the weights of a warm start count as in the moving average. Without it the
// rule's first steps, which are as large as when training from scratch, would replace these weights at once.
const initialRows = 1 << 15

// endless is the servers' half of a rule in a run without an end, where the learning rate cannot decay to 0. The model
// is a moving average of the rule's weights (polynomial-decay averaging: Shamir, Zhang, ICML 2013), which removes
// their noise as a decay would.
//
// Slot 0 is the average, so that it is what is evaluated and saved. The rule's own slots follow, with the weight as
// its distance from the average. So a key whose other slots are 0 has the same weight for both. The last slot counts
// the rows of the rounds that touched the key, m. In such a round, of n rows:
//
//	m = min(m + n, historyRows)        average += min(1, averagedShare · n/m) · (w - average)
//
// After a warm start, n is divided by m plus as much of initialRows as the stream has not had yet.
type endless struct {
	Rule                   // the wrapped rule, with which workers take their steps
	decaysAccumulator bool // the rule's slot 1 is an accumulator of AdaGrad
	warm              bool // the run began with the weights of an earlier model
}

// Endless returns the servers' half of a rule for a stream job, for package method. adagrad says that the rule is a
// form of AdaGrad, and warm that the job is a warm start. Workers pass what they pull to OwnState.
func Endless(rule Rule, adagrad, warm bool) Rule { return endless{rule, adagrad, warm} }

// OwnState converts, in place, values pulled from an Endless rule into the state of the wrapped rule: it adds the
// average back to the weight, and drops the average's slot. slots is the number of slots in pulled.
func OwnState(pulled []float32, slots int) []float32 {
	n := len(pulled) / slots
	linalg.AddTo(pulled[n:2*n], pulled[:n])
	return pulled[n:]
}

func (r endless) Slots() int  { return r.Rule.Slots() + 2 }
func (r endless) Pulled() int { return r.Rule.Pulled() + 1 }

// distanceBuffers holds the buffers in which Combine keeps the weights' distances from their averages.
var distanceBuffers = sync.Pool{New: func() any { return new([]float32) }}

// Combine turns the distances into weights, lets the wrapped rule update these, moves the averages, and turns the
// weights back into distances. If the rule is lazy, an untouched key gets its old distance back, without rounding
// errors.
//
// The server calls it once a round, to compute the state dst from src. touched[i] is the number of workers that touched
// key i. round.Rows are the rows of this round, and round.Seen those of all rounds so far. change is the sum of the
// workers' pushes, and the first penalized keys are regularized.
func (r endless) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	rows := float32(round.Rows)
	end := n * (r.Slots() - 1)
	copy(dst[:end+n], src)
	averages := dst[:n]
	own := dst[n:end]
	history := dst[end:][:n]
	before := distanceBuffers.Get().(*[]float32)
	defer distanceBuffers.Put(before)
	*before = append(slices.Grow((*before)[:0], n), own[:n]...)
	linalg.AddTo(own[:n], averages)
	r.Rule.Combine(own, own, change, touched, round, penalized)
	lazy := r.Lazy()
	// kept is the factor by which this round decays an accumulator.
	kept := 1 - min(rows/accumulatedRows, 0.5)
	var initial float32
	if r.warm {
		initial = float32(max(0, initialRows-round.Seen))
	}
	for i, workers := range touched {
		if workers == 0 && lazy {
			own[i] = (*before)[i]
			continue
		}
		history[i] = min(history[i]+rows, historyRows)
		averages[i] += float32(min(1, averagedShare*rows/(history[i]+initial)) * (own[i] - averages[i]))
		own[i] -= averages[i]
		if r.decaysAccumulator && workers > 0 {
			own[n+i] *= kept
		}
	}
}
