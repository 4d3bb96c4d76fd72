package dictionary

import (
	"bytes"
	"iter"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/storage/scratch"
)

// Lists are the long lists of names that one JSON text leaves out. The text has a Reference in place of each. The JSON of
// Lists only says where in the Parts they are, so whoever decodes it must replace the Parts by ones with content.
//
// A nil *Lists has no lists. Once complete, Lists are safe for concurrent use.
type Lists struct {
	Parts []*Part
	Lists []placedList

	expand panics.Once
	whole  []byte
	memory *scratch.Region // of whole
}

// placedList is a Merged with the places of its runs instead of the runs.
type placedList struct {
	Merged
	Places []runPlace
}

type runPlace struct{ Part, At, Size int }

// NewLists returns Lists in which list i has the Reference i. The order of their runs does not affect the result.
func NewLists(lists []*Merged) *Lists {
	s, numbers := new(Lists), map[PartName]int{}
	for _, l := range lists {
		placed := placedList{Merged: *l}
		placed.Runs = nil
		for _, r := range storedInOrder(l.Runs) {
			if _, known := numbers[r.part.PartName]; !known {
				numbers[r.part.PartName] = len(s.Parts)
				s.Parts = append(s.Parts, r.part)
			}
			placed.Places = append(placed.Places, runPlace{numbers[r.part.PartName], r.at, len(r.Run)})
		}
		s.Lists = append(s.Lists, placed)
	}
	return s
}

// storedInOrder returns the runs that are not empty, each in a Part, ordered by their content.
func storedInOrder(runs []StoredRun) []StoredRun {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r StoredRun) bool { return len(r.Run) == 0 })
	for i, r := range runs {
		if r.part == nil {
			runs[i] = r.Store()
		}
	}
	slices.SortFunc(runs, func(a, b StoredRun) int { return bytes.Compare(a.Run, b.Run) })
	return runs
}

// Open returns the lists. The error is Corrupt if the Parts lack one of their runs.
func (s *Lists) Open() (lists []*Merged, err error) {
	if s == nil {
		return nil, nil
	}
	for _, placed := range s.Lists {
		for _, p := range placed.Places {
			run, ok := StoredRun{}, p.Part >= 0 && p.Part < len(s.Parts)
			if ok {
				run, ok = s.Parts[p.Part].RunAt(p.At, p.Size)
			}
			if !ok {
				return nil, param.Errorf(param.Corrupt, "part %d of the dictionaries is missing or too short", p.Part)
			}
			placed.Runs = append(placed.Runs, run)
		}
		lists = append(lists, &placed.Merged)
	}
	return lists, nil
}

// JSONBytes returns how many bytes the lists take when they are written out.
func (s *Lists) JSONBytes() (size int) {
	for i := 0; s != nil && i < len(s.Lists); i++ {
		size += Names{Totals: s.Lists[i].Totals}.JSONSize()
	}
	return size
}

// Whole returns the text to which s belongs with all its lists written out. The Parts must have their content. The first
// call computes the result, which is valid while s is reachable.
func (s *Lists) Whole(text []byte) []byte {
	if s == nil {
		return text
	}
	lists, err := s.Open()
	if err != nil {
		panic(err)
	}
	s.expand.Do(func() {
		names := buffer.Map(lists, func(l *Merged) Names { return Names{l.Totals, l.All} })
		s.whole, s.memory = scratch.Make(ExpandedSize(text, names), func(whole []byte) { Expand(whole, text, names) })
	})
	return s.whole
}

// ReferencePrefix begins each Reference. It cannot occur within a JSON string, where the quotes would be escaped.
const ReferencePrefix = `[{"list":`

// Reference returns the JSON that stands for list i.
func Reference(i int) string { return ReferencePrefix + strconv.Itoa(i) + "}]" }

// Names is a list that can be read in order.
type Names struct {
	Totals
	All iter.Seq[[]byte]
}

// JSONSize returns how many bytes AppendJSON appends.
func (l Names) JSONSize() int { return len("[]") + l.JSONBytes + max(0, l.Names-1) }

// AppendJSON appends the list as a JSON array.
func (l Names) AppendJSON(text []byte) []byte {
	text = append(text, '[')
	begin, plain := len(text), l.JSONBytes == l.Bytes+l.Names*len(`""`)
	for name := range l.All {
		if len(text) > begin {
			text = append(text, ',')
		}
		if plain {
			text = append(append(append(text, '"'), name...), '"')
		} else {
			text = appendName(text, name)
		}
	}
	return append(text, ']')
}

// ExpandedSize returns the length of the result of Expand.
func ExpandedSize(text []byte, lists []Names) int {
	size := len(text)
	for i, l := range lists {
		size += l.JSONSize() - len(Reference(i))
	}
	return size
}

// Expand copies text to dst, with each list in place of its Reference. The references must be in ascending order. Since
// the sizes are known, several cores write the lists straight to their places.
func Expand(dst, text []byte, lists []Names) {
	places, work := make([][]byte, len(lists)), len(dst)
	for i, l := range lists {
		before, after, found := bytes.Cut(text, []byte(Reference(i)))
		if !found {
			panic("dictionary: a text lacks the reference to one of its lists")
		}
		dst = dst[copy(dst, before):]
		places[i], dst, text = dst[:0:l.JSONSize()], dst[l.JSONSize():], after
	}
	copy(dst, text)
	parallel.Do(len(lists), work, func(i int) {
		if len(lists[i].AppendJSON(places[i])) != cap(places[i]) {
			panic("dictionary: a list differs from its totals")
		}
	})
}
