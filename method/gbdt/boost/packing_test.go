package boost

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/ps"
	"parley/trainer"
)

// randomHistogram has the given share of non-empty bins, whose sums have up to the given number of bits. As in a real
// one, a bin's Hessian is within the scale, and so is its rows times mean.
func randomHistogram(r *rand.Rand, f *scale, bins int, filled float64, width, mean uint64) (histogram []int64) {
	for range bins {
		gradient, hessian := int64(r.Uint64())>>(64-min(width, 63)), r.Uint64()>>(64-min(width, f.shift-1))
		rows := max(1, min(r.Uint64()>>(64-min(width, 64-f.shift)), 1<<(f.shift-1)/(mean+1)))
		switch {
		case r.Float64() >= filled:
			histogram = append(histogram, make([]int64, binWords(f.long))...)
		case f.long:
			histogram = append(histogram, gradient, int64(hessian), int64(rows))
		default:
			histogram = append(histogram, gradient, int64(rows<<f.shift|hessian))
		}
	}
	return histogram
}

func TestPackingIsExact(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		f, bins := &scale{shift: 32 + r.Uint64N(32), long: r.IntN(2) == 0}, r.IntN(200)
		mean := r.Uint64() >> (64 - r.Uint64N(f.shift))
		sent := randomHistogram(r, f, bins, float64(r.IntN(5))/4, 1+r.Uint64N(64), mean)
		got := randomHistogram(r, f, bins, 0.5, 20, 0)
		want := make([]int64, len(got))
		add(want, got, sent)
		data := slices.Clip(f.pack([]byte{7}, sent, mean))[1:]
		if !isPacked(data, bins) || isPacked(data[:len(data)-1], bins) || isPacked(data, bins+groupBins) {
			t.Fatalf("%+v, %d bins: the packed form is not recognized by its length", f, bins)
		}
		if bins > 0 && sent[len(sent)-1] != 0 && isPacked(data, bins-1) {
			t.Fatalf("%+v: a bin beyond the last of %d is accepted", f, bins-1)
		}
		if f.addPacked(got, data); !slices.Equal(got, want) {
			t.Fatalf("%+v: the sum is %x, want %x", f, got, want)
		}
	}
}

// Each bin has 1 to 3 rows, with a Hessian of a million each, so its gradient and its rows need a byte each at most.
func TestEqualHessiansTakeNoBytes(t *testing.T) {
	const hessian = 1_000_000
	columns := []column{{digits: []digit{{bins: groupBins, stride: 1}}}}
	for _, long := range []bool{false, true} {
		r := &request{scale: scale{shift: 40, long: long}, sample: sampleFeatures(0, 1, 1)}
		var histogram []int64
		for bin := range int64(groupBins) {
			if rows := 1 + bin%3; long {
				histogram = append(histogram, -bin, rows*hessian, rows)
			} else {
				histogram = append(histogram, -bin, rows<<r.shift+rows*hessian)
			}
		}
		data := r.pack(nil, histogram, r.meanHessian(histogram, columns))
		if want := meanBytes + groupHeaderBytes + 2*groupBins + packedPadding; len(data) != want {
			t.Errorf("long %v: the histogram takes %d bytes, want %d", long, len(data), want)
		}
	}
}

// recorder notes the pushes to a cluster's first range.
type recorder struct {
	*cluster
	pushes []ps.Push
}

func (c *recorder) Send(ctx context.Context, requests []*exchange.Request, reply func(exchange.Reply)) {
	c.mu.Lock()
	for _, r := range requests {
		if r.Push && r.Range == 0 {
			c.pushes = append(c.pushes, ps.Push{Worker: r.Worker, Round: r.Round, Change: slices.Clone(r.Change)})
		}
	}
	c.mu.Unlock()
	c.cluster.Send(ctx, requests, reply)
}

// recordPushes trains a job with a trainer for each worker, and returns the pushes in the order of the rounds.
func recordPushes(t *testing.T, p *problem) []ps.Push {
	c := &recorder{cluster: p.newCluster(t)}
	outcomes := make(chan trainer.Outcome, p.plan.Job.Run.Workers)
	for w := range p.plan.Job.Run.Workers {
		host := trainer.NewHost(trainer.Config{Plan: p.plan, Train: p, Model: c.newModel(), Servers: c,
			FullBatch: Method{Job: p.plan.Job}.Worker, Report: func(o trainer.Outcome) { outcomes <- o }})
		defer host.Close()
		host.Assign(t.Context(), param.Worker(w), 1, 0, p.plan.Rounds)
	}
	for range p.plan.Job.Run.Workers {
		check(t, (<-outcomes).Err)
	}
	return c.pushes
}

