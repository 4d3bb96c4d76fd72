package linalg

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// Small symmetric matrices, row-major. Every operation is rounded by itself and done in a fixed order: the bits do not
// depend on the machine.

const badMatrix = "linalg: a matrix of another shape"

// Spectrum is the tridiagonal reduction A = Q·T·Qᵀ of a symmetric matrix, from which its eigenvalues
// and eigenvectors are computed.
type Spectrum struct {
	n           int
	diagonal    []float64
	off         []float64 // off[i] is T[i][i+1]
	reflections []float64 // n×n; row k has the vector of the k-th, from element k+1 on
	scales      []float64 // the k-th is 1 - scales[k]·v·vᵀ
}

// NewSpectrum makes an n×n matrix tridiagonal by reflections (Householder; Golub,
// Van Loan, "Matrix Computations", 8.3.1). The matrix is overwritten.
//
// A reflection with the vector v makes it A - v·wᵀ - w·vᵀ with w = p - (scale/2·pᵀv)·v
// and p = scale·A·v. Rows are changed when they are multiplied by the next v, so that
// each step goes through the matrix once.
func NewSpectrum(a []float64, n int) *Spectrum {
	if len(a) != n*n {
		panic(badMatrix)
	}
	s := &Spectrum{n: n, diagonal: make([]float64, n), off: make([]float64, n), reflections: make([]float64, n*n), scales: make([]float64, n)}
	var v, w []float64 // of the previous reflection, from element k on; nil if there is none
	memory := [2][]float64{make([]float64, n), make([]float64, n)}
	for k := range n {
		row := a[k*n+k : (k+1)*n]
		if len(v) > 0 {
			AddScaled(row, w, -v[0])
			AddScaled(row, v, -w[0])
		}
		s.diagonal[k] = row[0]
		if k+1 == n {
			break
		}
		x, p := s.reflections[k*n+k+1:(k+1)*n], memory[k%2][:n-k-1]
		copy(x, row[1:])
		s.off[k], s.scales[k] = reflect(x)
		parallel.Do((len(x)+rowsTogether-1)/rowsTogether, len(x)*len(x)/8, func(part int) {
			for i := part * rowsTogether; i < min(len(x), (part+1)*rowsTogether); i++ {
				row := a[(k+1+i)*n+k+1 : (k+2+i)*n]
				if len(v) > 0 {
					p[i] = float64(s.scales[k] * changedDot(row, v[1:], w[1:], x, -v[1+i], -w[1+i]))
				} else {
					p[i] = float64(s.scales[k] * Dot(row, x))
				}
			}
		})
		v, w = x, p
		if s.scales[k] == 0 {
			v, w = nil, nil
			continue
		}
		AddScaled(w, v, -float64(float64(s.scales[k]*0.5)*Dot(w, v)))
	}
	return s
}

// rowsTogether is how many rows of a matrix one goroutine takes at a time.
const rowsTogether = 64

// changedDot adds a·w and then b·v to row, and returns the dot product of the updated row with x.
func changedDot(row, v, w, x []float64, a, b float64) float64 {
	if len(v) != len(row) || len(w) != len(row) || len(x) != len(row) {
		panic(badLength)
	}
	var lanes [8]float64
	done := simdChangedDot(row, v, w, x, a, b, &lanes)
	for i := done; i < len(row); i++ {
		y := row[i] + float64(a*w[i]) + float64(b*v[i])
		row[i] = y
		lanes[i%8] += float64(y * x[i])
	}
	return sumLanes(&lanes)
}

// reflect replaces x by the vector v of the reflection 1 - scale·v·vᵀ that takes x
// to (image, 0, …, 0).
func reflect(x []float64) (image, scale float64) {
	rest := Dot(x[1:], x[1:])
	if rest == 0 {
		image = x[0]
		clear(x)
		return image, 0
	}
	norm := math.Sqrt(float64(x[0]*x[0]) + rest)
	if x[0] > 0 {
		norm = -norm
	}
	x[0] -= norm
	return norm, 2 / (float64(x[0]*x[0]) + rest)
}

