package predict

import (
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/linalg/parallel"
)

// panelSize is the number of rows in a panel, which one matrix product compares with up to as many queries.
const panelSize = 64

// BatchSearch is a [Search] for each of many queries, on all cores and with the same results to the last bit. It
// estimates all cosines by matrix products in float32, and computes only those in float64 that may be among the best.
type BatchSearch struct {
	dim      int
	searches []*Search
	units    []float32 // the queries, scaled to unit length
	rows     int64     // the number of rows added so far

	// These describe the nonzero vectors of the current call of Add.
	candidates []candidate
	panels     []float32 // scaled to unit length, as a [dim, panelSize] matrix for each panel
}

// candidate is a row with its vector and the norm of that.
type candidate struct {
	row    int64 // from 1
	vector []float64
	norm   float64
}

// NewBatchSearch returns a search that keeps the top most similar rows for each query. The queries have dim elements
// each, and must not change during the search. None may be all zeros.
func NewBatchSearch(queries []float64, dim, top int) *BatchSearch {
	b := &BatchSearch{dim: dim, units: make([]float32, 0, len(queries))}
	for query := range slices.Chunk(queries, dim) {
		s := NewSearch(query, top)
		b.searches = append(b.searches, s)
		for _, x := range query {
			b.units = append(b.units, UnitElement(x, s.norm))
		}
	}
	return b
}

// UnitElement returns x/norm. It turns negligible values into 0, since subnormal products are slow on many processors.
func UnitElement(x, norm float64) float32 {
	if math.Abs(x) < 1e-15*norm {
		return 0
	}
	return float32(x / norm)
}

// Add compares the vectors of the next rows with the queries. Vectors of all zeros are skipped.
func (b *BatchSearch) Add(vectors []float64) {
	b.setCandidates(vectors)
	parallel.Spans(len(b.searches), panelSize, len(b.searches)*len(b.candidates), b.compare)
}

func (b *BatchSearch) setCandidates(vectors []float64) {
	b.candidates, b.panels = b.candidates[:0], buffer.Resize(b.panels, len(vectors)+panelSize*b.dim)
	for v := range slices.Chunk(vectors, b.dim) {
		b.rows++
		if norm := math.Sqrt(linalg.Dot(v, v)); norm > 0 {
			i := len(b.candidates)
			column := b.panels[(i-i%panelSize)*b.dim+i%panelSize:]
			for j, x := range v {
				column[j*panelSize] = UnitElement(x, norm)
			}
			b.candidates = append(b.candidates, candidate{b.rows, v, norm})
		}
	}
}

var estimatePool = sync.Pool{New: func() any { return new([panelSize * panelSize]float32) }}

// compare offers the candidates to the searches from lo to hi-1.
func (b *BatchSearch) compare(lo, hi int) {
	// Rounding two unit vectors and their dot product to float32 changes it by at most about (dim+2)·2⁻²⁴. The slack is
	// twice that, which also covers the rounding of the floor.
	slack := float64(float64(b.dim+2) * 0x1p-23)
	estimates := estimatePool.Get().(*[panelSize * panelSize]float32)
	defer estimatePool.Put(estimates)
	for first := 0; first < len(b.candidates); first += panelSize {
		n := min(panelSize, len(b.candidates)-first)
		gemm.Float32(gemm.AsIs, gemm.AsIs, hi-lo, n, b.dim,
			b.units[lo*b.dim:], b.dim, b.panels[first*b.dim:], panelSize, estimates[:], panelSize)
		for q, s := range b.searches[lo:hi] {
			row := estimates[q*panelSize:][:n]
			for i := 0; i < n; i++ {
				i += linalg.FirstAtLeast(row[i:], float32(s.floor-slack))
				if i < n {
					s.offer(b.candidates[first+i])
				}
			}
		}
	}
}

// Found returns the rows of each query, as [Search.Found] does.
func (b *BatchSearch) Found() [][]Neighbour { return buffer.Map(b.searches, (*Search).Found) }
