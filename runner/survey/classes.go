package survey

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// labelValues are all values of a column that may become the label. Spellings such as Yes and yes, or 1 and 1.0, can
// form one class.
type labelValues struct {
	rows    map[string]int64
	numbers map[string]string // the canonical spelling of each value of a numeric column
	strays  bool              // further values make bad rows, such as those of that column that are no numbers
}

// newLabelValues returns nil if a column cannot have classes, or if its values are not all known.
func newLabelValues(column *Column, values []profile.Value) *labelValues {
	if column.About || column.Distinct > maxClasses {
		return nil
	}
	v := &labelValues{rows: map[string]int64{}, numbers: map[string]string{}}
	for _, value := range values {
		x, isNumber := column.reading.Number([]byte(value.Text))
		if column.isNumeric() && !isNumber {
			v.strays = true
			continue
		}
		if value.Size > profile.KeptBytes { // only its beginning is known
			return nil
		}
		v.rows[value.Text] += value.Rows
		if column.isNumeric() {
			v.numbers[value.Text] = string(cell.AppendNumber(nil, x+0)) // -0 is 0
		}
	}
	return v
}

// asLabel rewrites the statistics and the sample of a column in terms of the classes that training will make of it, and
// returns the column.
func (s *Survey) asLabel(c *Column) *Column {
	v := c.values
	if v == nil {
		return c
	}
	classOf := v.numbers
	if !c.isNumeric() {
		s.dropMissingLabels(c)
		answer := s.caseQuestion(c).Answer()
		classOf = coltype.MergeClasses(v.rows, answer.Apart)
		c.keepsCase = len(answer.Apart) > 0 && answer.Doubts == nil
	}
	rows := map[string]int64{}
	for text, n := range v.rows {
		rows[cmp.Or(classOf[text], text)] += n
	}
	if c.values = nil; len(rows) < 2 || len(rows) == len(v.rows) && !v.strays {
		return c
	}
	var counts []ValueCount
	for _, class := range slices.Sorted(maps.Keys(rows)) {
		counts = append(counts, ValueCount{Text: class, Rows: rows[class], size: int64(len(class))})
		s.grow(&counts[len(counts)-1].Rows)
	}
	slices.SortStableFunc(counts, func(a, b ValueCount) int { return cmp.Compare(b.Rows, a.Rows) })
	c.Distinct = int64(len(counts))
	c.rarest = counts[c.Distinct-1].Rows
	c.Top = counts[:min(c.Distinct, topValues)]
	for row, text := range c.sample.Texts {
		c.sample.Texts[row] = cmp.Or(classOf[text], text)
	}
	c.setSample(c.sample)
	return c
}

// dropMissingLabels counts the labels as missing that the draft lists in data.missing for other columns, such as N/A.
// A frequent one may be a class. It stays, so that training refuses its rows instead of leaving them out.
func (s *Survey) dropMissingLabels(label *Column) {
	if s.given != nil && s.given.Data.Missing != nil {
		return
	}
	for i := range s.Columns {
		for _, text := range s.Columns[i].MissingTexts {
			rows := label.values.rows[text]
			s.grow(&rows)
			if rows == 0 || rows > label.Values/20 {
				continue
			}
			delete(label.values.rows, text)
			label.values.strays = true
			label.Values -= rows
			label.Missing += rows
			for row, cell := range label.sample.Texts {
				if cell == text {
					label.sample.Texts[row] = ""
				}
			}
		}
	}
}

// caseQuestion asks about the case of a label's values as training will, but with the sampled rows.
func (s *Survey) caseQuestion(label *Column) *coltype.CaseQuestion {
	q := &coltype.CaseQuestion{Rows: label.values.rows}
	if s.given != nil && s.given.Data.Label != nil {
		l, k := s.given.Data.Label, s.given.Model.About()
		q.Given, q.Binary = l.Case, l.Map == nil && len(k.Losses) < 2 && k.Loss("").Labels == objective.TwoClasses
	}
	if q.Sample = coltype.NewLabelSample(coltype.CaseVariants(q.Rows)); q.Sample == nil {
		return q
	}
	var inputs []*Column
	for i := range s.Columns {
		if c := &s.Columns[i]; c != label && !c.isID() && s.source.GivenRead[c.Name] != "ignore" {
			inputs = append(inputs, c)
			q.Readings = append(q.Readings, c.reading)
		}
	}
	for _, row := range label.sample.Present() {
		cellOf := func(i int) string { return inputs[i].sample.Texts[row] }
		q.Sample.Add(label.sample.Texts[row], s.sampled[row], len(inputs), cellOf)
	}
	return q
}

// guessClasses reports whether a label of more than two integers has classes.
func (d *jobDraft) guessClasses() (classes bool, doubt screening.Doubt) {
	s, c := d.survey, d.survey.Label.Values
	if c.Type != Integer {
		return false, screening.NoDoubt
	}
	label := screening.IntegerLabel{Name: c.Name, IsSparse: s.Sparse != nil, Least: c.Numbers.Min, Most: c.Numbers.Max,
		Distinct: c.Distinct, Rows: c.Values, TopRows: c.Top[0].Rows}
	return label.HasClasses(func() *screening.LabelMeans {
		if s.Sparse != nil {
			return s.means
		}
		columns := buffer.Map(append(d.features(), d.texts...), func(c *Column) profile.Cells { return c.sample })
		return profile.LabelMeans(c.sample.Numbers, columns, d.trainingRows())
	})
}

// taskAdvice says what the integer labels are taken for, and how to change that. It is empty if the loss was not open.
func (d *jobDraft) taskAdvice() string {
	switch {
	case d.given.Model.Loss != "" || d.goal.loss == "" || d.goal.loss == "logistic" || d.ratings != nil:
		return ""
	case d.goal.loss == "softmax":
		return "taken for classes. If they are quantities, add --task regression"
	}
	return "taken for quantities. If they are classes, add --task classification"
}

// labelWarnings warns of labels that may as well mean something else.
func (d *jobDraft) labelWarnings() []param.Warning {
	if !d.supervised() || d.survey.Label == nil {
		return nil
	}
	c := d.survey.Label.Values
	switch {
	case d.doubt == screening.RealDoubt && d.taskAdvice() != "" && d.given.Model.Init == "":
		return []param.Warning{param.Warningf("uncertain_task", "the integers of the label %s may be codes or "+
			"quantities, and are %s", oneLine(c.Name), d.taskAdvice())}
	case c.typed.Marked && d.givenMap() == nil:
		return []param.Warning{param.Warningf("uncertain_task", "the label %s is taken for a quantity, so %s rows "+
			"with a text such as %s are left out: if these are not missing labels, replace them by numbers",
			oneLine(c.Name), thousands(c.mismatches), quoted(c.NotNumber))}
	case c.mixed && c.NotNumbers > 0 && d.goal.kind == "softmax" && d.task == "" && d.given.Data.Read[c.Name] == "":
		return []param.Warning{param.Warningf("uncertain_task", "most values of the label %s are numbers, but %s "+
			"is not, so each is a class: if it marks a missing label, add 'data.missing=[%[2]s]'",
			oneLine(c.Name), quoted(c.NotNumber))}
	}
	return nil
}
