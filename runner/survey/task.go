package survey

import (
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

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
