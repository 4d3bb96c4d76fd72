package explain

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/artifact"
)

// AccuracyWarning returns a warning if the stored residuals of an lsi model show that it has not converged, or if
// its sample weights were ignored, and otherwise "". topics is the result of Topics.
// Releases up to 0.5.0 saved such models without a warning.
func AccuracyWarning(m *artifact.Model, topics []Topic) (string, error) {
	if topics[0].Triplet == nil {
		return "", nil
	}
	j, err := m.MadeBy()
	if err != nil {
		return "", err
	}
	if j.Data.Weight != nil && !j.Run.WeightsSVD() {
		return "the release that trained this model ignored data.weight: train it again", nil
	}
	file, err := m.Params()
	if err != nil {
		return "", err
	}
	defer file.Close()
	above, err := unconverged(topics, j.Model.Tolerance, int(m.Columns), func(vector []float32, topic int) error {
		return file.ReadFloat32(vector, "components", int64(topic)*m.Columns)
	})
	if len(above) == 0 {
		return "", err
	}
	return fmt.Sprintf("%d of %d topics have not converged, so their singular values and weights may be wrong. The first "+
		"is topic %d, with the residual %.2g for the tolerance %.2g. Train the model again, and follow its warnings",
		len(above), len(topics), above[0].Topic, above[0].Residual, j.Model.Tolerance), nil
}

// unconverged returns the topics whose residuals are clearly more than the tolerance and rounding explain.
//
// Rounding a vector v to float32 changes each element by up to 2⁻²⁴ of itself. AᵀA magnifies the change of element t by
// the length of its column t, whose square is about Σⱼ σⱼ⁴·vⱼ[t]² over the larger topics j. In a wide spectrum, that
// alone gives the last topics residuals far above the tolerance.
func unconverged(topics []Topic, tolerance float64, columns int, read func([]float32, int) error) (above []Topic, err error) {
	limit := 3 * max(tolerance, 1e-6)
	if !slices.ContainsFunc(topics, func(t Topic) bool { return !(float64(t.Residual) <= limit) }) {
		return nil, nil
	}
	vector, squaredLengths := make([]float32, columns), make([]float64, columns)
	for k, t := range topics {
		if err := read(vector, k); err != nil {
			return nil, err
		}
		value, magnified := float64(t.SingularValue/topics[0].SingularValue), 0.0
		for i, x := range vector {
			square := float64(x) * float64(x)
			squaredLengths[i] += value * value * value * value * square
			magnified += squaredLengths[i] * square
		}
		if !(float64(t.Residual) <= limit+4*0x1p-24*math.Sqrt(magnified)/value) {
			above = append(above, t)
		}
	}
	return above, nil
}
