package feed

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
	"parley/internal/stream/outlier"
	"parley/internal/stream/streamjob"
)

// SchemaOf returns the outlier schema of a job, whose loss must already be chosen. t may be nil.
func SchemaOf(j *job.Job, head *plan.Manifest, t *feature.Transform) outlier.Schema {
	s := outlier.Schema{Labels: j.Model.RowLoss().Labels, Zeros: map[uint32]float32{}}
	if n := len(head.Labels); n > 0 {
		s.Positive = head.Labels[n-1].Value
	}
	if t != nil {
		t.Layout().Numbers(func(_ string, column uint32, zero float32) { s.Zeros[column] = zero })
	}
	return s
}

// newClipper returns the outlier clipper of a job. It never clips a column that has a range in data.quality.range.
func newClipper(j *job.Job, head *plan.Manifest, t *feature.Transform) *outlier.Clipper {
	d := &j.Data
	var trusted []outlier.Key
	trust := func(name string, keys ...outlier.Key) {
		if d.Quality != nil && d.Quality.Range[name] != nil {
			trusted = append(trusted, keys...)
		}
	}
	trust(cmp.Or(d.Label, &job.Label{Column: head.Label}).Column, outlier.Label)
	if d.Weight != nil {
		trust(d.Weight.Column, outlier.Weight, outlier.PositiveWeight)
	}
	if d.Exposure != nil {
		trust(d.Exposure.Column, outlier.Exposure)
	}
	if t != nil {
		t.Layout().Numbers(func(name string, column uint32, _ float32) { trust(name, outlier.Key(column)) })
	}
	schema := SchemaOf(j, head, t)
	limits := head.Limits
	if limits == nil {
		limits = outlier.Estimate(schema, head.Statistics, head.Sparse && d.Text == nil)
	}
	return outlier.NewClipper(schema, limits, head.Statistics, trusted)
}

// MeanBounds returns the bounds to which predicted means are clipped, given the outlier history. Only models with the
// log link have bounds.
func (f *Feed) MeanBounds(history outlier.History) linalg.MeanBounds {
	stats := f.format.head.Statistics
	if f.format.loss != objective.Counts || stats == nil {
		return linalg.MeanBounds{}
	}
	return linalg.NewMeanBounds(max(stats.LabelMean, 1e-30), f.format.clipper.LargestLabel(history))
}

// ReadClipped is Read for all shards that a worker has in a step, with their outliers clipped.
func (p *Part) ReadClipped(ctx context.Context, shards []plan.Shard, history outlier.History, found *Findings) ([]*batch.CSR, error) {
	all := make([]*batch.CSR, len(shards))
	starts := make([]int, len(shards))
	for i, shard := range shards {
		starts[i] = len(found.positions)
		rows, err := p.Read(ctx, shard, found)
		if err != nil {
			return nil, err
		}
		all[i] = rows
	}
	clipped, seen := p.format.clipper.Clip(all, history)
	found.History = seen
	if clipped == nil {
		return all, nil
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.loader == nil {
		return nil, errClosed
	}
	file, line, err := p.loader.Place(ctx, found.positions[starts[clipped[0].Shard]+clipped[0].Row])
	if err != nil {
		return nil, p.data.Explain(err)
	}
	outliers := streamjob.Outliers{Rows: int64(len(clipped)), Place: p.data.Place(file, line).Name}
	for _, row := range clipped {
		for _, key := range row.Keys {
			outliers.Columns = append(outliers.Columns, cmp.Or(keyNames[key], p.loader.FeatureName(uint32(key))))
		}
	}
	found.Outliers = found.Outliers.With(outliers)
	return all, nil
}

var keyNames = map[outlier.Key]string{
	outlier.Label: "the label", outlier.Exposure: "the exposure", outlier.Weight: "the weight", outlier.PositiveWeight: "the weight",
}

// fitWithoutOutliers is like fitRows. If the head has outliers, it fits again with stricter data.quality checks that
// exclude their rows, so that they do not distort the means, standard deviations and classes. The coordinator later
// replaces these checks by the job's own.
func (h *headFit) fitWithoutOutliers(j *job.Job, hooks kind.Hooks, o streamjob.Origin) (*plan.Manifest, error) {
	spec := h.source.Spec
	first, err := h.fitRows(j, o)
	if err != nil {
		return nil, err
	}
	given := spec.Quality
	strict := *given
	strict.Range = map[string][]float64{}
	if !first.Sparse {
		err = h.findRanges(strict.Range)
	}
	maps.Copy(strict.Range, given.Range)
	labels := j.Model.RowLoss().Labels
	open := j.AutoLoss != "" || j.Model.OpenLoss != nil
	if len(given.Labels) == 0 && (open || labels == objective.TwoClasses) {
		strict.Labels = usualLabels(first)
	}
	if err != nil || len(strict.Range) == len(given.Range) && len(strict.Labels) == len(given.Labels) {
		return first, err
	}
	h.source.Spec = spec
	h.source.Spec.Quality = &strict
	second, err := h.fitRows(j, o)
	shaped, _ := choice.Shape(hooks, j, first)
	labels = shaped.Model.RowLoss().Labels
	if err == nil && (!labels.AreClasses() || keepsClasses(first, second)) {
		return second, nil
	}
	h.source.Spec = spec
	return h.fitRows(j, o)
}

// keepsClasses reports whether each class has kept three quarters of its rows after outliers were excluded. If one has
// not, the extreme values are characteristic of that class, and must stay.
func keepsClasses(before, after *plan.Manifest) bool {
	rows := map[float32]int64{}
	for _, l := range after.Labels {
		rows[l.Value] = l.Rows
	}
	usual := usualLabels(before)
	return !slices.ContainsFunc(before.Labels, func(l plan.Label) bool {
		return 4*rows[l.Value] < 3*l.Rows && (usual == nil || slices.Contains(usual, float64(l.Value)))
	})
}

// findRanges adds the range of each numeric column that has outliers.
func (h *headFit) findRanges(ranges map[string][]float64) error {
	var pieces [datashard.SamplePieces]map[string][]float32
	err := h.loader.ReadSample(h.ctx, h.loader.Manifest().Rows, false, func(piece int, b *datashard.Batch, good []int) {
		pieces[piece] = map[string][]float32{}
		for _, in := range b.Inputs {
			var values []float32
			for _, row := range good {
				if in.Type == "number" && in.States[row] == feature.KnownValue {
					values = append(values, float32(in.Numbers[row]))
				}
			}
			pieces[piece][in.Name] = values
		}
	})
	for name := range pieces[0] {
		var values []float32
		for _, piece := range pieces {
			values = append(values, piece[name]...)
		}
		least, most := outlier.Range(values)
		if values != nil && (slices.Min(values) < least || slices.Max(values) > most) {
			ranges[name] = []float64{float64(least), float64(most)}
		}
	}
	return err
}

// usualLabels returns the manifest's distinct labels that are not outliers. It returns nil if none is an outlier, if
// fewer than two would remain, or if the labels were recoded.
func usualLabels(m *plan.Manifest) (usual []float64) {
	var values []float32
	for _, l := range m.Labels {
		values = append(values, slices.Repeat([]float32{l.Value}, int(l.Rows))...)
	}
	least, most := outlier.Range(values)
	for _, l := range m.Labels {
		if least <= l.Value && l.Value <= most {
			usual = append(usual, float64(l.Value))
		}
	}
	if len(usual) < 2 || len(usual) == len(m.Labels) || m.LabelNames() != nil || m.LabelOffset != 0 {
		return nil
	}
	return usual
}
