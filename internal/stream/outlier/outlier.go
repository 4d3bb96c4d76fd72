// Package outlier bounds the influence of a single row of a stream (docs/guides/streams.md#outliers).
//
// [Fit] finds a [Limit] for the label, the weight, the exposure and each feature column from the stream's head, its
// first rows. A [Clipper] applies the limits to the rows that one worker has in a step. Where these rows and the
// [History] show that large values have become common, it widens the limit first. The coordinator keeps the History in
// its checkpoints, so the result does not depend on the cluster.
//
// A Clipper is immutable, so goroutines may share it.
package outlier

import (
	"math"
	"slices"

	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// Key identifies what a limit applies to: the index of a model column, or a negative constant such as Label.
type Key int64

// The keys that are not columns. Rest stands for all columns without a limit of their own, each in units of its scale.
// The positive class has its own limit of weights, because a rare class often has large ones.
const (
	Rest Key = -1 - iota
	Label
	Exposure
	Weight
	PositiveWeight
)

// maxDistance is beyond all usable values, and keeps limits finite.
const maxDistance = 1e30

// clippedWeight multiplies the weight of a clipped row of a classifier.
const clippedWeight = 0.125

// Limit says that a value farther than Most from Center is an outlier. It is clipped to the distance Usual.
type Limit struct {
	Key                 Key
	Center, Usual, Most float32
	// Tight keeps Most close to the largest values seen. It is set for continuous features, where an extreme value has
	// high leverage. Dropping a row for its feature value does not bias the model, whereas dropping it for its label
	// does.
	Tight bool `json:",omitempty"`
}

// Schema describes the labels and numeric columns of a job's rows.
type Schema struct {
	Labels   objective.LabelType
	Positive float32 // the label of the positive class in binary classification
	// Zeros maps the model column of each numeric feature of a table to the value that a raw 0 has after preprocessing.
	Zeros map[uint32]float32
}

func (s *Schema) regression() bool {
	return s.Labels == objective.Numbers || s.Labels == objective.Counts
}

// cell points to one value of a row that may be clipped: its weight, label or exposure, or a feature.
type cell struct {
	key   Key
	value *float32
}

// cells appends the cells of row i to dst. A row of weight 0 has none.
func (s *Schema) cells(dst []cell, rows *batch.CSR, i int) []cell {
	switch {
	case rows.Weights == nil:
	case rows.Weights[i] == 0:
		return dst
	case s.Labels == objective.TwoClasses && rows.Labels[i] == s.Positive:
		dst = append(dst, cell{PositiveWeight, &rows.Weights[i]})
	default:
		dst = append(dst, cell{Weight, &rows.Weights[i]})
	}
	if s.regression() {
		dst = append(dst, cell{Label, &rows.Labels[i]})
	}
	if rows.Exposure != nil {
		dst = append(dst, cell{Exposure, &rows.Exposure[i]})
	}
	for at := rows.Offsets[i]; at < rows.Offsets[i+1]; at++ {
		dst = append(dst, cell{Key(rows.Columns[at]), &rows.Values[at]})
	}
	return dst
}

// Clipper clips the outliers of rows.
type Clipper struct {
	schema  Schema
	limits  []Limit // the first one is that of Rest
	trusted []Key
	units   map[Key]unit
	rest    unit // for keys that are not in units
	// listed is a filter in front of units, indexed by the low 16 bits of a key. It saves a map lookup for most one-hot
	// and term columns, which are not in units.
	listed [1 << 16]bool
}

// unit says how the distance of a value is measured, and which limit applies to it.
type unit struct {
	limit         int32
	center, scale float32
}

// NewClipper returns a Clipper with the limits of Fit or Estimate. stats may be nil. Trusted keys are never clipped.
func NewClipper(s Schema, limits []Limit, stats *scaling.Statistics, trusted []Key) *Clipper {
	c := &Clipper{schema: s, limits: limits, trusted: trusted, units: map[Key]unit{}, rest: unit{scale: 1}}
	if stats != nil {
		c.rest.scale = float32(stats.Rest)
		for _, column := range stats.Columns {
			c.units[Key(column.Column)] = unit{0, float32(column.Center), float32(column.Scale)}
		}
	}
	for i, l := range limits {
		c.units[l.Key] = unit{int32(i), l.Center, 1}
	}
	for key := range c.units {
		c.listed[uint16(key)] = true
	}
	return c
}

func (c *Clipper) unitOf(key Key) unit {
	if !c.listed[uint16(key)] {
		return c.rest
	}
	if u, ok := c.units[key]; ok {
		return u
	}
	return c.rest
}

func (u unit) distance(x float32) float32 { return abs(x-u.center) / u.scale }

func abs(x float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ (1 << 31)) }

