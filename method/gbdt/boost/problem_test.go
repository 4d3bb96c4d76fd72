package boost

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// recipe describes a random table and a job on it.
type recipe struct {
	loss     string
	rows     int // 400 by default
	seed     uint64
	features string // the letters of some of testFeatures, each of which may be followed by + or - for a monotone constraint
	weighted bool
	exposed  bool
	noise    bool   // the labels do not depend on the features
	keys     string // overrides of the job, separated by spaces
}

// testFeatures draw the cells of each column. NaN is a missing cell.
var testFeatures = map[rune]struct {
	categorical bool
	draw        func(r *rand.Rand) float64
}{
	'a': {false, func(r *rand.Rand) float64 { return float64(r.IntN(41)-20) / 8 }},
	'b': {false, func(r *rand.Rand) float64 { return float64(r.IntN(2)) }},
	'c': {true, func(r *rand.Rand) float64 { return float64(r.IntN(3)) }},
	'd': {false, func(r *rand.Rand) float64 { return math.Floor(3 * r.ExpFloat64()) }},
	'k': {true, func(r *rand.Rand) float64 { return math.Floor(14 * r.Float64() * r.Float64()) }},
	'h': {true, func(r *rand.Rand) float64 { return math.Floor(600 * r.Float64() * r.Float64()) }},
	'm': {false, func(r *rand.Rand) float64 { return []float64{-3, -1, 0, 1, 2, 5, math.NaN(), math.NaN()}[r.IntN(8)] }},
	'n': {false, func(r *rand.Rand) float64 { return math.Sqrt(10*r.Float64() - 0.8) }}, // sometimes missing
	'o': {false, func(r *rand.Rand) float64 { return []float64{-2, 0, 1, 2, 3, 4, 6, math.NaN()}[r.IntN(8)] }},
	'w': {true, func(r *rand.Rand) float64 { return float64(r.IntN(90)) }},
	'x': {false, func(r *rand.Rand) float64 { return float64(float32(r.NormFloat64())) }},
}

// drawLabel returns a label of a loss, whose distribution follows a signal.
func drawLabel(r *rand.Rand, loss string, signal float64) float64 {
	switch noisy := signal + r.NormFloat64(); loss {
	case "logistic":
		return max(0, math.Copysign(1, noisy-0.5))
	case "softmax":
		return max(0, min(math.Floor(noisy+1.5), 2))
	case "poisson", "tweedie":
		return math.Floor(math.Exp(noisy / 2))
	case "gamma":
		return math.Exp(noisy / 2)
	default:
		return 10 + 3*noisy
	}
}

// draw returns the columns of the table by their names.
func (x recipe) draw() map[string][]float64 {
	r, columns := rand.New(rand.NewPCG(x.seed, 1)), map[string][]float64{}
	for range cmp.Or(x.rows, 400) {
		signal := 0.0
		for i, letter := range strings.NewReplacer("+", "", "-", "").Replace(x.features) {
			value := testFeatures[letter].draw(r)
			columns[string(letter)] = append(columns[string(letter)], value)
			if math.IsNaN(value) {
				value = 0.7
			}
			if !x.noise {
				signal += math.Sin(1.3*value+float64(i)) * (1 + 0.3*signal)
			}
		}
		columns["label"] = append(columns["label"], drawLabel(r, x.loss, signal))
		columns["weight"] = append(columns["weight"], float64(r.IntN(12))*(0.5+r.Float64()))
		columns["years"] = append(columns["years"], 0.2+2*r.Float64())
	}
	return columns
}

func (x recipe) job(t *testing.T) *job.Job {
	var features []string
	for _, letter := range x.features {
		switch monotone := map[rune]string{'+': "increasing", '-': "decreasing"}[letter]; {
		case monotone != "":
			features[len(features)-1] += ", monotone: " + monotone
		case testFeatures[letter].categorical:
			features = append(features, "category: "+string(letter))
		case letter == 'o': // its bins are ordered categories
			features = append(features, "numeric: o, bins: 6")
		default:
			features = append(features, "numeric: "+string(letter))
		}
	}
	text := fmt.Sprintf("{data: {train: a.csv, label: label, features: [{%s}]}, model: {kind: gbdt, loss: %s}, run: {workers: 2}, output: out}",
		strings.Join(features, "}, {"), x.loss)
	keys := strings.Fields(x.keys)
	if x.weighted {
		keys = append(keys, "data.weight=weight")
	}
	if x.exposed {
		keys = append(keys, "data.exposure=years")
	}
	j, err := job.Parse("job.yaml", []byte(text), keys)
	check(t, err)
	return j
}

// problem is a table after preprocessing, with the plan of its job. It implements trainer.ShardLoader.
type problem struct {
	recipe
	given     *job.Job // before the hooks have completed it
	plan      *plan.Plan
	transform *feature.Transform
	all       *batch.CSR
	decisions []choice.Decision
}

