package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// UnseenClasses returns the labels of test data that are none of the model's classes. It is nil
// without test data, and for models without classes.
func (p *Plan) UnseenClasses(test *Manifest) (unseen []Label) {
	if labels := p.Job.Model.RowLoss().Labels; test == nil || !labels.AreClasses() {
		return nil
	}
	classes := p.Train.LabelValues()
	for _, l := range test.Labels {
		if _, known := slices.BinarySearch(classes, l.Value); !known {
			unseen = append(unseen, l)
		}
	}
	return unseen
}

// AbsentClasses returns the numbers of the classes that a warm start keeps of the earlier model, and
// that no row has.
func (m *Manifest) AbsentClasses() (absent []int) {
	for k, l := range m.Labels {
		if m.Earlier != nil && l.Rows == 0 {
			absent = append(absent, k)
		}
	}
	return absent
}

// Balanced reports whether no label is more than so many times as frequent as another.
func Balanced(labels []Label, times int64) bool {
	least, most := labels[0].Rows, labels[0].Rows
	for _, l := range labels {
		least, most = min(least, l.Rows), max(most, l.Rows)
	}
	return most <= times*least
}

// Quoted returns a label for messages: a name in quotes, or a number.
func (l Label) Quoted() string {
	if l.Name != "" {
		return strconv.Quote(l.Name)
	}
	return l.Text()
}

// DescribeLabels returns the number of distinct labels and the first few of them, for messages.
func (m *Manifest) DescribeLabels() string {
	const shown = 5
	if m.MoreLabels {
		return fmt.Sprintf("more than %d", param.FewLabels)
	}
	var texts []string
	for i, l := range m.Labels[:min(shown, len(m.Labels))] {
		texts = append(texts, l.Quoted())
		if l.Line > 0 { // else no row has it yet
			texts[i] += fmt.Sprintf(" first at %s:%d", m.Files[l.File].Path, l.Line)
		}
	}
	if len(m.Labels) > shown {
		texts = append(texts, "...")
	}
	return fmt.Sprintf("%d (%s)", len(m.Labels), strings.Join(texts, ", "))
}
