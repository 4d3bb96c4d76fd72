package feature

import (
	"math"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// maxCategories bounds the distinct values of a categorical feature that the job lists.
const maxCategories = 1 << 24

// BatchOrigin says where row 0 of a batch is in the dataset.
type BatchOrigin struct {
	Row  int64             // position in the dataset
	File int               // index into the dataset's files
	Line func(i int) int64 // number of row i's line, from 1; nil: unknown, 0

	rows []int // if the batch is a selection, the number that each row has in the whole batch
}

// position returns the position of a row in the dataset.
func (p BatchOrigin) position(row int) int64 {
	if p.rows != nil {
		return p.Row + int64(p.rows[row])
	}
	return p.Row + int64(row)
}

func (p BatchOrigin) of(row int) rowLocation {
	s := rowLocation{row: p.position(row), file: p.File}
	if p.Line != nil {
		s.line = p.Line(int(s.row - p.Row))
	}
	return s
}

// rowLocation is the position of a row in the dataset, with its file and line.
type rowLocation struct {
	row  int64
	file int
	line int64
}

// Fit holds the feature statistics of some rows. Fits of disjoint rows merge to the same Fit in any
// order and grouping.
type Fit struct {
	plan          *Plan
	binding       columnBinding
	in            batchParser
	rows          int64
	bad           map[string]int64
	labels        labelStats
	exact         exactLabelStats
	cases         *caseSample // nil without Spec.CaseVariants
	codeName      []byte      // scratch for appendCode
	values        []float32   // labels of a batch, if they are numeric
	numeric       []bool
	features      []featureStats
	auto          []inferredColumnStats
	columns       []columnStats // by column of a batch, like the next two
	profileModes  []profileMode
	profiles      []coltype.Profile
	unique        uniquenessCheck
	terms         *text.Counter
	events        *eventStats // nil for other rows
	nonzeros      int64
	largestColumn int64 // the largest column of sparse rows, or -1
	largestValue  largestValueStats

	weightless int64                   // good rows of weight 0
	settled    map[string]cell.Reading // see Settle

	held    *Fit          // of the rows that are not trained on; nil unless Spec.HoldsOut
	all     *Fit          // caches AllRows
	classes *labelClasses // caches labelClasses, in the result of AllRows
	some    rowSelection  // scratch for AddSplit

	module moduleStats

	detaching *detachMemory // nil until DetachCategories is called
}

// featureStats holds the statistics of one feature: moments, quantiles or category counts.
type featureStats struct {
	moments    stats.ExactMoments
	quantiles  stats.QuantileSketch
	dictionary categoryCounts
	coarse     bool // the numbers in the keys of a cross with bins are rounded
}

// columnStats holds what a Summary reports about a column.
type columnStats struct {
	missing, numbers int64
	unreadable       int64
	markers          markerCounts // of the unreadable cells
	least, most      float64
	total            stats.ExactSum
	times            timeRangeStats
}

func (c *columnStats) add(values []stats.ValueCount) {
	for _, v := range values {
		c.numbers += v.Rows
		if v.Value <= c.least || v.Value >= c.most { // which is faster than min and max
			c.least, c.most = min(c.least, v.Value), max(c.most, v.Value)
		}
	}
	c.total.AddAll(values)
}

// NewFit returns a Fit that has seen no rows.
func (p *Plan) NewFit() *Fit {
	f := p.newFit()
	if p.terms != nil {
		f.terms, _ = text.NewCounter(*p.terms) // Compile has checked the options
	}
	if p.spec.HoldsOut() {
		f.held = p.newFit()
	}
	return f
}

// newFit returns a Fit that counts no terms and holds out no rows.
func (p *Plan) newFit() *Fit {
	f := &Fit{
		plan: p, binding: p.config.bind(p.names), bad: map[string]int64{}, labels: newLabelStats(), exact: newExactLabelStats(), largestColumn: -1,
		features: make([]featureStats, len(p.config.Features)), auto: make([]inferredColumnStats, len(p.config.Auto)),
		columns: make([]columnStats, len(p.names)), profiles: make([]coltype.Profile, len(p.names)),
	}
	f.profileModes, f.in.tolerant = f.binding.profileModes(), p.spec.Tolerant
	f.cases = newCaseSample(p.spec.CaseVariants, &f.binding)
	for i := range f.features {
		f.features[i].dictionary = newCategoryCounts(maxCategories)
		f.features[i].quantiles.Relative = p.config.Rules.Has(compat.LargeOffsets)
		if p.countsHashed(i) {
			f.features[i].dictionary.limit = maxHashedCategories
		}
	}
	for i := range f.auto {
		f.auto[i].values, f.auto[i].reading = newAutoDictionary(p.config.Rules), p.config.Read[p.config.Auto[i]]
		f.auto[i].times.weeks = p.spec.Trees && p.config.Rules.Has(compat.Weeks)
		if p.config.Rules.Has(compat.DayOfMonth) && f.auto[i].reading.IsTime() {
			f.auto[i].times.labels = coltype.DailyLabels{}
		}
		if p.config.Rules.Has(compat.MixedColumns) && p.config.HashBits == 0 && f.auto[i].reading == cell.Undecided {
			f.auto[i].numbers = new(newAutoDictionary(p.config.Rules))
		}
	}
	for i := range f.columns {
		f.columns[i].least, f.columns[i].most = math.Inf(1), math.Inf(-1)
		f.profiles[i].Rules, f.profiles[i].Commas, f.profiles[i].Locale = p.config.Rules, p.spec.Commas, p.spec.Locale
	}
	if p.config.hasEvents() {
		f.events = new(eventStats)
	}
	f.module.begin(f)
	return f
}

// add counts all rows of a batch.
func (f *Fit) add(b *table.Batch, first BatchOrigin) {
	in := &f.in
	f.all, f.classes = nil, nil
	in.begin(b, &f.binding)
	f.findCounts(in, first)
	f.addWeightless(in, first)
	f.profile(in)
	f.countMissing(in)
	f.addLabels(in)
	if f.module.encoder != nil {
		f.module.add(in)
	} else {
		f.binding.check(in)
	}
	f.checkAuto(in)
	for c := range in.unreadable {
		f.columns[c.column].unreadable++
		f.columns[c.column].markers.add(in.cell(c.column, c.row))
		// Without this, an inferred number would lack its missing indicator.
		auto := f.plan.auto.Of(f.plan.names[c.column])
		if auto >= 0 && !in.bad[c.row] && f.binding.Rules.Has(compat.Markers) {
			f.auto[auto].moments.Missing += in.counts.of(c.row)
		}
	}
	if f.binding.label >= 0 {
		f.countLabels(in, first)
	}
	for i := range f.features {
		f.addFeature(in, i)
	}
	for i := range f.auto {
		f.auto[i].add(in, f.binding.auto[i], f.binding.HashBits == 0, !f.plan.spec.Trees)
		f.addDailyLabels(in, i)
	}
	f.countNumbers(in)
	f.countTimes(in)
	f.addDocuments(in)
	if f.events != nil {
		f.events.users.add(&in.users, in.bad)
		f.events.items.add(&in.items, in.bad)
	}
	f.rows += int64(b.Rows)
	for _, row := range b.Bad {
		f.bad[row.Code]++
	}
}

// countMissing counts the missing cells, and collects the values for data.quality.unique.
func (f *Fit) countMissing(in *batchParser) {
	for i := range f.columns {
		unique := f.plan.names[i] == f.plan.unique
		if !unique && (in.allGood() || in.column(i).Missing == nil) {
			f.columns[i].missing += in.countMissing(i)
			continue
		}
		c := in.column(i)
		for row, bad := range in.bad {
			switch {
			case bad:
			case c.IsMissing(row):
				f.columns[i].missing++
			case unique:
				f.unique.add(in.cell(i, row))
			}
		}
	}
}

// countNumbers updates the statistics of the columns that were parsed as numbers.
func (f *Fit) countNumbers(in *batchParser) {
	for i := range f.columns {
		if !in.isNumeric(i) {
			continue
		}
		if c, d := &f.columns[i], in.dense(i); d != nil {
			c.numbers, c.least, c.most = c.numbers+int64(len(d.Values)), min(c.least, d.Least), max(c.most, d.Most)
			c.total.AddDense(d)
		} else {
			c.add(in.count(i).values)
		}
	}
}

func (f *Fit) addFeature(in *batchParser, i int) {
	fit, spec := &f.features[i], &f.binding.Features[i]
	if spec.Kind == category {
		if f.binding.HashBits == 0 || f.plan.countsHashed(i) {
			f.addCategories(in, i)
		}
		return
	}
	squares := spec.Standardize || f.binding.HashBits > 0 && f.plan.crossed[spec.Column]
	if d := f.binding.dense[i]; d != nil && in.allGood() {
		fit.moments.AddDense(d, squares)
		return
	}
	values, missing := in.countSinglePrepared(f.binding.prepared[i])
	fit.moments.Missing += missing
	if spec.Kind != binned {
		fit.moments.AddAll(values, squares)
		return
	}
	for _, v := range values {
		fit.moments.Present += v.Rows
		fit.moments.Extremes.Add(v.Value, v.Rows)
		fit.quantiles.Add(v.Value, v.Rows)
	}
}

// addCategories counts the categories of a categorical or crossed feature.
func (f *Fit) addCategories(in *batchParser, i int) {
	d, parts := &f.features[i].dictionary, f.binding.Features[i].Parts
	if f.binding.Features[i].isClock() {
		f.addClock(in, i)
		return
	}
	// partValue may change the spelling of such a feature's categories, so its cells cannot be counted as they are.
	respelled := f.binding.Rules.Has(compat.BooleanDigits) && (f.binding.Features[i].Slope != "" || f.binding.HashBits > 0)
	if len(parts) == 1 && parts[0].Time == "" && parts[0].Bins == nil && !respelled {
		d.addColumn(in, f.binding.parts[i][0], allCells)
		return
	}
	var key []byte
	for row, bad := range in.bad {
		if !bad {
			key = f.binding.rawKey(key[:0], in, i, row, f.features[i].coarse)
			d.add(key, in.counts.of(row))
		}
	}
	if !f.features[i].coarse && f.binding.withBins(i) && len(d.byID) > maxFine {
		f.features[i].coarsen(parts)
	}
}

// addClock is addCategories for a datetime part other than the year.
func (f *Fit) addClock(in *batchParser, i int) {
	d, t := &f.features[i].dictionary, in.time(f.binding.parts[i][0])
	part := f.binding.timeParts[i][0]
	var counts [maxClock]int64
	without := int64(0)
	for row, state := range t.states {
		switch {
		case in.bad[row]:
		case state != present:
			without += in.counts.of(row)
		default:
			counts[t.values[row].Part(part)] += in.counts.of(row)
		}
	}
	d.addTimePart(&counts, without)
}

// AddSparse counts sparse rows, and marks those as bad whose label data.quality.labels does not allow.
func (f *Fit) AddSparse(rows *batch.CSR, bad *table.BadRows, first BatchOrigin) {
	f.all = nil
	for row := range rows.Rows() {
		side := f.fitAt(first.position(row))
		side.rows++
		if bad.Has(row) {
			continue
		}
		if reason := f.binding.notAllowed(rows.Labels[row] + 0); reason != "" {
			bad.Mark(row, badLabel, reason)
			continue
		}
		side.addSparseRow(rows, row, first)
	}
	for _, b := range *bad {
		f.fitAt(first.position(b.Row)).bad[b.Code]++
	}
}

func (f *Fit) addSparseRow(rows *batch.CSR, row int, first BatchOrigin) {
	f.labels.number(rows.Labels[row]+0, 1, first, row)
	columns := rows.Columns[rows.Offsets[row]:rows.Offsets[row+1]]
	values := rows.Values[rows.Offsets[row]:rows.Offsets[row+1]]
	f.nonzeros += int64(len(columns))
	if len(columns) > 0 {
		f.largestColumn = max(f.largestColumn, int64(columns[len(columns)-1]))
		f.largestValue.add(columns, values, first, row)
	}
	if f.terms != nil {
		f.terms.AddCounts(columns, values)
	}
}
