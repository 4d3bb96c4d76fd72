package coltype

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// A speller returns the label of a row, given its position and its true class from 0 to 2.
type speller func(row, class int) string

// caseQuestion has rows with two features that tell three classes apart, a row number, and the name of a source.
func caseQuestion(seed uint64, rows int, spell speller, source func(row int) int) *CaseQuestion {
	r, q := rand.New(rand.NewPCG(seed, 1)), &CaseQuestion{Rows: map[string]int64{}, Readings: make([]cell.Reading, 4)}
	labels, table := make([]string, rows), make([][]string, rows)
	for row := range rows {
		class := r.IntN(3)
		labels[row] = spell(row, class)
		q.Rows[labels[row]]++
		table[row] = []string{fmt.Sprint(2*float64(class) + r.NormFloat64()),
			fmt.Sprint(2*float64(class%2) + r.NormFloat64()), fmt.Sprint(row), fmt.Sprint("source", source(row))}
	}
	q.Sample = NewLabelSample(CaseVariants(q.Rows))
	for row, label := range labels {
		q.Sample.Add(label, int64(row), 4, func(column int) string { return table[row][column] })
	}
	return q
}

func half(row int) int      { return row / 300 }
func alternate(row int) int { return row % 2 }

// upperIf spells three classes in upper case in some rows.
func upperIf(test func(row int) int) speller {
	return func(row, class int) string {
		name := []string{"low", "mid", "top"}[class]
		if test(row) == 1 {
			return strings.ToUpper(name)
		}
		return name
	}
}

func vowels(_, class int) string { return []string{"hid", "hId", "had"}[class] }

func TestTheRowsDecideTheCase(t *testing.T) {
	rare := func(row int) int { return row % 20 }
	for _, c := range []struct {
		name         string
		q            *CaseQuestion
		apart, doubt bool
	}{
		{"classes", caseQuestion(1, 600, vowels, half), true, false},
		{"few rows of classes", caseQuestion(1, 75, vowels, half), true, false},
		{"too few rows", caseQuestion(1, 15, vowels, half), false, true},
		{"slips", caseQuestion(1, 600, upperIf(rare), half), false, false},
		{"careless throughout", caseQuestion(1, 600, upperIf(alternate), half), false, false},
		{"two files", caseQuestion(1, 600, upperIf(half), half), false, false},
		{"two sources, interleaved", caseQuestion(1, 600, upperIf(alternate), alternate), false, true},
	} {
		if a := c.q.Answer(); len(a.Apart) > 0 != c.apart || len(a.Doubts) > 0 != c.doubt {
			t.Errorf("%s: %+v", c.name, a)
		}
	}
}

func TestTheJobDecidesTheCase(t *testing.T) {
	q := caseQuestion(1, 600, vowels, half)
	q.Binary = true
	if a := q.Answer(); len(a.Apart) > 0 || len(a.Doubts) != 1 || !a.Doubts[0].Differ {
		t.Errorf("a binary model has %+v", a)
	}
	for given, apart := range map[string]int{MergeCase: 0, KeepCase: 1} {
		q.Given = given
		if a := q.Answer(); len(a.Apart) != apart || a.Doubts != nil {
			t.Errorf("%s gives %+v", given, a)
		}
	}
}

func TestSlipsRarelyLookLikeClasses(t *testing.T) {
	differ := 0
	for seed := range uint64(60) {
		a := caseQuestion(seed, 240, upperIf(func(row int) int { return row % (7 + int(seed)%10) }), half).Answer()
		if len(a.Apart) > 0 {
			t.Errorf("seed %d: %+v", seed, a)
		}
		if slices.ContainsFunc(a.Doubts, func(d CaseDoubt) bool { return d.Differ }) {
			differ++
		}
	}
	if differ > 2 {
		t.Errorf("the spellings differ in %d samples", differ)
	}
}

func TestLabelSamplesMergeInAnyOrder(t *testing.T) {
	sampleOf := func(first, step int) LabelSample {
		s := NewLabelSample([]string{"A", "a"})
		for row := first; row < 2000; row += step {
			s.Add([]string{"a", "A ", "b"}[row%3], int64(row), 1, func(int) string { return fmt.Sprint(row) })
		}
		return s
	}
	encoder, merged := stats.NewEncoder(nil), NewLabelSample([]string{"A", "a"})
	sampleOf(1, 2).Code(encoder)
	merged.Code(stats.NewDecoder(encoder.Encoded()))
	merged.Merge(sampleOf(0, 2))
	if !reflect.DeepEqual(merged, sampleOf(0, 1)) {
		t.Error("two halves differ from the whole")
	}
}
