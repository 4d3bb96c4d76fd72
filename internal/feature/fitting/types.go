package fitting

import (
	"maps"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// This file has package profile decide about the inferred columns whose type the job leaves open, as it does for a
// draft. It decides from all rows, including the held-out ones. Jobs of releases up to 0.7.0 get their types from
// frozen.go instead.

// openTypes are the decisions of a first pass.
type openTypes struct {
	byName   map[string]coltype.Type // with the reading cell.AsIgnored for a column that is no feature
	findings plan.Findings
}

// isOpen reports whether the rows of this pass decide the type of a column.
func (p *Plan) isOpen(name string) bool {
	return !p.config.Rules.IsFrozen() && p.auto.Has(name) &&
		(p.config.Read[name] == cell.Undecided || slices.Contains(p.spec.LikelyTimes, name))
}

// examinesIntegers returns coltype.Profile.Integers of each column.
func (p *Plan) examinesIntegers() []bool {
	all := make([]bool, len(p.names))
	for i, name := range p.names {
		all[i] = p.isOpen(name) && !p.isElement(name) && coltype.ExaminesIntegers(name, p.positionOf(i))
	}
	return all
}

// positionOf returns coltype.Column.Position of a column of a batch.
func (p *Plan) positionOf(column int) int {
	label := p.index.Of(p.config.LabelColumn())
	return p.want[column] - int(bit(0 <= label && label < column))
}

// newSample returns an empty sample if some decision may need one, and otherwise nil.
func (p *Plan) newSample() *profile.Sample {
	most := int64(profile.TestedRows)
	if p.guessesTask() {
		most = profile.LabelRows
	} else if !slices.ContainsFunc(p.config.Auto, p.isOpen) {
		return nil
	}
	size := profile.SampleRows(most, len(p.names))
	return &profile.Sample{Selector: profile.NewSelector(size, p.spec.Rows), CellBytes: profile.KeptBytes}
}

// open returns the decisions about the open columns.
func (f *Fit) open() *openTypes {
	all := f.AllRows()
	if all.types == nil {
		all.types = all.decide()
	}
	return all.types
}

// Findings returns what the first pass has found beside the types of the columns.
func (f *Fit) Findings() *plan.Findings {
	if found := f.plan.spec.Findings; found != nil {
		return found
	}
	return &f.open().findings
}

func (f *Fit) decide() *openTypes {
	o := &openTypes{byName: map[string]coltype.Type{}}
	if slices.ContainsFunc(f.plan.config.Auto, f.plan.isOpen) {
		typed := f.typed()
		typed.FindQuantities()
		unused := typed.Unused()
		o.findings.Texts = f.plan.documents(typed, unused)
		f.plan.keepNeeded(typed, unused, o.findings.Texts != nil)
		for _, c := range typed.Columns {
			if slices.Contains(o.findings.Texts, c.Name) {
				c.Type = coltype.Type{}
			} else if why := unused[c.Name]; why != "" {
				if why != coltype.WhyConstant {
					why += ": " + coltype.UseAdvice(c.Name, c.Reading)
				}
				o.findings.Reasons = with(o.findings.Reasons, c.Name, why)
				c.Type = coltype.Type{Reading: cell.AsIgnored}
			} else if c.IsMeasured && !c.Marked {
				o.findings.Reasons = with(o.findings.Reasons, c.Name, profile.WhyMeasured)
			}
			if c.Doubt != "" {
				o.findings.Doubts = append(o.findings.Doubts, c.Doubt)
			}
			if c.IsOpen {
				o.byName[c.Name] = c.Type
			}
		}
	}
	f.types = o // the codes depend on the types
	o.findings.MissingCodes = f.missingCodes()
	return o
}

// typed returns the columns with the types that their profiles give.
func (f *Fit) typed() *profile.Typed {
	p := f.plan
	f.features.eachAuto(func(i int) { f.features.auto[i].categoryStats() }) // fills their caches in parallel
	t := &profile.Typed{Sample: f.columns.Sample, Rows: p.spec.Rows, Label: f.binding.LabelAt}
	for i, name := range p.names {
		c := profile.TypedColumn{IsInput: p.auto.Has(name), IsOpen: p.isOpen(name)}
		c.IsKey = slices.Contains(p.spec.PartitionKeys, name)
		c.Column = coltype.Column{Profile: &f.columns.Columns[i], Name: name, Position: p.positionOf(i),
			Kind: p.spec.Kinds[name], IsLabel: i == t.Label}
		c.Reading = p.config.Read[name]
		if c.IsOpen {
			a := &f.features.auto[p.auto.Of(name)]
			c.Texts = f.columns.textsOf(i, a)
			c.IsQuantity = p.isElement(name)
			c.IsTerm = p.spec.Decomposition.mayCountTerm(c.Profile)
		}
		if c.IsOpen || c.IsLabel && c.Reading == cell.Undecided && c.Values() > 0 {
			c.Type = c.Infer()
		}
		t.Columns = append(t.Columns, c)
	}
	return t
}

// isElement reports whether a column is an element of a vector.
func (p *Plan) isElement(name string) bool { return p.config.WholeVector(name) != "" }

// textsOf returns coltype.Column.Texts of an open column. Its dictionary also has a category for the empty cells.
func (cf *columnFit) textsOf(column int, a *inferredColumnStats) coltype.CategoryStats {
	n := a.categoryStats()
	if empty := cf.Columns[column].Missing; empty > 0 && n.Distinct > 0 {
		n.Distinct--
		n.Recurring -= int64(bit(empty > 1))
		n.Words -= empty
		n.Bytes -= empty * int64(len(feature.MissingCategory))
	}
	if cf.plan.spec.Counted { // these two are weighted by the counts, and the profile is not
		n.Bytes, n.Words = 0, 0
	}
	return n
}

// keepNeeded removes the columns from unused that the job's other settings ask for, or all if no other feature is left.
func (p *Plan) keepNeeded(t *profile.Typed, unused map[string]string, hasText bool) {
	spec := &p.spec
	isLeft := hasText || len(p.config.Features) > 0 || p.terms != nil
	hasTimes := false
	for _, c := range t.Columns {
		switch isID := c.Content == coltype.IDs; {
		case c.IsKey:
		case spec.Stream && (isID || unused[c.Name] == coltype.WhyConstant), // later rows may repeat it, or differ
			isID && spec.MinCount == 1,
			spec.Decomposition != nil && unused[c.Name] == coltype.WhyConstant: // each column has a place in the factors
			delete(unused, c.Name)
		}
		if c.IsInput && c.Reading != cell.AsIgnored && unused[c.Name] == "" {
			hasTimes = hasTimes || c.Reading.IsTime()
			isLeft = isLeft || !c.Reading.IsTime()
		}
	}
	if !isLeft { // a short period gives no feature, but a long one is better than ids
		maps.DeleteFunc(unused, func(_, why string) bool { return !hasTimes || why == coltype.WhyConstant })
	}
}

// unusedColumns returns feature.Config.Unused. A constant column is not among them, since later rows may differ.
func (t *transformBuilder) unusedColumns() []string {
	names := slices.Clone(t.plan.config.Unused)
	for name, why := range t.fit.Findings().Reasons {
		if why != coltype.WhyConstant && t.fit.reading(name) == cell.AsIgnored {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Doubts warns of the columns whose looks the label contradicts.
func (f *Fit) Doubts() []param.Warning { return profile.DoubtWarnings(f.Findings().Doubts) }

// guessesTask reports whether the rows must show if the integers in the label's column are classes.
func (p *Plan) guessesTask() bool {
	l := p.config.Label
	return p.spec.Target == ForAny && !p.config.Rules.IsFrozen() && l != nil && l.Map == nil && l.Above == nil
}

// HasClasses reports whether the labels of a table are classes, as a draft would. labels are the distinct ones, which
// must all be integers, and t is the result of Finish. ok is false unless the job has left the loss open.
func (f *Fit) HasClasses(labels []plan.Label, t *feature.Transform) (classes bool, doubt screening.Doubt, ok bool) {
	if !f.plan.guessesTask() {
		return false, screening.NoDoubt, false
	}
	label := screening.IntegerLabel{Name: f.plan.LabelColumn(), Distinct: int64(len(labels)),
		Least: float64(labels[0].Value), Most: float64(labels[len(labels)-1].Value)}
	for _, l := range labels {
		label.Rows += l.Rows
		label.TopRows = max(label.TopRows, l.Rows)
	}
	sample := f.AllRows().columns.Sample
	rows := buffer.Sequence[int](len(sample.Positions()))
	cellsOf := func(name string) profile.Cells {
		r := f.reading(name)
		if r == cell.Undecided && (name == label.Name || f.plan.config.IsNumeric(name)) {
			r = cell.AsNumber
		}
		return sample.Column(f.plan.index.Of(name), rows, r)
	}
	classes, doubt = label.HasClasses(func() *screening.LabelMeans {
		y, r := cellsOf(label.Name), &t.Definition().Config
		inputs := setOf((&feature.Config{Features: r.Features, Text: r.Text}).Needs())
		names := slices.DeleteFunc(slices.Clone(f.plan.names), func(name string) bool { return !inputs[name] })
		return profile.LabelMeans(y.Numbers, buffer.Map(names, cellsOf), y.Present())
	})
	return classes, doubt, true
}
