package feature

import (
	"bytes"
	"hash/maphash"
	"runtime"
	"sync"
	"unicode"
	"unicode/utf8"

	"parley/internal/parse/cell"
	"parley/internal/rows/dictionary"
	"parley/internal/storage/scratch"
)

// A category that the training data lacks stands for a known one if that is the only one that differs from it just in
// case or in surrounding blanks. The functions here find it. They only run once the exact lookup has failed.

// appendFolded appends a name in lower case, without surrounding blanks. Bytes that are not UTF-8 stay as they are.
func appendFolded(dst, name []byte) []byte {
	name = bytes.TrimSpace(name)
	for len(name) > 0 {
		c, size := name[0], 1
		if c < utf8.RuneSelf {
			dst = append(dst, c|byte(bit(c-'A' < 26))<<5)
		} else if r, n := utf8.DecodeRune(name); n > 1 {
			dst = utf8.AppendRune(dst, unicode.ToLower(unicode.ToUpper(r))) // σ and ς have the same capital
			size = n
		} else {
			dst = append(dst, c)
		}
		name = name[size:]
	}
	return dst
}

// foldedBytes is enough for nearly all folded names, which then need no allocation.
const foldedBytes = 64

// mostTwins is how many known names may differ from another one only in case. A few are slips of typing. More show that
// the case has a meaning, as in ids of base 62, where a new id must not get the weight of its twin.
const mostTwins = 100

// caseIndex finds names by their folded spelling. It has no text of its own, and takes 6 bytes for each name that it
// holds. It is immutable.
type caseIndex struct {
	names *dictionary.List
	// exact finds the names that are folded already, which therefore take no slot: lower-case ids and numbers need no
	// table at all. It is nil for a part of a cross.
	exact *dictionary.Frozen
	// A slot is 0 if it is free. Otherwise its low bits are 1 more than a position in names, and the bits of tagMask are
	// from the hash of the folded name.
	slots   []uint32
	tagMask uint32
	memory  *scratch.Region // of slots
	seed    maphash.Seed    // it decides only where a name is, and never what is found
	twins   int             // the names that share their folded spelling with another one
}

// caseIndexes returns, for each part of a feature, a function that builds its caseIndex on the first call. That is nil
// for bins and datetimes. exact is the dictionary of the feature.
func caseIndexes(values *CategoryList, f *Feature, exact *dictionary.Frozen) []func() *caseIndex {
	all := make([]func() *caseIndex, len(f.Parts))
	if len(f.Parts) > 1 {
		exact = nil
	}
	for j, p := range f.Parts {
		if p.Time == "" && p.Bins == nil {
			all[j] = sync.OnceValue(func() *caseIndex { return newCaseIndex(values.list(), j, len(all), exact) })
		}
	}
	return all
}

// newCaseIndex indexes one part of the categories of a feature. It returns nil if their case has a meaning.
func newCaseIndex(names *dictionary.List, part, parts int, exact *dictionary.Frozen) *caseIndex {
	x := &caseIndex{names: names, exact: exact, seed: maphash.MakeSeed(), tagMask: ^uint32(0)}
	for uint32(names.Len())&x.tagMask != 0 {
		x.tagMask <<= 1
	}
	var folded []byte
	each := func(visit func(at int)) {
		for at := part; at < names.Len() && x.twins <= mostTwins; at += parts {
			folded = appendFolded(folded[:0], names.Key(at))
			if exact == nil || !bytes.Equal(folded, names.Key(at)) {
				visit(at)
			}
		}
	}
	n := 0
	each(func(int) { n++ })
	_, x.memory = scratch.Make(n+n/2+1, func(slots []uint32) {
		x.slots = slots
		x.twins = 0
		each(func(at int) { x.add(at, folded) })
	})
	if x.twins > mostTwins {
		return nil
	}
	x.memory.AdviseRandom()
	return x
}

// add gives the name at a position a slot, unless an equal name has one.
func (x *caseIndex) add(at int, folded []byte) {
	m := x.search(x.names.Key(at), folded)
	if m.equal < 0 {
		x.twins += min(1, m.count)
		x.slots[m.free] = m.tag | uint32(at+1)
	}
}

// caseMatches are the known names that have one folded spelling.
type caseMatches struct {
	count     int
	last      int    // the position of one of them
	equal     int    // the position of the one that is spelled as was asked, or -1
	free, tag uint32 // the slot that a further one would get, and the bits of its hash
}

func (m *caseMatches) add(at int, isEqual bool) {
	m.count++
	m.last = at
	if isEqual {
		m.equal = at
	}
}

func (x *caseIndex) search(name, folded []byte) caseMatches {
	m := caseMatches{equal: -1}
	if x.exact != nil {
		if at := x.exact.Find(folded); at >= 0 {
			m.add(at, bytes.Equal(name, folded))
		}
	}
	hash := maphash.Bytes(x.seed, folded)
	m.tag = uint32(hash) & x.tagMask
	m.free = uint32(hash >> 32 * uint64(len(x.slots)) >> 32)
	var memory [foldedBytes]byte
	for slot := x.slots[m.free]; slot != 0; slot = x.slots[m.free] {
		if at := int(slot&^x.tagMask) - 1; slot&x.tagMask == m.tag {
			if known := x.names.Key(at); bytes.Equal(appendFolded(memory[:0], known), folded) {
				m.add(at, bytes.Equal(known, name))
			}
		}
		if m.free++; int(m.free) == len(x.slots) {
			m.free = 0
		}
	}
	runtime.KeepAlive(x.memory)
	return m
}

// find returns the position of the name itself, or else of the only name that has its folded spelling, or -1. x may be
// nil.
func (x *caseIndex) find(name []byte) int {
	if x == nil {
		return -1
	}
	var memory [foldedBytes]byte
	switch m := x.search(name, appendFolded(memory[:0], name)); {
	case m.equal >= 0:
		return m.equal
	case m.count == 1:
		return m.last
	case m.count > 1: // " Oslo" is Oslo, also beside OSLO
		return x.search(bytes.TrimSpace(name), appendFolded(memory[:0], name)).equal
	}
	return -1
}

// findInAnyCase returns the position of the category of a plain feature that a name means, or -1. The index must lack
// the name itself.
func (x categoryIndex) findInAnyCase(name []byte) int {
	if len(x.anyCase) != 1 || x.anyCase[0] == nil {
		return -1
	}
	index := x.anyCase[0]()
	if index == nil || len(index.slots) == 1 && isFoldedASCII(name) { // the usual miss: a new id among such ids
		return -1
	}
	return index.find(name)
}

// isFoldedASCII reports whether a name has only printable ASCII characters, and neither spaces nor capitals.
func isFoldedASCII(name []byte) bool {
	for _, c := range name {
		if c <= ' ' || c-'A' < 26 {
			return false
		}
	}
	return cell.IsASCII(name)
}

// inKnownCase returns the known value of one part of a cross that a value means, or else the value itself. The caller
// must not change it.
func (x categoryIndex) inKnownCase(part int, value []byte) []byte {
	if x.anyCase == nil || x.anyCase[part] == nil {
		return value
	}
	index := x.anyCase[part]()
	if at := index.find(value); at >= 0 {
		return index.names.Key(at)
	}
	return value
}