func TestTrafficShrinksWithRowsAndColumns(t *testing.T) {
	// bytes returns the size of the packed histograms that one trainer pushes.
	bytes := func(workers int, keys string) (n int) {
		keys = fmt.Sprintf("model.trees=4 run.ranges=1 run.workers=%d %s", workers, keys)
		for _, p := range recordPushes(t, newProblem(t, recipe{loss: "logistic", features: "wx", rows: 1120, keys: keys})) {
			c, _ := parseContribution(p.Change)
			if p.Worker == 0 {
				n += 4 * len(c.packed)
			} else if len(c.entry) > 0 {
				t.Errorf("worker %d sends the log too", p.Worker)
			}
		}
		return n
	}
	all, sixteenth, sampled := bytes(1, ""), bytes(16, ""), bytes(1, "model.column_fraction=0.5")
	if sixteenth > all/3 || sampled > all*3/4 {
		t.Errorf("all rows take %d bytes, a sixteenth of them %d, and half of the columns %d", all, sixteenth, sampled)
	}
}

func TestCoarseUnitsShortenPushesAndKeepTheMargins(t *testing.T) {
	for _, long := range []bool{false, true} {
		var bytes [2]int
		var margins [2][]float64
		for i, bits := range []int{0, setupFor(longRows).RowBits} {
			p := newProblem(t, recipe{loss: "logistic", features: "xa", rows: 1000, keys: "model.trees=3 model.leaves=4 run.ranges=1"})
			p.reshape(t, func(s *setup) { s.Long, s.RowBits = long, bits })
			for _, push := range recordPushes(t, p) {
				c, _ := parseContribution(push.Change)
				bytes[i] += 4 * len(c.packed)
			}
			model := p.newCluster(t).train(t)
			margins[i] = model.Margins(p.all, model.tail)
		}
		if 3*bytes[1] > 2*bytes[0] {
			t.Errorf("long %v: coarse histograms take %d bytes, and fine ones %d", long, bytes[1], bytes[0])
		}
		if !slices.EqualFunc(margins[0], margins[1], func(x, y float64) bool { return math.Abs(x-y) < 1e-4 }) {
			t.Errorf("long %v: the margins differ", long)
		}
	}
}

// A range rejects a run of workers that it does not take as a team, and its members then push one by one.
func TestRangesTakeAnyRunOfWorkers(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "a", keys: "model.trees=1 run.workers=5"})
	totaling := contribution{task: encode((&task{phase: totaling}).code)}
	push := ps.Push{Worker: 1, Term: 1, Others: []param.Term{1, 1}, Change: totaling.appendTo(nil)}
	_, err := p.newCluster(t).ranges[0].Push(push)
	check(t, err)
}

// FuzzPush replaces some bytes of a real push. The range must reject it, or sum and apply it without a panic.
func FuzzPush(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 2000 {
		f.Add(uint8(r.Uint32()), uint16(r.IntN(1<<r.IntN(12))), uint16(r.IntN(2)*r.IntN(40)), []byte{byte(r.Uint32() >> r.IntN(32))})
	}
	var problems []*problem
	var recorded [][]ps.Push
	f.Fuzz(func(t *testing.T, which uint8, at, cut uint16, replacement []byte) {
		for i := len(problems); i < 4; i++ {
			p := newProblem(t, recipe{loss: []string{"logistic", "quantile"}[i/2], features: "abckmx", keys: "model.trees=1 model.leaves=4 run.ranges=1"})
			p.reshape(t, func(s *setup) { s.Long = i%2 == 1 })
			problems, recorded = append(problems, p), append(recorded, recordPushes(t, p))
		}
		s := Method{Job: problems[which%4].plan.Job}.NewState(ps.Spec{}).(*server)
		pushes := recorded[which%4]
		last := int(which/4) % (len(pushes) / 2)
		for round := range last + 1 {
			left, right := pushes[2*round], pushes[2*round+1]
			if round == last {
				left.Change = slices.Clone(left.Change[:max(1, len(left.Change)-int(cut))])
				data := buffer.View[byte](left.Change)
				copy(data[int(at)%len(data):], replacement)
			}
			if !s.Accepts(&left) {
				if round < last {
					t.Fatalf("the intact push of round %d is rejected", round)
				}
				return
			}
			if s.Accepts(&right) {
				_, left.Change, _ = s.Join(&left, &right)
			}
			s.Apply(&left)
		}
	})
}

func BenchmarkPacking(b *testing.B) {
	f := &scale{shift: 41}
	histogram := randomHistogram(rand.New(rand.NewPCG(1, 2)), f, 7680, 0.85, 20, 0)
	data := f.pack(nil, histogram, 0)
	b.Run("pack-7680", func(b *testing.B) {
		for b.Loop() {
			data = f.pack(data[:0], histogram, 0)
		}
	})
	b.Run("add-7680", func(b *testing.B) {
		for b.Loop() {
			f.addPacked(histogram, data)
		}
	})
}
