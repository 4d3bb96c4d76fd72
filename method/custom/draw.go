package custom

import (
	"math"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/usermodel"
)

// initialValue returns the value with which a key of the table starts. The rows for missing and unseen ids start at the
// mean, since training may never touch them, and a random row would then give such ids an arbitrary prediction.
func (t *tableKeys) initialValue(key param.Key, random plan.FactorInitializer) float32 {
	offset, width := key-t.Lo, param.Key(t.Width)
	switch {
	case t.Padded && offset < width:
		return 0
	case offset < usermodel.FirstIDRow*width:
		return float32(t.Mean)
	case t.Normal:
		return float32(t.Mean + float64(t.Spread*t.standardNormal(key, random)))
	}
	// A uniform distribution within ±√3·s has the standard deviation s.
	return float32(t.Mean) + random.At(key, float64(math.Sqrt(3)*t.Spread))
}

// standardNormal draws from the standard normal distribution, within the table's bounds if it has any.
func (t *tableKeys) standardNormal(key param.Key, random plan.FactorInitializer) float64 {
	const mostTries = 5000 // the bounds of a PyTorch module admit at least one draw in 200
	for try := range uint64(mostTries) {
		z := random.Normal(key, try)
		if t.Bounds == nil || t.Bounds[0] <= z && z <= t.Bounds[1] {
			return z
		}
	}
	return t.Bounds[0]
}