// Eigen returns the eigenvalues in descending order. vectors has the given number of last rows of the eigenvector
// matrix, row-major, in which column j belongs to eigenvalue j. Pass n to get the whole eigenvectors.
func (s *Spectrum) Eigen(rows int) (values, vectors []float64) {
	if rows < 0 || rows > s.n {
		panic(badMatrix)
	}
	// The rows are divided into stripes, which are processed in parallel. A stripe has the same few elements of every
	// eigenvector.
	stripes := make([][]float64, (rows+turned-1)/turned)
	parallel.Do(len(stripes), rows*s.n*s.n/8, func(i int) {
		lo := i * turned
		stripes[i] = s.someRows(s.n-rows+lo, min(turned, rows-lo))
	})
	values = slices.Clone(s.diagonal)
	implicitQL(values, slices.Clone(s.off), stripes)

	order := buffer.Sequence[int](s.n)
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(values[j], values[i]) })
	sorted, vectors := make([]float64, s.n), make([]float64, rows*s.n)
	for to, from := range order {
		sorted[to] = values[from]
		for i := range rows {
			vectors[i*s.n+to] = stripes[i/turned][from*turned+i%turned]
		}
	}
	return sorted, vectors
}

// someRows returns some rows of Q, transposed and padded with zeros.
func (s *Spectrum) someRows(first, rows int) []float64 {
	n := s.n
	t := make([]float64, n*turned)
	for i := range rows {
		t[(first+i)*turned+i] = 1
	}
	var scales, sums [turned]float64
	last := s.reflections[:n] // a placeholder in the first step, where scales is all 0
	for k, scale := range s.scales {
		next := s.reflections[k*n+k : (k+1)*n]
		reflectRows(t[k*turned:], last[len(last)-len(next):], next, &scales, &sums)
		for i, x := range sums {
			scales[i] = -float64(scale * x)
		}
		last = next
	}
	return t
}

// reflectRows adds multiples of v to columns, and sets sums to the columns' products
// with the next vector, row after row:
//
//	rows[r][i] += scales[i] * v[r]
//	sums[i]     = Σ_r rows[r][i] * next[r]
func reflectRows(rows, v, next []float64, scales, sums *[turned]float64) {
	if len(rows) != len(v)*turned || len(next) != len(v) {
		panic(badMatrix)
	}
	if simdReflectRows(rows, v, next, scales, sums) {
		return
	}
	clear(sums[:])
	for r, x := range v {
		row := rows[r*turned : (r+1)*turned]
		for i, y := range row {
			y += float64(scales[i] * x)
			row[i] = y
			sums[i] += float64(y * next[r])
		}
	}
}

// givensRotations buffers rotations of adjacent rows, to apply them to all stripes: computing one costs as much as
// applying it to a stripe.
type givensRotations struct {
	turns []float64
	runs  []rotationRun
}

// rotationRun is a sequence of rotations upwards from row low. end is where their coefficients end.
type rotationRun struct{ low, end int }

// mostTurns is the size at which the buffered rotations are applied. The last run may exceed it.
const mostTurns = 1 << 17

// apply rotates the rows of all stripes, and empties the buffer.
func (r *givensRotations) apply(stripes [][]float64) {
	parallel.Do(len(stripes), len(stripes)*len(r.turns)*2, func(i int) {
		from := 0
		for _, x := range r.runs {
			Turn(stripes[i], x.low, r.turns[from:x.end])
			from = x.end
		}
	})
	r.turns, r.runs = r.turns[:0], r.runs[:0]
}

// turned is the width of a stripe: the number of elements of each eigenvector that are rotated together.
const turned = 32

// Turn applies Givens rotations to adjacent rows. turns has the cosine c and sine s of each. The first rotates row low
// and the one above it, and each further one the next pair up:
//
//	above, below = c*above - s*below, s*above + c*below
func Turn(rows []float64, low int, turns []float64) {
	if low < len(turns)/2 || len(rows) < (low+1)*turned {
		panic(badMatrix)
	}
	if simdTurn(rows, low, turns) {
		return
	}
	for ; len(turns) > 0; turns = turns[2:] {
		c, s := turns[0], turns[1]
		above, below := rows[(low-1)*turned:low*turned], rows[low*turned:(low+1)*turned]
		for i, x := range above {
			y := below[i]
			above[i], below[i] = float64(c*x)-float64(s*y), float64(s*x)+float64(c*y)
		}
		low--
	}
}

