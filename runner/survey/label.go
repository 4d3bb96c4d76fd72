package survey

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/diagnostics/leakage"
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/parse/coltype"
)

// Names that suggest whether a column is the label, the most reliable first. outcomeNames usually are labels,
// amountNames are features just as often, and traitWords hardly ever name a label.
var (
	outcomeNames = strings.Fields(`label target y outcome survived clicked click churned churn defaulted fraud attrition exited
		converted conversion response class claimnb claimcount numclaims claims diagnosis species spam sentiment`)
	amountNames = strings.Fields("delay saleprice income price rating stars score quality sales charges count category result")
	labelNames  = slices.Concat(outcomeNames, amountNames)
	traitWords  = strings.Fields("name title sex gender age year city country state region origin zip has")
)

// maxClasses is the most categories that a label may have, unless the user names it.
const maxClasses = 1000

// guessLabel chooses the column that is most likely to be the label.
func (s *Survey) guessLabel() {
	if s.Sparse != nil {
		if s.labelled() {
			s.Label = &Label{Why: "the first field of each row", Values: &s.Sparse.Labels}
		}
		return
	}
	if c, why := s.likelyLabel(); c != nil {
		s.Label = &Label{Column: c.Name, Why: why, Values: s.asLabel(c)}
		s.findLeaks()
	}
}

func (s *Survey) likelyLabel() (c *Column, why string) {
	const byName, byPlace = "a common name for a label", " eligible column; none has a common label name"
	var able []*Column
	for i := range s.Columns {
		if c := &s.Columns[i]; c.canBeLabel() {
			able = append(able, c)
		}
	}
	if c := firstNamed(able, outcomeNames); c != nil {
		return c, byName
	}
	if i := slices.IndexFunc(able, func(c *Column) bool { return c.hasWord([]string{"label", "target"}) }); i >= 0 {
		return able[i], byName
	}
	amount := firstNamed(able, amountNames)
	able = slices.DeleteFunc(able, func(c *Column) bool { return c.typed.IsKey || c.namedExposure() || c.namedWeight() })
	if len(able) == 0 {
		return amount, byName
	}
	first, last := able[0], able[len(able)-1]
	switch before := able[max(0, len(able)-2)]; {
	case before != last && before.Distinct == 2 && !before.isTrait() && s.countsRows(last, before):
		return before, "it has two values, and the last column counts the rows"
	case amount != nil && (amount == first || last.Distinct > 2 || last.Values < fewRows || last.isTrait()), amount == last:
		return amount, byName
	case amount != nil:
		return last, "the last eligible column, which has two values"
	case !last.isTrait():
		return last, "the last" + byPlace
	case !first.isTrait():
		return first, "the first" + byPlace
	}
	for _, c := range slices.Backward(able) {
		if !c.isTrait() {
			return c, "the last" + byPlace
		}
	}
	return last, "the last" + byPlace
}

// firstNamed returns the column with the earliest of some names, or nil.
func firstNamed(columns []*Column, names []string) *Column {
	for _, name := range names {
		if i := slices.IndexFunc(columns, func(c *Column) bool { return plainName(c.Name) == name }); i >= 0 {
			return columns[i]
		}
	}
	return nil
}

// isTrait reports whether a column is more likely an attribute or an identifier of the rows than their label.
func (c *Column) isTrait() bool {
	rareClasses := c.Type == Category && c.Distinct > screening.FewClasses && 5*c.Distinct > c.Values
	numbered := c.Distinct > screening.FewClasses && coltype.IsSerialName(c.Name)
	return rareClasses || numbered || c.hasWord(traitWords) || coltype.IsIDName(c.Name)
}

// SetLabel makes a column the label, in place of the guess. The error is Invalid.
func (s *Survey) SetLabel(name string) error {
	if s.wide.Label != "" && name == s.wide.Label {
		return nil
	}
	if s.Sparse != nil {
		return param.Errorf(param.Invalid, "%s: rows of format %s have no named columns: remove --label, or set the format if this is a table", s.Path, s.Format)
	}
	names := buffer.Map(s.Columns, func(c Column) string { return c.Name })
	i := slices.Index(names, name)
	if i < 0 {
		return unknownLabel(s.Path.String(), name, names)
	}
	c := &s.Columns[i]
	if !c.canBeLabelWith(param.MaxLabels) {
		return param.Errorf(param.Invalid, "%s: column %s (%s, %s) cannot be the label: choose one with at least two distinct numbers, or with 2 to %d classes",
			s.Path, quoted(name), c.Type, plural(c.Distinct, "distinct value"), param.MaxLabels)
	}
	s.Label = &Label{Column: name, Why: givenLabel, Values: s.asLabel(c)}
	s.findQuantities()
	s.findLeaks()
	return nil
}

