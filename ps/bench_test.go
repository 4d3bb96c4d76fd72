package ps

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/ps/optim"
)

// batch is about n random keys below span, ascending.
func batch(g *rand.Rand, n, span int) []uint32 {
	offsets, gap := make([]uint32, 0, n), float64(span)/float64(n)*0.99-1
	for o := g.ExpFloat64() * gap; o < float64(span) && len(offsets) < n; o += 1 + math.Floor(g.ExpFloat64()*gap+0.5) {
		offsets = append(offsets, uint32(o))
	}
	return offsets
}

// choose is n of some keys, ascending.
func choose(g *rand.Rand, keys []uint32, n int) []uint32 {
	places := batch(g, n, len(keys))
	for i, p := range places {
		places[i] = keys[p]
	}
	return places
}

// filled returns the rows with the keys written.
func filled(rows rowStore, keys []uint32, slots int) rowStore {
	for at := 0; at < len(keys); at += 1 << 20 {
		some := keys[at:min(at+1<<20, len(keys))]
		values := make([]float32, slots*len(some))
		for i := range values {
			values[i] = 1
		}
		rows.write(some, values)
	}
	return rows
}

var rowKinds = []struct {
	name string
	make func(n, slots int) rowStore
}{
	{"flat", func(n, slots int) rowStore { return newFlatStore(columnLayout{n, 1}, slots) }},
	{"pages", func(n, slots int) rowStore { return newPagedStore(n, slots, nil) }},
}

// BenchmarkUpdate is adagrad on parameters of so many keys spread over a span: a
// contribution of 100 k keys is added and applied.
func BenchmarkUpdate(b *testing.B) {
	for _, size := range []struct {
		keys, span int
	}{{1 << 18, 1 << 18}, {1 << 22, 1 << 22}, {10_000_000, 1 << 24}, {10_000_000, 1 << 26}, {10_000_000, 1 << 28}} {
		for _, kind := range rowKinds {
			if kind.name == "flat" && size.span > 1<<26 {
				continue
			}
			b.Run(fmt.Sprintf("%s/keys=%d/span=%d/batch=100000", kind.name, size.keys, size.span), func(b *testing.B) {
				benchmarkUpdate(b, kind.make, size.keys, size.span)
			})
		}
	}
}

func benchmarkUpdate(b *testing.B, rowsOf func(n, slots int) rowStore, size, span int) {
	g := rand.New(rand.NewPCG(1, 1))
	rule := ruleOf(b, "adagrad", 0, 1)
	keys := batch(g, size, span)
	if size == span {
		keys = upTo(span)
	}
	t := newSparseParameters(columnLayout{span, 1}, filled(rowsOf(span, rule.Slots()), keys, rule.Slots()), rule)
	var pushes []*Push
	for range 100 { // of all keys, or what they need would stay in the processor's cache
		offsets := choose(g, keys, 100_000)
		pushes = append(pushes, &Push{Offsets: offsets, Change: make([]float32, 2*len(offsets))})
	}
	b.ResetTimer()
	for i := range b.N {
		p := pushes[i%len(pushes)]
		t.add(p)
		t.apply(optim.RoundInfo{}, 0)
	}
	perKey(b, 100_000)
}

func perKey(b *testing.B, keys int) {
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(keys), "ns/key")
}

// BenchmarkInsert fills rows in batches of 100 k keys, and tells its memory
// against that of the keys and their values alone (4 bytes each).
func BenchmarkInsert(b *testing.B) {
	for _, span := range []int{1 << 24, 1 << 26, 1 << 28} {
		b.Run(fmt.Sprintf("pages/keys=10000000/span=%d/batch=100000", span), func(b *testing.B) {
			g := rand.New(rand.NewPCG(1, 1))
			var batches [][]uint32
			for range 100 {
				batches = append(batches, batch(g, 100_000, span))
			}
			values := make([]float32, 2*100_000)
			before := heap()
			b.ResetTimer()
			var t *pagedStore
			for range b.N {
				t = newPagedStore(span, 2, nil)
				for _, offsets := range batches {
					t.write(offsets, values[:2*len(offsets)])
				}
			}
			b.StopTimer()
			perKey(b, t.keys)
			b.ReportMetric(float64(heap()-before)/float64(12*t.keys), "bytes/payload")
			runtime.KeepAlive(t)
			runtime.KeepAlive(batches)
		})
	}
}

