package fitting

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// separatorStats counts the cells of a column of lists that have each of cell.Separators, and no brackets or bars.
type separatorStats [len(cell.Separators)]int64

// add counts a cell, and returns the first of the separators that it has, or "".
func (s *separatorStats) add(text []byte) (first string) {
	for i := range s {
		if cell.HasSeparator(text, cell.Separators[i]) {
			s[i]++
			first = cmp.Or(first, cell.Separators[i:i+1])
		}
	}
	return first
}

func (s *separatorStats) merge(t *separatorStats) {
	for i := range s {
		s[i] += t[i]
	}
}

func (s *separatorStats) code(c *stats.Codec) {
	for i := range s {
		c.Counts(&s[i])
	}
}

// choose returns the separator of the column, or "" for brackets and bars, which so many cells have. A rare character
// is a part of an element, and so is a blank in a column with bars, as in "Film Noir".
func (s *separatorStats) choose(lists int64) string {
	const rarity = 10
	most := slices.Max(s[:])
	if lists*rarity >= most {
		return ""
	}
	at := slices.IndexFunc(s[:], func(n int64) bool { return n*rarity >= most })
	return cell.Separators[at : at+1]
}

// paddingStats tells whether the lists of a column of ids are padded already, with the id zero or minusOne.
type paddingStats struct {
	zero, minusOne fillerStats
	// longest is the length of the longest list that ends with the id 0.
	longest int64
}

// fillerStats counts the lists that begin or end with two of an id, and those that have it between other ids.
type fillerStats struct{ ends, inside int64 }

func (s *paddingStats) add(list *cell.List) {
	s.zero.add(list, feature.PaddingID)
	s.minusOne.add(list, "-1")
	if n := list.Len(); n > 0 && isID(list.At(n-1), feature.PaddingID) {
		s.longest = max(s.longest, int64(n))
	}
}

func isID(element []byte, id string) bool {
	return len(element) > 0 && element[0] == id[0] && string(cell.TrimZeroFraction(element)) == id
}

func (s *fillerStats) add(list *cell.List, id string) {
	first, end := 0, list.Len()
	for first < end && isID(list.At(first), id) {
		first++
	}
	for first < end && isID(list.At(end-1), id) {
		end--
	}
	s.ends += int64(bit(first >= 2 || list.Len()-end >= 2))
	for i := first; i < end; i++ {
		if isID(list.At(i), id) {
			s.inside++
			return
		}
	}
}

// pads reports whether the id only fills up the lists, of which there are so many.
func (s *fillerStats) pads(lists int64) bool {
	const leastShare = 100 // one in so many; an ordinary id may happen to be repeated at the end of a few
	return s.inside == 0 && s.ends > 0 && s.ends*leastShare >= lists
}

func (s *paddingStats) merge(t *paddingStats) {
	s.zero.ends += t.zero.ends
	s.zero.inside += t.zero.inside
	s.minusOne.ends += t.minusOne.ends
	s.minusOne.inside += t.minusOne.inside
	s.longest = max(s.longest, t.longest)
}

func (s *paddingStats) code(c *stats.Codec) {
	c.Counts(&s.zero.ends, &s.zero.inside, &s.minusOne.ends, &s.minusOne.inside, &s.longest)
}

// fault says why the padding of so many lists would reach the model as something else, or returns "".
func (s *paddingStats) fault(in *feature.ModuleInput, lists int64) string {
	switch {
	case s.minusOne.pads(lists):
		return fmt.Sprintf("column %s has lists that are padded with -1, which would be an ordinary id: remove the "+
			"padding or pad with 0, and let the model take 0 for padding", in.Name)
	case s.zero.pads(lists) && s.longest > int64(in.Length):
		return fmt.Sprintf("column %s has lists that are padded on the right, so their last %d elements would be "+
			"padding in place of ids: remove it, or set model.lengths.%[1]s to %[3]d", in.Name, in.Length, s.longest)
	}
	return ""
}

// padsWithZero reports whether the id 0 is padding in a dictionary: because one of its tables says so, as padding_idx=0
// does in PyTorch, or because its lists show it.
func padsWithZero(f *Fit, dictionary int) bool {
	if f.plan.config.Rules.IsFrozen() {
		return false
	}
	for i, in := range f.plan.config.Inputs {
		s := &f.AllRows().module.inputs[i]
		if in.Dictionary == dictionary && s.padding.zero.pads(s.cells) {
			return true
		}
	}
	return slices.ContainsFunc(f.plan.tables[dictionary], func(name string) bool {
		return slices.Contains(f.plan.spec.Module.Padded, name)
	})
}