// CheckReadings returns an error if data.read, for which --ignore is short, names a column that a table lacks.
func (s *Survey) CheckReadings(read map[string]string) error {
	if s.Sparse != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(read)) {
		isRead := slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Name == name || c.vector == name })
		if !isRead && !slices.ContainsFunc(s.Decisions, func(d coltype.Decision) bool { return d.Column == name }) {
			return param.Errorf(param.Invalid, "%s: data.read.%s: no column %q; %s", s.Path, name, name,
				feature.Suggest(name, buffer.Map(s.Columns, func(c Column) string { return c.Name })))
		}
	}
	return nil
}

func unknownLabel(path, name string, names []string) error {
	return param.Errorf(param.Invalid, "%s: --label: no column %s; %s", path, quoted(name), feature.Suggest(name, names))
}

const givenLabel = "set by --label"

// labelled reports whether sparse rows have labels.
func (s *Survey) labelled() bool {
	return !s.lacksLabels && s.Sparse.Labels.Values > 0
}

// plainName lowers the case of a name, and strips punctuation and the prefix of labels such as is_fraud.
func plainName(name string) string {
	name = coltype.PlainName(name)
	if short, ok := strings.CutPrefix(name, "is"); ok && slices.Contains(labelNames, short) {
		return short
	}
	return name
}

func (c *Column) canBeLabel() bool { return c.canBeLabelWith(maxClasses) }

// canBeLabelWith reports whether a column can be a label that is numeric, or has up to mostClasses classes.
func (c *Column) canBeLabelWith(mostClasses int64) bool {
	if c.Distinct < 2 || checkColumnName(c.Name) != "" {
		return false
	}
	switch c.Type {
	case Integer, Number:
		return !c.huge()
	case Boolean, Category:
		return !c.About && c.Distinct <= mostClasses && c.Top[0].canBeClass() && c.Top[1].canBeClass()
	}
	return false
}

// canBeClass reports whether a job can name a value in data.label.map, where * has
// a meaning of its own.
func (v *ValueCount) canBeClass() bool {
	return v.size <= profile.KeptBytes && v.Text != "*" && utf8.ValidString(v.Text) && !strings.ContainsFunc(v.Text, unicode.IsControl)
}

// checkColumnName says why a job cannot name a column, if it cannot.
func checkColumnName(name string) string {
	switch {
	case name == "":
		return "it has no name: give it one"
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return "its name is not plain text: rename it"
	}
	return ""
}

// These limits are looser than those of the warning in training, since a profile only suggests what to look at.
const (
	leakError = 0.02 // a column leaks if its error is at most this share of the null model's
	leakRows  = 15   // the minimum of rows whose label is not the most frequent one
)

// findLeaks lists the columns that alone predict the label almost perfectly.
func (s *Survey) findLeaks() {
	label := s.Label.Values
	rows := label.sample.Present()
	regression := label.isNumeric() && label.Distinct > 2
	var target *leakage.Target
	if regression {
		target = leakage.ForNumbers(pick(label.sample.Numbers, rows))
	} else {
		target = leakage.ForClasses(pick(label.sample.Texts, rows))
	}
	if target.Minority() < leakRows {
		return
	}
	leaks := make([]bool, len(s.Columns))
	parallel.Do(len(s.Columns), cellWork*len(s.Columns)*len(rows), func(i int) {
		c := &s.Columns[i]
		var left float64
		switch {
		case c == label, c.isID(), c.Type == Unread, regression && c.datesRows(): // a trend is no leak
			return
		case c.Type == Text: // only test whether the text is missing
			cells := pick(c.sample.Texts, rows)
			for row, text := range cells {
				cells[row] = strconv.FormatBool(text == "")
			}
			left = target.ErrorByCategories(cells)
		case c.sample.Numbers != nil:
			left = target.ErrorByNumbers(pick(c.sample.Numbers, rows))
		default:
			left = target.ErrorByCategories(pick(c.sample.Texts, rows))
		}
		leaks[i] = left <= leakError*target.NullError()
	})
	for i, c := range s.Columns {
		if leaks[i] {
			s.Label.Leaks = append(s.Label.Leaks, c.Name)
		}
	}
}