// Row is a row that was clipped.
type Row struct {
	Shard, Row int
	Keys       []Key
}

// Clip clips the outliers of some shards in place. It returns the rows that it clipped, and the histograms that the
// caller should add to the history.
func (c *Clipper) Clip(shards []*batch.CSR, history History) (clipped []Row, seen History) {
	counts, suspects := c.scan(shards)
	limits := slices.Clone(c.limits)
	seen = History{}
	for i, l := range limits {
		before, tracked := history[l.Key]
		if tracked || counts[i].largest(math.MaxFloat32, 0) > l.Most {
			seen[l.Key] = counts[i]
			limits[i] = counts[i].plus(before, 1).widen(l)
		}
	}
	for _, r := range suspects {
		r.Keys = c.clipRow(shards[r.Shard], r.Row, limits)
		if r.Keys != nil {
			clipped = append(clipped, r)
		}
	}
	return clipped, seen
}

// scan returns a histogram of distances for each limit, and the rows that exceed a limit. The histogram of Rest, which
// many columns share, counts only the largest distance of each row.
func (c *Clipper) scan(shards []*batch.CSR) (counts []Histogram, suspects []Row) {
	counts = make([]Histogram, len(c.limits))
	var cells []cell
	for shard, rows := range shards {
		for i := range counts {
			counts[i].Rows += float32(rows.Rows())
		}
		for i := range rows.Rows() {
			var rest float32
			exceeds := false
			cells = c.schema.cells(cells[:0], rows, i)
			for _, x := range cells {
				u := c.unitOf(x.key)
				distance := u.distance(*x.value)
				exceeds = exceeds || distance > c.limits[u.limit].Most
				if u.limit > 0 {
					counts[u.limit].add(distance)
				} else if distance > rest {
					rest = distance
				}
			}
			counts[0].add(rest)
			if exceeds {
				suspects = append(suspects, Row{Shard: shard, Row: i})
			}
		}
	}
	return counts, suspects
}

// clipRow clips the values of row i that exceed their limits, and returns their keys. Even a clipped value can cause a
// large residual, so the row's weight is reduced too: by clippedWeight in classification, and to 0 in regression, where
// the residual is unbounded.
func (c *Clipper) clipRow(rows *batch.CSR, i int, limits []Limit) (keys []Key) {
	for _, x := range c.schema.cells(nil, rows, i) {
		u := c.unitOf(x.key)
		distance := u.distance(*x.value)
		if l := limits[u.limit]; distance > l.Most && !slices.Contains(c.trusted, x.key) {
			*x.value = u.center + float32(math.Copysign(float64(l.Usual*u.scale), float64(*x.value-u.center)))
			keys = append(keys, x.key)
		}
	}
	if keys == nil || c.schema.Labels == objective.Ignored {
		return keys
	}
	if rows.Weights == nil {
		rows.Weights = slices.Repeat([]float32{1}, rows.Rows())
	}
	rows.Weights[i] *= clippedWeight
	if c.schema.regression() {
		rows.Weights[i] = 0
	}
	return keys
}

// LargestLabel returns the largest regression label that is not an outlier, with the limit widened by the history.
func (c *Clipper) LargestLabel(history History) float64 {
	l := history[Label].widen(c.limits[c.units[Label].limit])
	return float64(l.Center + l.Most)
}
