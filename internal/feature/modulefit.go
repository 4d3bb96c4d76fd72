package feature

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// moduleStats is the part of a Fit for a user's model. It is the zero value for other models. Methods that take
// a Fit expect the one that it is a part of.
type moduleStats struct {
	encoder *wordEncoder
	inputAt []*inputColumn   // by column of a batch; nil for those that no input reads
	inputs  []inputStats     // by input
	ids     []categoryCounts // by dictionary
	counter idCounter
}

// begin prepares a new Fit for the inputs of its plan, if it has any.
func (m *moduleStats) begin(f *Fit) {
	if m.encoder = newWordEncoder(&f.binding); m.encoder == nil {
		return
	}
	m.inputs = make([]inputStats, len(f.binding.Inputs))
	m.inputAt = make([]*inputColumn, len(f.plan.names))
	for i := range m.encoder.columns {
		c := &m.encoder.columns[i]
		m.inputAt[c.column] = c
		if c.Type != usermodel.ID && !c.List { // the profile finds notations, and codes for missing values
			f.profileModes[c.column] = profileNumbers
		}
	}
	for range f.plan.tables {
		m.ids = append(m.ids, newCategoryCounts(maxIDs))
	}
}

// add describes the cells of a batch, marks its unusable rows, and counts the ids of the others.
func (m *moduleStats) add(in *batchParser) {
	m.describe(in)
	in.binding.check(in)
	m.encoder.read(in)
	for i := range m.encoder.columns {
		if c := &m.encoder.columns[i]; c.Type == usermodel.ID {
			m.counter.add(&m.ids[c.Dictionary], &c.ids, in)
		}
	}
}

func (m *moduleStats) code(c *stats.Codec) {
	for i := range m.inputs {
		m.inputs[i].code(c)
	}
	for i := range m.ids {
		m.ids[i].code(c)
	}
}

// idSource names the partitioned counts of a dictionary.
func idSource(tables []string) partitionSource {
	return partitionSource{name: tables[0], listed: true, ids: true}
}

// finish is Fit.Finish for a user's model.
func (m *moduleStats) finish(f *Fit) (*Transform, error) {
	if err := CheckInputs(f); err != nil {
		return nil, err
	}
	t := &Transform{config: f.plan.config, fitted: make([]fittedFeature, len(f.features))}
	readings, _ := f.ReadingsOfAllRows()
	t.config.Inputs = slices.Clone(t.config.Inputs)
	for i := range t.config.Inputs {
		in := &t.config.Inputs[i]
		if in.Type != "" {
			continue
		}
		in.Type = usermodel.Integer
		if slices.ContainsFunc(in.columns(), func(name string) bool { return readings[name] != cell.AsInteger }) {
			in.Type = usermodel.Float
		}
	}
	for i := range t.fitted {
		b, moments := &t.fitted[i], &f.features[i].moments
		if moments.Present == 0 {
			return nil, param.Errorf(param.Invalid, "%s: column %s has no numbers in the training rows: remove the feature",
				f.plan.paths[i], t.config.Features[i].Column)
		}
		if b.Mean, b.Deviation = moments.MeanDeviation(); b.Deviation == 0 || moments.Constant() {
			b.Deviation = 1
		}
	}
	for i, tables := range f.plan.tables {
		if m.ids[i].full {
			return nil, param.Errorf(param.Invalid, "model.tables.%s: has more than %d distinct ids: hash them to fewer",
				tables[0], maxIDs)
		}
		var chosen fittedFeature
		chosen.choose(&m.ids[i], 1, max(1, f.plan.spec.MinCount))
		t.dictionaries = append(t.dictionaries, idDictionary{Tables: tables, Values: chosen.Values})
	}
	t.config.Read = formatsOf(readings, t.config.needs())
	f.finishTimes(t)
	t.config.Unreadable = sortedKeys(f.Unreadable())
	t.config.Rare = f.rare(t.config.needs())
	return t, t.layOut(nil)
}

// moduleDecisions says how each input reaches the model.
func moduleDecisions(f *Fit, t *Transform) (all []coltype.Decision) {
	rows := f.AllRows()
	for _, in := range t.config.Inputs {
		first := in.columns()[0]
		d := coltype.Decision{Column: in.Name, As: cell.Reading(t.describeInput(&in)), Rows: rows.rows, Why: coltype.WhyPlain}
		d.Missing = rows.missing(f.plan.index.Of(first))
		if r := t.config.Read[first]; r.IsFormattedNumber() {
			d.Why = "its numbers are written as in " + r.Example()
		}
		all = append(all, d)
	}
	return all
}

// describeInput returns the type of an input for the log, such as "int64" or "ids of the table item".
func (t *Transform) describeInput(in *moduleInput) string {
	text := "float32"
	switch {
	case in.Type == usermodel.Integer:
		text = "int64"
	case in.Type == usermodel.ID:
		tables := t.dictionaries[in.Dictionary].Tables
		text = "ids of the table " + tables[0]
		if len(tables) > 1 {
			text = "ids of the tables " + strings.Join(tables, ", ")
		}
	case t.config.isNumeric(in.columns()[0]):
		text = "standardized float32"
	}
	switch {
	case in.List:
		return fmt.Sprintf("lists of %d %s", in.Length, text)
	case in.isVector():
		return fmt.Sprintf("vectors of %d %s", in.Length, text)
	}
	return text
}

// unseen describes the dictionaries that lack surprisingly many of the ids of test, for Fit.UnseenIn.
func (m *moduleStats) unseen(test *moduleStats, dictionaries [][]string, share float64) (parts []string) {
	for i, tables := range dictionaries {
		trained := m.ids[i].tally()
		n := unseenCategoryStats{trained: trained.Rows, once: trained.Once, rows: test.ids[i].tally().Rows}
		n.unseen = test.ids[i].singles.Distinct
		test.ids[i].eachAbsentFrom(&m.ids[i], n.add)
		if n.notable(share) {
			parts = append(parts, fmt.Sprintf("%d of the %d ids for the table %s (such as %s)",
				n.unseen, n.rows, tables[0], table.Quote(n.example)))
		}
	}
	return parts
}

// idColumns returns what an UnseenCounter watches in the rows of a user's model.
func (t *Transform) idColumns() (all []CountedColumn) {
	first := uint32(0)
	for _, in := range t.config.Inputs {
		end := first + uint32(in.Words())
		if in.Type == usermodel.ID {
			all = append(all, CountedColumn{Name: in.Name, first: first, end: end, ids: true})
		}
		first = end
	}
	return all
}

// countUnseenIDs returns how many of some words are usermodel.UnseenRow.
func countUnseenIDs(words []float32) (n int64) {
	for _, word := range buffer.View[uint32](words) {
		n += int64(bit(word == usermodel.UnseenRow))
	}
	return n
}
