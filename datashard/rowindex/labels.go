package rowindex

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
)

// LabelCounts counts distinct labels in order of first occurrence, unless there are too many
// (param.TooManyLabels). -0 and 0 are one label, 0. The exported fields are enough to merge them.
type LabelCounts struct {
	Labels []plan.Label `json:",omitempty"`
	More   bool         `json:",omitempty"` // there were too many; Labels is empty
	Least  *plan.Label  `json:",omitempty"` // the smallest label at its first occurrence; nil without labels

	index      map[float32]int // index into Labels, built beyond maxLinearSearch
	fractional bool            // some label is not an integer
	last       int             // the index of the previous label, which often repeats
}

// maxLinearSearch is the number of labels up to which looking at each is as fast as a map.
const maxLinearSearch = 16

func (t *LabelCounts) reset() { *t = LabelCounts{Labels: t.Labels[:0]} }

// add counts rows of a label, the first of which is at a line of a file.
func (t *LabelCounts) add(value float32, rows int64, file int, line int64) {
	if t.Least == nil || value < t.Least.Value {
		t.Least = &plan.Label{Value: value + 0, File: file, Line: line}
	}
	if t.More {
		return
	}
	if t.last >= len(t.Labels) || t.Labels[t.last].Value != value {
		t.last = t.find(value)
	}
	if t.last >= 0 {
		t.Labels[t.last].Rows += rows
		return
	}
	t.last = len(t.Labels)
	t.Labels = append(t.Labels, plan.Label{Value: value + 0, Rows: rows, File: file, Line: line})
	t.fractional = t.fractional || float64(value) != math.Trunc(float64(value))
	if t.index != nil {
		t.index[value+0] = t.last
	}
	if param.TooManyLabels(len(t.Labels), !t.fractional) {
		t.Labels = t.Labels[:0]
		t.index = nil
		t.More = true
		t.last = 0
	}
}

// find returns the index of a label, or -1.
func (t *LabelCounts) find(value float32) int {
	if len(t.Labels) <= maxLinearSearch {
		return slices.IndexFunc(t.Labels, func(l plan.Label) bool { return l.Value == value })
	}
	if t.index == nil {
		t.index = make(map[float32]int, 2*len(t.Labels))
		for i, l := range t.Labels {
			t.index[l.Value] = i
		}
	}
	if i, ok := t.index[value+0]; ok {
		return i
	}
	return -1
}

// Merge adds the labels of the rows that follow. locate translates the File and Line of each.
func (t *LabelCounts) Merge(u *LabelCounts, locate func(plan.Label) (file int, line int64)) {
	for _, l := range u.Labels {
		file, line := locate(l)
		t.add(l.Value, l.Rows, file, line)
	}
	if l := u.Least; u.More && (t.Least == nil || l.Value < t.Least.Value) {
		file, line := locate(*l)
		t.Least = &plan.Label{Value: l.Value, File: file, Line: line}
	}
	if u.More {
		t.Labels = nil
		t.index = nil
		t.More = true
	}
}

// Within reports whether the file index of every label is below files.
func (t *LabelCounts) Within(files int) bool {
	outside := func(l plan.Label) bool { return l.File < 0 || l.File >= files }
	return !slices.ContainsFunc(t.Labels, outside) && (!t.More || t.Least != nil && !outside(*t.Least))
}

// Sorted returns the labels in ascending order.
func (t *LabelCounts) Sorted() []plan.Label {
	labels := slices.Clone(t.Labels)
	slices.SortFunc(labels, func(a, b plan.Label) int { return cmp.Compare(a.Value, b.Value) })
	return labels
}
