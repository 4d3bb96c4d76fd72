package ps

import (
	"math/rand/v2"
	"testing"
	"time"

	"parley/internal/linalg"
	"parley/internal/param"
)

// BenchmarkSparsePush applies the pushes of parley bench ps to a range, without the network. In turn with
// them it scatters the same values into a plain array, and reports the ratio of the two rates.
func BenchmarkSparsePush(b *testing.B) {
	const span, keys = 1 << 26, 100_000
	g := rand.New(rand.NewPCG(1, 1))
	lists := [][]uint32{batch(g, keys, span), batch(g, keys, span), batch(g, keys, span), batch(g, keys, span)}
	r := NewRange(Spec{Span: param.Span{Hi: span}, Width: 1, Workers: 1, PerTally: 1 << 40, Method: ruleOf(b, "sgd", 0, 1)})
	plain, values := make([]float32, span), make([]float32, keys)
	var pushing, scattering time.Duration
	both := func() {
		began := time.Now()
		for _, list := range lists {
			if _, err := r.Push(Push{Term: 1, Round: param.Round(r.Version()), Offsets: list, Change: values[:len(list)], Rows: 1, Checked: true}); err != nil {
				b.Fatal(err)
			}
		}
		pushed := time.Now()
		for _, list := range lists {
			linalg.ScatterAdd(plain, list, values[:len(list)])
		}
		pushing, scattering = pushing+pushed.Sub(began), scattering+time.Since(pushed)
	}
	both() // allocates the rows and the pages
	pushing, scattering = 0, 0
	for b.Loop() {
		both()
	}
	b.ReportMetric(float64(b.N*len(lists)*keys)/1e6/pushing.Seconds(), "Mkeys/s")
	b.ReportMetric(scattering.Seconds()/pushing.Seconds(), "of-scatter")
}
