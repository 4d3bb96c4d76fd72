package fitting

import (
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/internal/text"
)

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

// Fit holds the feature statistics of some rows. Fits of disjoint rows merge to the same Fit in any order and grouping.
//
// A Fit reads the batches and counts their rows. It leaves the other statistics to its parts, and answers the questions
// that need several of them, such as the type of a column. It must not be copied, since the parts point to its binding.
type Fit struct {
	plan    *Plan
	binding feature.Binding // where the columns of the plan are in a batch
	in      profile.Counter // parses the current batch, and counts its values

	rows       int64            // all that were added, including bad ones
	bad        map[string]int64 // the bad rows, by error code
	weightless int64            // the good rows of weight 0

	labels   LabelFit      // the counts of classes and numeric labels
	columns  columnFit     // what the cells of each column look like
	features featureFit    // what the features are fitted to
	module   moduleStats   // the zero value unless the model is the user's own
	terms    *text.Counter // nil without data.text, and in held
	events   *eventStats   // nil unless the rows are events

	nonzeros      int64             // of sparse rows
	largestColumn int64             // the largest column of sparse rows, or -1
	largestValue  largestValueStats // of sparse rows

	types   *openTypes              // caches open; nil after the statistics have changed
	settled map[string]cell.Reading // the column types that Settle has fixed, or nil

	held *Fit // of the rows that are not trained on; nil unless Spec.HoldsOut
	all  *Fit // caches AllRows; nil after the statistics have changed

	some      rowSelection  // scratch for AddSplit
	detaching *detachMemory // nil until DetachCategories is called
}

// Labels returns the statistics of the labels. They are those of the training rows, unless f is the result of AllRows
// or UseAllLabels was called.
func (f *Fit) Labels() *LabelFit { return &f.labels }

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
	f := &Fit{plan: p, binding: p.config.Bind(p.names), bad: map[string]int64{}, largestColumn: -1}
	f.in.Tolerant = p.spec.Tolerant
	f.labels = newLabelFit(p, &f.binding)
	f.columns = newColumnFit(p, &f.binding)
	f.features = newFeatureFit(p, &f.binding)
	if p.config.HasEvents() {
		f.events = new(eventStats)
	}
	f.module.begin(f)
	return f
}

// add counts all rows of a batch.
func (f *Fit) add(b *table.Batch, first BatchOrigin) {
	in := &f.in
	f.all, f.types = nil, nil
	f.labels.merged = nil
	in.Start(b, &f.binding)
	f.findCounts(in, first)
	f.addWeightless(in, first)
	f.columns.Add(in, first.position)
	f.columns.countMissing(in)
	f.labels.read(in)
	if f.module.encoder != nil {
		f.module.add(in)
	} else {
		f.binding.Check(&in.Parser)
	}
	f.features.checkAuto(in)
	for c := range in.Unreadable {
		f.columns.stats[c.Column].unreadable++
		f.columns.stats[c.Column].markers.add(in.Cell(c.Column, c.Row))
		// Without this, an inferred number would lack its missing indicator.
		auto := f.plan.auto.Of(f.plan.names[c.Column])
		if auto >= 0 && !in.Bad[c.Row] && f.binding.Rules.Has(compat.Markers) {
			f.features.auto[auto].moments.Missing += in.Counts.Of(c.Row)
		}
	}
	if f.binding.LabelAt >= 0 {
		f.labels.count(in, first)
	}
	f.features.add(in, &f.labels)
	f.columns.countNumbers(in)
	f.columns.countTimes(in)
	f.addDocuments(in)
	if f.events != nil {
		f.events.users.add(&in.Users, in.Bad)
		f.events.items.add(&in.Items, in.Bad)
	}
	f.rows += int64(b.Rows)
	for _, row := range b.Bad {
		f.bad[row.Code]++
	}
}

// AddSparse counts sparse rows, and marks those as bad whose label data.quality.labels does not allow.
func (f *Fit) AddSparse(rows *batch.CSR, bad *table.BadRows, first BatchOrigin) {
	f.all, f.types = nil, nil
	for row := range rows.Rows() {
		side := f.fitAt(first.position(row))
		side.rows++
		if bad.Has(row) {
			continue
		}
		if reason := f.binding.NotAllowed(rows.Labels[row] + 0); reason != "" {
			bad.Mark(row, feature.BadLabelCode, reason)
			continue
		}
		side.addSparseRow(rows, row, first)
	}
	for _, b := range *bad {
		f.fitAt(first.position(b.Row)).bad[b.Code]++
	}
}

func (f *Fit) addSparseRow(rows *batch.CSR, row int, first BatchOrigin) {
	f.labels.rounded.number(rows.Labels[row]+0, 1, first, row)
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

// addWeightless counts the labels of the rows of weight 0, and hides the rows from all that follows.
func (f *Fit) addWeightless(in *profile.Counter, first BatchOrigin) {
	in.FindWeightless()
	for _, row := range in.Weightless {
		if f.binding.LabelAt >= 0 {
			f.labels.readRow(in, row)
			f.labels.countRow(in, first, row)
		}
		if !in.Bad[row] {
			f.weightless++
		}
		if !in.Bad[row] && f.binding.WeightMap == nil {
			f.columns.stats[f.binding.WeightAt].add([]stats.ValueCount{{Rows: 1}})
		}
		in.Bad[row] = true
	}
}
