package als

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// quantized has the panels of an Index rounded to 8 bits. A single query is limited by memory bandwidth, so it
// estimates its scores from these first, and reads the exact panel only if it may contain one of the best items. The
// estimates have a known error bound, so the result stays exact.
type quantized struct {
	codes []int8
	steps []float32 // each panel's quantization step: a factor is within step/2 of code·step
}

func quantize(panels []panel, rank int) *quantized {
	q := &quantized{codes: make([]int8, 0, len(panels)*panelSize*rank)}
	for _, p := range panels {
		step := max(slices.Max(p.factors), -slices.Min(p.factors), underflow) / math.MaxInt8
		for _, y := range p.factors {
			q.codes = append(q.codes, int8(math.RoundToEven(float64(y/step))))
		}
		q.steps = append(q.steps, step)
	}
	return q
}

// filter returns a function that reports whether a panel can be skipped, because its estimated scores are below the
// selection's floor even after adding the largest possible error, codeError·step·Σ|x| for the query vector x.
func (q *quantized) filter(s *selection) (excludes func(panel int) bool) {
	const codeError = 0.55 // in steps: 0.5 from quantizing, and a margin for float32 sums up to rank 3,000
	slack := 0.0
	for _, x := range s.Vector {
		slack += float64(codeError * math.Abs(float64(x)))
	}
	size := panelSize * len(s.Vector)
	return func(panel int) bool {
		var estimates [panelSize]float32
		mulCodes(&estimates, s.Vector, q.codes[panel*size:][:size])
		least := float32(float64(s.floor)/float64(q.steps[panel]) - slack)
		return s.floor > underflow && linalg.FirstAtLeast(estimates[:], least) == panelSize
	}
}
