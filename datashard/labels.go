package datashard

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
)

// labelCounts counts distinct labels in order of first occurrence, unless there are too many
// (param.TooManyLabels). -0 and 0 are one label, 0.
type labelCounts struct {
	labels     []plan.Label
	index      map[float32]int // index into labels, built beyond maxLinearSearch
	fractional bool            // some label is not an integer
	more       bool            // there were too many; labels is empty
	last       int             // the index of the previous label, which often repeats
	least      *plan.Label     // the smallest label at its first occurrence; nil without labels
}

// maxLinearSearch is the number of labels up to which looking at each is as fast as a map.
const maxLinearSearch = 16

func (t *labelCounts) reset() { *t = labelCounts{labels: t.labels[:0]} }

// add counts rows of a label, the first of which is at a line of a file.
func (t *labelCounts) add(value float32, rows int64, file int, line int64) {
	if t.least == nil || value < t.least.Value {
		t.least = &plan.Label{Value: value + 0, File: file, Line: line}
	}
	if t.more {
		return
	}
	if t.last >= len(t.labels) || t.labels[t.last].Value != value {
		t.last = t.find(value)
	}
	if t.last >= 0 {
		t.labels[t.last].Rows += rows
		return
	}
	t.last = len(t.labels)
	t.labels = append(t.labels, plan.Label{Value: value + 0, Rows: rows, File: file, Line: line})
	t.fractional = t.fractional || float64(value) != math.Trunc(float64(value))
	if t.index != nil {
		t.index[value+0] = t.last
	}
	if param.TooManyLabels(len(t.labels), !t.fractional) {
		t.labels, t.index, t.more, t.last = t.labels[:0], nil, true, 0
	}
}

// find returns the index of a label, or -1.
func (t *labelCounts) find(value float32) int {
	if len(t.labels) <= maxLinearSearch {
		return slices.IndexFunc(t.labels, func(l plan.Label) bool { return l.Value == value })
	}
	if t.index == nil {
		t.index = make(map[float32]int, 2*len(t.labels))
		for i, l := range t.labels {
			t.index[l.Value] = i
		}
	}
	if i, ok := t.index[value+0]; ok {
		return i
	}
	return -1
}

// merge adds the labels of the rows that follow. locate translates the File and Line of each.
func (t *labelCounts) merge(u *labelCounts, locate func(plan.Label) (file int, line int64)) {
	for _, l := range u.labels {
		file, line := locate(l)
		t.add(l.Value, l.Rows, file, line)
	}
	if l := u.least; u.more && (t.least == nil || l.Value < t.least.Value) {
		file, line := locate(*l)
		t.least = &plan.Label{Value: l.Value, File: file, Line: line}
	}
	if u.more {
		t.labels, t.index, t.more = nil, nil, true
	}
}

// within reports whether the file index of every label is below files.
func (t *labelCounts) within(files int) bool {
	outside := func(l plan.Label) bool { return l.File < 0 || l.File >= files }
	return !slices.ContainsFunc(t.labels, outside) && (!t.more || t.least != nil && !outside(*t.least))
}

// encodedLabels is the JSON of labelCounts, which is enough to merge them.
type encodedLabels struct {
	Labels []plan.Label `json:",omitempty"`
	More   bool         `json:",omitempty"`
	Least  *plan.Label  `json:",omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (t labelCounts) MarshalJSON() ([]byte, error) {
	return json.Marshal(encodedLabels{t.labels, t.more, t.least})
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *labelCounts) UnmarshalJSON(text []byte) error {
	var e encodedLabels
	err := json.Unmarshal(text, &e)
	*t = labelCounts{labels: e.Labels, more: e.More, least: e.Least}
	return err
}

// sorted returns the labels in ascending order.
func (t *labelCounts) sorted() []plan.Label {
	labels := slices.Clone(t.labels)
	slices.SortFunc(labels, func(a, b plan.Label) int { return cmp.Compare(a.Value, b.Value) })
	return labels
}