// implicitQL turns the diagonal of a tridiagonal matrix into its eigenvalues, and
// applies the rotations to the rows of the stripes (EISPACK's tql2; Bowdler,
// Martin, Reinsch, Wilkinson, "The QR and QL algorithms for symmetric matrices",
// 1968). off is overwritten.
func implicitQL(d, off []float64, stripes [][]float64) {
	n, shift, largest := len(d), 0.0, 0.0
	list := givensRotations{turns: make([]float64, 0, min(mostTurns, 4*n*n)+2*n)}
	for l := range n {
		largest = max(largest, math.Abs(d[l])+math.Abs(off[l]))
		small := float64(largest * 0x1p-52)
		for math.Abs(off[l]) > small {
			m := l + 1
			for m < n-1 && math.Abs(off[m]) > small {
				m++
			}
			shift += wilkinson(d, off, l)
			list.turns = chase(d, off, l, m, list.turns)
			list.runs = append(list.runs, rotationRun{m, len(list.turns)})
			if len(list.turns) > mostTurns {
				list.apply(stripes)
			}
		}
		d[l] += shift
		off[l] = 0
	}
	list.apply(stripes)
}

// wilkinson subtracts the Wilkinson shift from d[l:], and returns it.
func wilkinson(d, off []float64, l int) float64 {
	g := d[l]
	p := (d[l+1] - g) / float64(2*off[l])
	r := math.Sqrt(float64(p*p) + 1)
	if math.Abs(p) > 1e150 {
		r = math.Abs(p)
	}
	if p < 0 {
		r = -r
	}
	d[l], d[l+1] = off[l]/(p+r), float64(off[l]*(p+r))
	h := g - d[l]
	for i := l + 2; i < len(d); i++ {
		d[i] -= h
	}
	return h
}

// chase does one QL sweep over the rows l to m, and appends its rotations.
func chase(d, off []float64, l, m int, turns []float64) []float64 {
	p, next, first := d[m], off[l+1], d[l+1]
	c, c2, c3, s, s2 := 1.0, 1.0, 1.0, 0.0, 0.0
	for i := m - 1; i >= l; i-- {
		c3, c2, s2 = c2, c, s
		g, h := float64(c*off[i]), float64(c*p)
		r := math.Sqrt(float64(p*p) + float64(off[i]*off[i]))
		off[i+1] = float64(s * r)
		s, c = off[i]/r, p/r
		p = float64(c*d[i]) - float64(s*g)
		d[i+1] = h + float64(s*(float64(c*g)+float64(s*d[i])))
		turns = append(turns, c, s)
	}
	p = -float64(float64(float64(float64(s*s2)*c3)*next)*off[l]) / first
	off[l], d[l] = float64(s*p), float64(c*p)
	return turns
}

// AddScaled adds a multiple of a vector: dst[i] += scale * x[i].
func AddScaled(dst, x []float64, scale float64) {
	checkLength(len(x), len(dst))
	done := simdAddScaled(dst, x, scale)
	dst, x = dst[done:], x[done:]
	for i, v := range x {
		dst[i] += float64(scale * v)
	}
}

// Dot returns the dot product of two vectors, in 8 lanes.
func Dot(x, y []float64) float64 {
	checkLength(len(x), len(y))
	var lanes [8]float64
	done := simdDot(x, y, &lanes)
	x, y = x[done:], y[done:]
	for len(x) >= 8 && len(y) >= 8 {
		for i := range 8 {
			lanes[i] += float64(x[i] * y[i])
		}
		x, y = x[8:], y[8:]
	}
	for i, v := range x {
		lanes[i] += float64(v * y[i])
	}
	return sumLanes(&lanes)
}

func sumLanes(x *[8]float64) float64 { return tree(x[0], x[1], x[2], x[3], x[4], x[5], x[6], x[7]) }