// BenchmarkColumns is adagrad on parameters of columns of several keys: a contribution of
// 50 k columns is added and applied, and their values are read.
func BenchmarkColumns(b *testing.B) {
	const columns, batched = 1 << 20, 50_000
	for _, width := range []int{9, 17, 64} {
		l := columnLayout{columns * width, width}
		rule := ruleOf(b, "adagrad", 0, 1)
		for _, kind := range []struct {
			name string
			rows rowStore
		}{{"flat", newFlatStore(l, 2)}, {"slabs", newPagedSlabStore(l, 2, nil)}} {
			b.Run(fmt.Sprintf("%s/width=%d", kind.name, width), func(b *testing.B) {
				g := rand.New(rand.NewPCG(1, 1))
				for at := 0; at < columns; at += 1 << 14 {
					some := upTo(columns)[at : at+1<<14]
					kind.rows.write(some, make([]float32, 2*width<<14))
				}
				t := newSparseParameters(l, kind.rows, rule)
				var pushes []*Push
				for range 8 {
					offsets := choose(g, upTo(columns), batched)
					pushes = append(pushes, &Push{Offsets: offsets, Change: make([]float32, 2*width*len(offsets))})
				}
				values := make([]float32, 2*width*columns)
				b.ResetTimer()
				for i := range b.N {
					p := pushes[i%len(pushes)]
					t.add(p)
					t.apply(optim.RoundInfo{}, 0)
					t.read(values[:2*width*len(p.Offsets)], p.Offsets)
				}
				perKey(b, len(pushes[0].Offsets)*width)
			})
		}
	}
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// BenchmarkRound is a round of four workers that push 100 k keys each, and pull
// them again.
func BenchmarkRound(b *testing.B) {
	for _, mode := range []ConsistencyMode{BSP, ASP} {
		for _, span := range []int{1 << 22, 1 << 24} {
			b.Run(fmt.Sprintf("mode=%d/workers=4/keys=100000/span=%d", mode, span), func(b *testing.B) {
				g := rand.New(rand.NewPCG(1, 1))
				r := NewRange(Spec{Span: param.Span{Hi: param.Key(span)}, Width: 1, Workers: 4, PerTally: 1 << 40, Method: ruleOf(b, "adagrad", 0, 4), Mode: mode})
				var pushes []Push
				for w := range 4 {
					offsets := batch(g, 100_000, span)
					pushes = append(pushes, Push{Worker: param.Worker(w), Checked: true, Offsets: offsets, Change: make([]float32, 2*len(offsets))})
				}
				dst := make([]float32, 2*100_000)
				b.ResetTimer()
				for i := range b.N {
					for _, p := range pushes {
						p.Round = param.Round(i)
						mustPush(b, r, p)
					}
					for _, p := range pushes {
						r.Pull(Pull{Worker: p.Worker, Round: param.Round(i) + 1, Offsets: p.Offsets, Checked: true, Alloc: func(n int) []float32 { return dst[:n] }}, 1)
					}
				}
				perKey(b, 400_000)
			})
		}
	}
}

// BenchmarkFollow is a round of four workers that push 50 k of a million columns each, or all of 50 k, to a range by itself
// (alone), to one that has a copy (shipping), and to both together (followed).
func BenchmarkFollow(b *testing.B) {
	const batched = 50_000
	for _, columns := range []int{batched, 1 << 20} {
		for _, width := range []int{1, 9} {
			l2 := 0.
			if columns == batched {
				l2 = 1e-6
			}
			spec := Spec{Span: param.Span{Hi: param.Key(columns * width)}, Width: width, Workers: 4, PerTally: 1 << 40, Method: ruleOf(b, "adagrad", l2, 4)}
			for _, kind := range []string{"alone", "shipping", "followed"} {
				b.Run(fmt.Sprintf("%s/width=%d/columns=%d", kind, width, columns), func(b *testing.B) {
					g := rand.New(rand.NewPCG(1, 1))
					r, other := NewRange(spec), NewRange(spec)
					r.SetReplicating(kind != "alone")
					var pushes []Push
					for w := range 4 {
						offsets := upTo(columns)
						if columns > batched {
							offsets = batch(g, batched, columns)
						}
						pushes = append(pushes, Push{Worker: param.Worker(w), Checked: true, Offsets: offsets, Change: make([]float32, 2*width*len(offsets))})
					}
					b.ReportAllocs()
					b.ResetTimer()
					for i := range b.N {
						for _, p := range pushes {
							p.Round = param.Round(i)
							mustPush(b, r, p)
						}
						for _, p := range r.DrainUpdates() {
							if kind != "followed" {
								continue
							}
							if err := other.ApplyReplicated(&p); err != nil {
								b.Fatal(err)
							}
						}
					}
					perKey(b, 4*batched*width)
				})
			}
		}
	}
}

// BenchmarkSnapshot copies 4 M keys of two slots, beside a copy of as many bytes.
func BenchmarkSnapshot(b *testing.B) {
	const n = 1 << 22
	r := NewRange(Spec{Span: param.Span{Hi: n}, Width: 1, Workers: 1, PerTally: 1, Method: ruleOf(b, "adagrad", 0.1, 1)})
	var s Snapshot
	r.SnapshotInto(&s)
	other := slices.Clone(s.State)
	b.Run("dense/keys=4194304/slots=2", func(b *testing.B) {
		b.SetBytes(8 * n)
		for range b.N {
			r.SnapshotInto(&s)
		}
	})
	b.Run("copy/bytes=33554432", func(b *testing.B) {
		b.SetBytes(8 * n)
		for range b.N {
			copy(s.State, other)
		}
	})
	keys := batch(rand.New(rand.NewPCG(1, 1)), 4_000_000, 1<<26)
	t := filled(newPagedStore(1<<26, 2, nil), keys, 2)
	b.Run("pages/keys=4000000/span=67108864/slots=2", func(b *testing.B) {
		b.SetBytes(12 * 4_000_000)
		for range b.N {
			t.save(&s)
		}
	})
}

// BenchmarkFreeze is how long a round waits for a checkpoint: 4 M keys of a span of 2^26,
// and a tenth of them that have changed since.
func BenchmarkFreeze(b *testing.B) {
	const span = 1 << 26
	r := NewRange(Spec{Span: param.Span{Hi: span}, Width: 1, Workers: 1, PerTally: 1 << 20, Method: ruleOf(b, "adagrad", 0.1, 1)})
	g := rand.New(rand.NewPCG(1, 1))
	keys := batch(g, 4_000_000, span)
	push := func(offsets []uint32) {
		mustPush(b, r, Push{Round: param.Round(r.Version()), Offsets: offsets, Change: make([]float32, 2*len(offsets))})
	}
	push(keys)
	r.Freeze(0)
	push(choose(g, keys, 400_000))
	b.Run("changes", func(b *testing.B) {
		for range b.N {
			r.Freeze(1).Drop()
		}
	})
	b.Run("whole", func(b *testing.B) {
		for range b.N {
			r.Freeze(0).Drop()
		}
	})
}
