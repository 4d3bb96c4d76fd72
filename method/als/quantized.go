package als

import (
	"math"
	"slices"
)

// quantized has the panels of an Index rounded to 8 bits. A single query is limited by memory bandwidth, so it reads
// these first, and a panel itself only if it may have one of the best items. The result is the same.
type quantized struct {
	codes []int8
	steps []float32 // by panel: a factor is within half a step of its code times the step
}

func quantize(panels []float32, rank int) *quantized {
	q := &quantized{codes: make([]int8, 0, len(panels))}
	for panel := range slices.Chunk(panels, panelSize*rank) {
		step := max(slices.Max(panel), -slices.Min(panel), underflow) / math.MaxInt8
		for _, y := range panel {
			q.codes = append(q.codes, int8(math.RoundToEven(float64(y/step))))
		}
		q.steps = append(q.steps, step)
	}
	return q
}

// filter returns a function that reports whether no item of a panel can enter a selection.
func (q *quantized) filter(s *selection) (excludes func(panel int) bool) {
	const codeError = 0.55 // half a step, and the rounding errors of up to 3,000 factors
	slack := 0.0
	for _, x := range s.Vector {
		slack += float64(codeError * math.Abs(float64(x)))
	}
	size := panelSize * len(s.Vector)
	return func(panel int) bool {
		var estimates [panelSize]float32
		mulCodes(&estimates, s.Vector, q.codes[panel*size:][:size])
		least := float32(float64(s.floor)/float64(q.steps[panel]) - slack)
		return s.floor > underflow && firstAtLeast(estimates[:], least) == panelSize
	}
}
