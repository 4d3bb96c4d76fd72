package evaluate

import (
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// Tally has the sufficient statistics of the metrics of some rows.
type Tally struct {
	Summary metric.Summary
	Ranking Ranking
	// Prediction and Label are weighted sums, without the label offset. Correct is the weight of the rows
	// whose class is predicted.
	Prediction, Label, Correct float64
	// Weighted is set if some sample weight is not 1. Expected is set if the model predicts the expected value of the
	// class labels instead of a class.
	Weighted, Expected bool
	// Repeats is the sum of metric.Outcome.Repeats: the number of further rows that counted rows stand for.
	Repeats int64
	// Miscalibration is the weighted sum of the probabilities less the labels, by calibration bin.
	Miscalibration [metric.Bins]float64
}

// rows returns the number of rows in the data, in which a counted row is one row whatever its count.
func (t *Tally) rows() int64 { return t.Summary.Rows - t.Repeats }

// row is an outcome with what all tallies derive from it.
type row struct {
	*metric.Outcome
	level        Level
	negativeRate float64 // as in metric.Summary
}

func newRow(o *metric.Outcome) row {
	l := Level{Rows: 1 + o.Repeats, Weight: o.Weight, Label: float64(o.Weight * o.Label), Prediction: float64(o.Weight * o.Prediction)}
	switch {
	case isBinary(o.Kind):
		score := o.Margin
		if o.Kind == metric.Classification {
			score = o.Probability()
		}
		l.Key, l.Positives = keyOf(o.Margin), l.Rows*int64(o.Actual)
		l.Label, l.Prediction = float64(o.Weight*float64(o.Actual)), float64(o.Weight*score)
	case o.Kind == metric.Counts || o.Kind == metric.Amounts: // ranked by rate
		l.Key, l.Weight = keyOf(o.Prediction/o.Exposure), float64(o.Weight*o.Exposure)
	default:
		l.Key = keyOf(o.Prediction)
	}
	return row{Outcome: o, level: l}
}

func isBinary(k metric.Kind) bool {
	return k == metric.Classification || k == metric.MarginClassification
}

// add adds a row, but not to the ranking.
func (t *Tally) add(r *row) {
	t.Summary.Add(r.Outcome)
	t.Summary.NegativeRate = max(t.Summary.NegativeRate, r.negativeRate)
	t.Weighted, t.Expected = t.Weighted || r.Weight != 1, r.Expected
	t.Repeats += r.Repeats
	if r.Kind == metric.Classification && !r.Unseen && r.Weight > 0 {
		t.Miscalibration[metric.BinOf(r.level.Prediction/r.Weight)] += r.level.Prediction - r.level.Label
	}
	if r.Actual == r.Predicted {
		t.Correct += r.Weight
	}
	switch {
	case r.Expected:
		t.Prediction, t.Label = t.Prediction+float64(r.Weight*r.Prediction), t.Label+float64(r.Weight*r.Label)
	case r.Unseen:
		t.Prediction += r.level.Prediction
	default:
		t.Prediction, t.Label = t.Prediction+r.level.Prediction, t.Label+r.level.Label
	}
}

// merge adds the rows of o. The ranking is not sorted afterwards.
func (t *Tally) merge(o *Tally) error {
	if err := t.Summary.Merge(&o.Summary); err != nil {
		return err
	}
	t.Summary.NegativeRate = max(t.Summary.NegativeRate, o.Summary.NegativeRate)
	t.Ranking = append(t.Ranking, o.Ranking...)
	t.Repeats += o.Repeats
	linalg.AddScaled(t.Miscalibration[:], o.Miscalibration[:], 1)
	t.Prediction, t.Label, t.Correct = t.Prediction+o.Prediction, t.Label+o.Label, t.Correct+o.Correct
	t.Weighted, t.Expected = t.Weighted || o.Weighted, t.Expected || o.Expected
	return nil
}

// metrics returns the metrics of docs/guides/evaluation.md that are defined on the rows. The ranking must be sorted.
func (t *Tally) metrics(labelOffset float64) map[string]float64 {
	s := &t.Summary
	m := s.Metrics()
	put := func(name string, x float64) {
		if linalg.FiniteScalar(x) {
			m[name] = x
		}
	}
	binary, number := isBinary(s.Kind), t.Expected || s.Kind.IsNumeric()
	if number || s.Kind == metric.Classification {
		put("mean_prediction", t.Prediction/s.Weight+labelOffset)
	}
	if number || binary {
		put("mean_label", t.Label/s.Weight+labelOffset)
	}
	if t.Weighted && (binary || s.Kind == metric.Multiclass) {
		put("weighted_accuracy", t.Correct/s.Weight)
	}
	if t.Weighted && s.Kind == metric.Classification {
		put("weighted_ece", t.calibrationError()/s.Weight)
	}
	if !binary {
		return m
	}
	if auc, precision, ok := t.Ranking.areas(false); ok {
		m["auc"], m["pr_auc"] = auc, precision
	}
	if !t.Weighted {
		return m
	}
	if auc, precision, ok := t.Ranking.areas(true); ok {
		put("weighted_auc", auc)
		put("weighted_pr_auc", precision)
	}
	return m
}

func (t *Tally) calibrationError() (sum float64) {
	for _, d := range t.Miscalibration {
		sum += max(d, -d)
	}
	return sum
}

// errorBounds returns by how much auc and pr_auc can be off if keys have dropped bits, and else nil.
func (t *Tally) errorBounds(dropped int) map[string]float64 {
	if _, _, ok := t.Ranking.areas(false); !ok || dropped == 0 {
		return nil
	}
	auc, precision := t.Ranking.bounds()
	return map[string]float64{"auc": auc, "pr_auc": precision}
}

// These limit the total number of levels in the rankings of a Partition. Models other than binary classifiers get the
// lower limit, since their rankings are only used for tables and charts.
const (
	maxLevels       = 1 << 20
	maxNumberLevels = 1 << 14
)

// Partition has a tally for each group of rows. If its rankings would have too many levels together, they all
// drop as many low bits of their keys as it takes.
type Partition struct {
	Groups  map[string]*Tally
	Levels  int // the total length of all rankings, sorted or not
	Dropped int // the number of low bits that are cleared in all keys
}

// add adds a row to a group. Predicted numbers are ranked only if rankNumbers is set.
func (p *Partition) add(group []byte, r *row, rankNumbers bool) {
	t := p.Groups[string(group)]
	if t == nil {
		t = p.create(string(group))
	}
	t.add(r)
	if isBinary(r.Kind) && !r.Unseen || rankNumbers && (r.Kind.IsNumeric() || r.Kind == metric.Multiclass && r.Expected) {
		t.Ranking, p.Levels = append(t.Ranking, r.level), p.Levels+1
	}
}

func (p *Partition) create(group string) *Tally {
	if p.Groups == nil {
		p.Groups = map[string]*Tally{}
	}
	p.Groups[group] = new(Tally)
	return p.Groups[group]
}

// merge adds the rows of o, and keeps the rankings within twice a limit of levels.
func (p *Partition) merge(o *Partition, levels int, s *sorter) error {
	for group, from := range o.Groups {
		t := p.Groups[group]
		if t == nil {
			t = p.create(group)
		}
		if err := t.merge(from); err != nil {
			return err
		}
		p.Levels += len(from.Ranking)
	}
	if p.Dropped = max(p.Dropped, o.Dropped); p.Levels > 2*p.limit(levels) {
		p.compact(levels, s)
	}
	return nil
}

// limit returns the most levels that the partition keeps: levels for a binary classifier, and maxNumberLevels for other
// models.
func (p *Partition) limit(levels int) int {
	for _, t := range p.Groups {
		if !isBinary(t.Summary.Kind) {
			return maxNumberLevels
		}
		break // all have one kind
	}
	return levels
}

// compact sorts the rankings, and brings them within a limit.
func (p *Partition) compact(levels int, s *sorter) {
	p.each(func(r Ranking) Ranking { return s.sorted(r, p.Dropped) })
	for p.Levels > p.limit(levels) {
		p.Dropped++
		p.each(func(r Ranking) Ranking { return r.coarsened(p.Dropped) })
	}
}

// each replaces the rankings.
func (p *Partition) each(change func(Ranking) Ranking) {
	p.Levels = 0
	for _, t := range p.Groups {
		if len(t.Ranking) > 0 {
			t.Ranking = change(t.Ranking)
			p.Levels += len(t.Ranking)
		}
	}
}
