package fitting

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/feature/profile"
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
	encoder *feature.WordEncoder
	inputAt []*feature.InputColumn // by column of a batch; nil for those that no input reads
	inputs  []inputStats           // by input
	ids     []categoryCounts       // by dictionary
	counter idCounter
}

// begin prepares a new Fit for the inputs of its plan, if it has any.
func (m *moduleStats) begin(f *Fit) {
	if m.encoder = feature.NewWordEncoder(&f.binding); m.encoder == nil {
		return
	}
	m.inputs = make([]inputStats, len(f.binding.Inputs))
	m.inputAt = make([]*feature.InputColumn, len(f.plan.names))
	for i := range m.encoder.Columns {
		c := &m.encoder.Columns[i]
		m.inputAt[c.Column] = c
		if c.Type != usermodel.ID && !c.List { // the profile finds notations, and codes for missing values
			f.columns.modes[c.Column] = profileNumbers
			f.columns.Modes[c.Column] = f.columns.tableMode(c.Column)
		}
	}
	for range f.plan.tables {
		m.ids = append(m.ids, newCategoryCounts(maxIDs))
	}
}

// add describes the cells of a batch, marks its unusable rows, and counts the ids of the others.
func (m *moduleStats) add(in *profile.Counter) {
	m.describe(in)
	in.Binding.Check(&in.Parser)
	m.encoder.Read(&in.Parser)
	for i := range m.encoder.Columns {
		if c := &m.encoder.Columns[i]; c.Type == usermodel.ID {
			m.counter.add(&m.ids[c.Dictionary], &c.IDs, in)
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

// finishModule is finish for a user's model.
func (t *transformBuilder) finishModule() (*feature.Transform, error) {
	if err := t.fit.CheckInputs(); err != nil {
		return nil, err
	}
	t.States = make([]feature.State, len(t.fit.features.listed))
	readings, _ := t.fit.ReadingsOfAllRows()
	t.Config.Inputs = slices.Clone(t.Config.Inputs)
	for i := range t.Config.Inputs {
		in := &t.Config.Inputs[i]
		if in.Type != "" {
			continue
		}
		in.Type = usermodel.Integer
		hasFloats := func(name string) bool { return readings[name] != cell.AsInteger.SeparatedBy(in.Separator) }
		if slices.ContainsFunc(in.Columns(), hasFloats) {
			in.Type = usermodel.Float
		}
	}
	for i := range t.States {
		b, moments := &t.States[i], &t.fit.features.listed[i].moments
		if t.plan.warm.continues(i) {
			*b = *t.plan.warm.fitted[i]
			continue
		}
		if moments.Present == 0 {
			return nil, param.Errorf(param.Invalid, "%s: column %s has no numbers in the training rows: remove the feature",
				t.plan.paths[i], t.Config.Features[i].Column)
		}
		if b.Mean, b.Deviation = moments.MeanDeviation(); b.Deviation == 0 || moments.Constant() {
			b.Deviation = 1
		}
	}
	for i, tables := range t.plan.tables {
		if t.fit.module.ids[i].full {
			return nil, param.Errorf(param.Invalid, "model.tables.%s: has more than %d distinct ids: hash them to fewer",
				tables[0], maxIDs)
		}
		var chosen feature.State
		chooseCategories(&chosen, &t.fit.module.ids[i], 1, max(1, t.plan.spec.MinCount))
		d := feature.IDDictionary{Tables: tables, Values: chosen.Values, ZeroPads: padsWithZero(t.fit, i)}
		t.plan.warm.keepIDs(&d)
		t.Dictionaries = append(t.Dictionaries, d)
	}
	t.Config.Read = formatsOf(readings, t.Config.Needs())
	t.finishTimes()
	t.Config.Unreadable = sortedKeys(t.fit.Unreadable())
	t.Config.Rare = t.fit.rare(t.Config.Needs())
	t.plan.warm.keepReadings(&t.Config)
	return t.Build(nil, false)
}

// moduleDecisions says how each input reaches the model.
func (f *Fit) moduleDecisions(def *feature.Definition) (all []coltype.Decision) {
	rows := f.AllRows()
	for _, in := range def.Config.Inputs {
		first := in.Columns()[0]
		d := coltype.Decision{Column: in.Name, As: cell.Reading(describeInput(def, &in)), Rows: rows.rows, Why: coltype.WhyPlain}
		d.Missing = rows.missing(f.plan.index.Of(first))
		if r := def.Config.Read[first]; r.IsFormattedNumber() {
			d.Why = "its numbers are written as in " + r.Example()
		} else if in.Separator != "" {
			d.Why = fmt.Sprintf("its elements are separated by %q", in.Separator)
		}
		all = append(all, d)
	}
	return all
}

// describeInput returns the type of an input for the log, such as "int64" or "ids of the table item".
func describeInput(def *feature.Definition, in *feature.ModuleInput) string {
	text := "float32"
	switch {
	case in.Type == usermodel.Integer:
		text = "int64"
	case in.Type == usermodel.ID:
		tables := def.Dictionaries[in.Dictionary].Tables
		text = "ids of the table " + tables[0]
		if len(tables) > 1 {
			text = "ids of the tables " + strings.Join(tables, ", ")
		}
		if def.Dictionaries[in.Dictionary].ZeroPads {
			text += ", with 0 as padding"
		}
	case def.Config.IsNumeric(in.Columns()[0]):
		text = "standardized float32"
	}
	switch {
	case in.List:
		return fmt.Sprintf("lists of %d %s", in.Length, text)
	case in.IsVector():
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
