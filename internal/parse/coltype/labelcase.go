package coltype

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"

	"parley/internal/parse/cell"
)

// Labels that differ only in case may be one class that was typed carelessly, as Yes and yes, or two classes, as the
// vowels hid and hId. The rows decide: two classes differ in their features. But so do the rows of two sources that
// each have their own spelling, if only in a date or in the name of the source.

// The values of data.label.case.
const (
	MergeCase = "merge"
	KeepCase  = "keep"
)

// CaseQuestion has all that decides whether labels that differ only in case are one class.
type CaseQuestion struct {
	Rows     map[string]int64 // by label
	Given    string           // data.label.case
	Binary   bool             // the model takes only two classes
	Mapped   bool             // the labels match the keys of data.label.map, which they do in any case
	Earlier  []string         // the classes of the model that training continues
	Sample   LabelSample      // nil if only the counts are known
	Readings []cell.Reading   // of its columns
}

// CaseAnswer says which labels are one class.
type CaseAnswer struct {
	Apart  map[string]bool // by Fold: the labels whose case matters
	Doubts []CaseDoubt
}

// CaseDoubt is a pair of labels for which the other reading is plausible too.
type CaseDoubt struct {
	Labels [2]string // the more frequent one first
	Apart  bool      // they are taken for two classes
	Differ bool      // their rows differ in some features
}

// evidence is what the rows say about two spellings.
type evidence int

const (
	noEvidence evidence = iota
	oneClass            // the features tell them from other classes but not from each other, or they are of two sources
	someDifference
	twoClasses
)

// spellingPair is the most frequent spelling of a label, and another one.
type spellingPair struct {
	labels     [2]string
	comparable bool // the second is too frequent for a slip
	evidence   evidence
}

// spellingPairs returns the pairs of labels that differ in case, without their spaces, and the number of classes that
// merging them leaves. The pairs whose second spelling is the most frequent come first.
func spellingPairs(rows map[string]int64) (pairs []spellingPair, classes int) {
	const slips = 4 // the main spelling is over this many times as frequent as a slip
	counts, first := map[string]int64{}, map[string]string{}
	for label, n := range rows {
		counts[Trim(label)] += n
	}
	byCount := func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) }
	for _, label := range slices.SortedFunc(maps.Keys(counts), byCount) {
		if main, seen := first[Fold(label)]; seen {
			frequent := slips*counts[label] >= counts[main]
			pairs = append(pairs, spellingPair{labels: [2]string{main, label}, comparable: frequent})
		} else {
			first[Fold(label)] = label
		}
	}
	return pairs, len(first)
}

// CaseVariants returns the labels that differ from another one only in case, for NewLabelSample. It leaves out the
// rarest ones of very many, which bounds the sample.
func CaseVariants(rows map[string]int64) (variants []string) {
	const mostPairs = 26 // as many as the alphabet has
	pairs, _ := spellingPairs(rows)
	for _, p := range pairs[:min(len(pairs), mostPairs)] {
		variants = append(variants, p.labels[:]...)
	}
	return slices.Compact(slices.Sorted(slices.Values(variants)))
}

// Answer decides the question.
func (q *CaseQuestion) Answer() CaseAnswer {
	a := CaseAnswer{Apart: map[string]bool{}}
	pairs, classes := spellingPairs(q.Rows)
	if q.Given != "" || len(pairs) == 0 {
		for i := 0; i < len(pairs) && q.Given == KeepCase; i++ {
			a.Apart[Fold(pairs[i].labels[0])] = true
		}
		return a
	}
	q.weigh(pairs)
	matters := slices.ContainsFunc(pairs, func(p spellingPair) bool { return p.evidence == twoClasses })
	known, merged := NewSpellings(q.Earlier), q.Mapped || q.Binary && classes == 2
	pairs = slices.DeleteFunc(pairs, func(p spellingPair) bool {
		key := Fold(p.labels[0])
		wasApart := len(known.folded[key]) > 1
		letters := classes > 2 && utf8.RuneCountInString(key) == 1 // A and a differ in handwriting and in music
		differs := matters && (p.comparable || p.evidence >= someDifference)
		if wasApart || !merged && (classes < 2 || letters || differs) {
			a.Apart[key] = true
		}
		return wasApart
	})
	for _, p := range pairs {
		d := CaseDoubt{Labels: p.labels, Apart: a.Apart[Fold(p.labels[0])], Differ: p.evidence >= someDifference}
		if d.Apart && !d.Differ || !d.Apart && (d.Differ || p.comparable && p.evidence == noEvidence) {
			a.Doubts = append(a.Doubts, d)
		}
	}
	return a
}

// weigh sets the evidence of the pairs that the sample has.
func (q *CaseQuestion) weigh(pairs []spellingPair) {
	if len(q.Sample) == 0 {
		return
	}
	c := newContrast(q.Sample, q.Readings)
	for i, p := range pairs {
		if q.Sample[p.labels[0]] != nil && q.Sample[p.labels[1]] != nil {
			pairs[i].evidence = c.compare(p.labels)
		}
	}
}

// isLikely asks for three standard errors, since chance gives small samples heavy tails.
func (s separation) isLikely() bool { return s.auc >= 0.6 && s.z >= 3 }

// isClear asks for more, unless hardly any row is on the wrong side.
func (s separation) isClear() bool { return s.auc >= 0.7 && s.z >= 3.5 || s.auc >= 0.95 && s.z >= 2.8 }

// compare returns what the rows say about two spellings.
func (c *contrast) compare(labels [2]string) evidence {
	const enoughRows = 30 // of each spelling, to find a clear difference if there is one
	a := c.rowsOf(func(label string) bool { return label == labels[0] })
	b := c.rowsOf(func(label string) bool { return label == labels[1] })
	others := c.rowsOf(func(label string) bool { return Fold(label) != Fold(labels[0]) })
	both := slices.Sorted(slices.Values(slices.Concat(a, b)))
	telling := slices.DeleteFunc(slices.Clone(c.columns), func(column tokenColumn) bool {
		// A column that may name the source tells the spellings apart far better than their class from the others.
		const times = 3
		return column.ordered || !column.measured && len(others) > 0 &&
			c.separate(a, b, column).auc-0.5 > times*(c.separate(both, others, column).auc-0.5)
	})
	clear := c.separate(a, b, telling...).isClear()
	// One spelling follows the other, and yet the rows are not sorted by their class.
	changes := alternations(a, b)
	successive := 4*changes <= min(len(a), len(b)) && alternations(both, others) > 4*(changes+2)
	switch {
	case successive && !clear:
		return oneClass
	case clear && !successive:
		return twoClasses
	case clear, c.separate(a, b, c.columns...).isLikely():
		return someDifference
	case min(len(a), len(b)) >= enoughRows && c.separate(both, others, c.columns...).isClear():
		return oneClass
	}
	return noEvidence
}
