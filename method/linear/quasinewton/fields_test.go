package quasinewton

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// asFields returns the rows of generate as a coded block.
func asFields(rows *batch.CSR) *coded.Block {
	var b coded.Builder
	b.Rows.Labels, b.Rows.Weights = rows.Labels, rows.Weights
	for field := range uint32(denseColumns + 2) {
		cells := coded.Cells{Number: coded.NoColumn}
		if field < denseColumns/2 {
			cells.Number = field
		}
		for _, at := range rows.Offsets[:rows.Rows()] {
			cells.Columns, cells.Values = append(cells.Columns, rows.Columns[at+field]), append(cells.Values, rows.Values[at+field])
		}
		b.Add(int(field), cells, nil)
	}
	return b.Finish()
}

// A pass over a coded block has the sums of one over its sparse rows.
func TestFieldsGiveTheSumsOfSparseRows(t *testing.T) {
	for classes, kind := range map[int]string{2: "logistic", 3: "poisson", 4: "softmax", 7: "softmax"} {
		g := rand.New(rand.NewPCG(1, 2))
		rows := weighted(generate(2500, classes, 1), g, 0)
		rows.Values[rows.Offsets[1500]] = 90 // its curvature is raised
		f := newFit(t, rows, "model.kind="+kind, "data.holdout=0.1")
		weights := make([]float32, f.Plan.Keys)
		for i := range weights {
			weights[i] = float32(g.NormFloat64() / 50)
		}
		sums := func(b *coded.Block) []float64 {
			p := f.newPass(1, weights, everyColumn)
			if len(b.Fields) > 0 || classes <= maxCodedOutputs {
				p.add(b)
			} else { // the sample for the Gram matrix depends on the chunks, which a matrix makes shorter
				p.block = b
				for first := 0; first < b.Rows(); first += coded.MatrixRows {
					p.addChunk(rows, p.selectRows(rows, first, min(first+coded.MatrixRows, b.Rows())))
				}
			}
			p.complete()
			return slices.Concat(p.sums, p.sampler.gram, linalg.FromWords(nil, p.fields().Append(nil)), []float64{float64(p.rows)})
		}
		for _, f.task = range []task{{fold: 2, refresh: true}, {}} {
			got, want := sums(asFields(rows)), sums(&coded.Block{CSR: *rows})
			if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-5*(1+math.Abs(b)) }) {
				t.Errorf("%s, %+v: the sums differ", kind, f.task)
			}
		}
	}
}