// testShardRows is small, so that every worker has several shards.
const testShardRows = 70

func (p *problem) Load(_ context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	s := p.plan.Train.Shards[id]
	rows := p.selected(func(i int) bool { return int64(i) >= s.FirstRow && int64(i) < s.FirstRow+s.Rows })
	rows.FirstRow = s.FirstRow
	return rows, nil
}

func (p *problem) selected(keep func(i int) bool) *batch.CSR {
	rows := &batch.CSR{Offsets: []uint32{0}}
	for i := range p.all.Rows() {
		if lo, hi := p.all.Offsets[i], p.all.Offsets[i+1]; keep(i) {
			rows.AddRow(p.all, i, p.all.Columns[lo:hi], p.all.Values[lo:hi])
		}
	}
	return rows
}

var testColumns = strings.Fields("label weight years a b c d h k m n o w x")

func batchOf(cells map[string][]float64, want []int) *table.Batch {
	b := &table.Batch{Rows: len(cells["label"]), Columns: make([]table.Column, len(want))}
	for i, column := range want {
		for _, value := range cells[testColumns[column]] {
			if math.IsNaN(value) {
				b.Columns[i].AddMissing()
			} else {
				b.Columns[i].AddText(fmt.Append(nil, float32(value)))
			}
		}
	}
	return b
}

// preprocess fits the features of the job to the table, and applies them.
func (p *problem) preprocess(t *testing.T) {
	cells, data := p.draw(), &p.given.Data
	spec := fitting.Spec{Label: data.Label, Exposure: data.Exposure, Features: data.Features, Rules: feature.Rules, Trees: true,
		Offset: data.Offset, Earlier: data.Earlier}
	if p.weighted {
		spec.Weight = &job.Column{Column: data.Weight.Column}
	}
	compiled, err := fitting.Compile(spec, testColumns, false)
	check(t, err)
	fit := compiled.NewFit()
	fit.Add(batchOf(cells, compiled.Want()), fitting.BatchOrigin{Line: func(i int) int64 { return int64(i) }})
	p.transform, err = fit.Finish()
	check(t, err)
	p.apply(t, cells)
}

func (p *problem) apply(t *testing.T, cells map[string][]float64) {
	applier, err := p.transform.Bind(testColumns)
	check(t, err)
	p.all = new(batch.CSR)
	applier.Apply(p.all, batchOf(cells, applier.Want()))
}

func (p *problem) manifest() *plan.Manifest {
	n := int64(p.all.Rows())
	m := &plan.Manifest{Rows: n, Columns: p.transform.Columns()}
	for first := int64(0); first < n; first += testShardRows {
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: first, Rows: min(testShardRows, n-first)})
	}
	if p.given.Model.RowLoss().Labels.AreClasses() {
		m.Labels = make([]plan.Label, 1+int(slices.Max(p.all.Labels)))
		for _, label := range p.all.Labels {
			m.Labels[int(label)].Value = label
			m.Labels[int(label)].Rows++
		}
	}
	return m
}

// newProblem calls the hooks in the order in which a cluster does. The edits change the job before that.
func newProblem(t *testing.T, x recipe, edits ...func(*job.Job)) *problem {
	p := &problem{recipe: x, given: x.job(t)}
	for _, edit := range edits {
		edit(p.given)
	}
	p.preprocess(t)
	train := p.manifest()
	j, _ := Hooks{}.Shape(p.given, train)
	trains := plan.New(j, train).Members(plan.SetTrain, 0, nil)
	sample := &scaling.Sample{Rows: p.selected(trains), Columns: train.Columns, Labels: train.LabelValues(),
		Power: j.Model.VariancePower(), Quantile: j.Model.Quantile}
	found := plan.SampleStatistics{Statistics: scaling.Measure(sample)}
	check(t, Hooks{}.Prepare(t.Context(), &choice.Sample{Sample: sample, Job: j, Train: train, Transform: p.transform}, &found))
	train.Statistics, train.Prepared = found.Statistics, found.Prepared
	j, p.decisions = Hooks{}.Shape(p.given, train)
	p.plan = plan.New(j, train)
	check(t, Hooks{}.Check(p.plan))
	return p
}

// reshape changes the setup in ways that only large data would, and plans the job anew.
func (p *problem) reshape(t *testing.T, edit func(*setup)) {
	train := p.plan.Train
	s := setupOf(train)
	edit(s)
	var err error
	train.Prepared, err = json.Marshal(s)
	check(t, err)
	j, _ := Hooks{}.Shape(p.given, train)
	p.plan = plan.New(j, train)
}

func (p *problem) newCluster(t *testing.T) *cluster { return newCluster(t, p.plan, p) }
