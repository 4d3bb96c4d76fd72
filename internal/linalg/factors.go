package linalg

// The kernels of this file are of factorization machines (Rendle, "Factorization
// machines", ICDM 2010): row i of the parameters, parameters[i*(1+K) : (i+1)*(1+K)], is the
// weight of column i and then its K factors.

// FactorSums sets sums and squares, of K elements, for a sparse row in float32, and returns the row's linear term,
// whose products are exact:
//
//	linear     += float64(values[j]) * float64(weight of index[j])
//	sums[k]    += values[j] * factor k of index[j]
//	squares[k] += (values[j] * factor k of index[j])²
func FactorSums(sums, squares []float32, index []uint32, values, parameters []float32) (linear float64) {
	checkLength(len(index), len(values))
	checkLength(len(sums), len(squares))
	clear(sums)
	clear(squares)
	width := 1 + len(sums)
	done := simdFactorSums(sums, squares, index, values, parameters)
	if done == len(sums) { // the weights are left
		values = values[:len(index)]
		for j, i := range index {
			linear += product(values[j], parameters[int(i)*width])
		}
		return linear
	}
	for j, i := range index {
		x, row := values[j], rowOf(parameters, i, width)
		linear += product(x, row[0])
		for k, v := range row[1+done:] {
			y := float32(x * v)
			sums[done+k] += y
			squares[done+k] += float32(y * y)
		}
	}
	return linear
}

// Pairs returns the sum over all pairs of a row's nonzeros of the products of their
// values and the dot products of their factors (Rendle's lemma 3.1), in float64:
//
//	½ Σ (sums[k]² - squares[k])
func Pairs(sums, squares []float32) (pairs float64) {
	checkLength(len(sums), len(squares))
	for k, s := range sums {
		pairs += product(s, s) - float64(squares[k])
	}
	return pairs / 2
}

// FactorsSGD takes a step of gradient descent for a sparse row whose loss has the
// derivative gradient with respect to its margin, sums being those of FactorSums;
// with step = (rate * gradient) * values[j]:
//
//	weight of index[j]   -= step
//	factor k of index[j] -= step * (sums[k] - factor k * values[j])
func FactorsSGD(parameters []float32, index []uint32, values, sums []float32, gradient, rate float32) {
	checkLength(len(index), len(values))
	width, scale := 1+len(sums), float32(rate*gradient)
	done := simdFactorsSGD(parameters, index, values, sums, scale)
	for j, i := range index {
		x, row := values[j], rowOf(parameters, i, width)
		step := float32(scale * x)
		row[0] -= step
		for k, v := range row[1+done:] {
			row[1+done+k] = v - float32(step*(sums[done+k]-float32(v*x)))
		}
	}
}

// FactorsAdaGrad is FactorsSGD at AdaGrad's rates: with g the derivative with respect
// to the weight, gradient * values[j], or to factor k, that times
// (sums[k] - factor k * values[j]),
//
//	square of the key += g * g
//	key               -= rate * g / (sqrt(square of the key) + epsilon)
func FactorsAdaGrad(parameters, squares []float32, index []uint32, values, sums []float32, gradient, rate, epsilon float32) {
	checkLength(len(index), len(values))
	checkLength(len(parameters), len(squares))
	width := 1 + len(sums)
	done := simdFactorsAdaGrad(parameters, squares, index, values, sums, gradient, rate, epsilon)
	for j, i := range index {
		x := values[j]
		row, squares := rowOf(parameters, i, width), rowOf(squares, i, width)
		scaled := float32(gradient * x)
		adaGradKey(&row[0], &squares[0], scaled, rate, epsilon)
		for k := done; k < len(sums); k++ {
			g := float32(scaled * (sums[k] - float32(row[1+k]*x)))
			adaGradKey(&row[1+k], &squares[1+k], g, rate, epsilon)
		}
	}
}

// BeginFactors initializes AdaGrad accumulators that are still 0: to weight for a column's weight and to factor for its
// width-1 factors, each times the column's scale.
func BeginFactors(squares, scales []float32, width int, weight, factor float32) {
	if len(squares) != len(scales)*width {
		panic(badLength)
	}
	for i, scale := range scales {
		row := squares[i*width : (i+1)*width]
		if row[0] != 0 {
			continue
		}
		row[0] = weight * scale
		for k := range row[1:] {
			row[1+k] = factor * scale
		}
	}
}

func adaGradKey(w, square *float32, g, rate, epsilon float32) {
	s := *square + float32(g*g)
	*square = s
	*w -= float32(rate*g) / (sqrt(s) + epsilon)
}

// FactorsGradient adds the derivatives of a sparse row's loss to sum, which is laid
// out as the parameters and not changed by it:
//
//	sum of the weight of index[j]   += gradient * values[j]
//	sum of the factor k of index[j] += (gradient * values[j]) * (sums[k] - factor k * values[j])
func FactorsGradient(sum, parameters []float32, index []uint32, values, sums []float32, gradient float32) {
	checkLength(len(index), len(values))
	checkLength(len(parameters), len(sum))
	width := 1 + len(sums)
	for j, i := range index {
		x := values[j]
		row, to := rowOf(parameters, i, width), rowOf(sum, i, width)
		scaled := float32(gradient * x)
		to[0] += scaled
		for k, s := range sums {
			to[1+k] += float32(scaled * (s - float32(row[1+k]*x)))
		}
	}
}

// FactorDerivatives has the full-batch sums of a factorization machine. Both are laid out as Parameters.
type FactorDerivatives struct {
	Gradient   []float64
	Diagonal   []float64 // the diagonal of the Hessian, or nil if that is not wanted
	Parameters []float32
	Width      int // the number of parameters per column
}

// Add adds a sparse row to the sums of len(sums) factors of each column, which begin at its parameter first. sums are
// from FactorSums, and slope and curvature are the first two derivatives of the row's loss with respect to its margin:
//
//	d         = values[j] * (sums[k] - values[j] * factor k of index[j]), the margin's derivative, in float32
//	gradient += slope * d
//	diagonal += curvature * d²
func (f *FactorDerivatives) Add(first int, index []uint32, values, sums []float32, slope, curvature float64) {
	checkLength(len(index), len(values))
	done := simdFactorDerivatives(f, first, index, values, sums, slope, curvature)
	first, sums = first+done, sums[done:]
	for j := 0; j < len(index) && len(sums) > 0; j++ {
		x, at := values[j], int(index[j])*f.Width+first
		factors, gradient, diagonal := f.Parameters[at:][:len(sums)], f.Gradient[at:][:len(sums)], f.Diagonal
		for k, sum := range sums {
			d := float64(float32(x * (sum - float32(x*factors[k]))))
			gradient[k] += float64(slope * d)
			if diagonal != nil {
				diagonal[at+k] += float64(curvature * float64(d*d))
			}
		}
	}
}
