package jsonl

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// pathNode is a node in the tree of keys that lead to requested fields.
type pathNode struct {
	p      *Parser
	name   string // the whole path from the root, joined by dots
	key    string // the last part of name
	kids   map[string]*pathNode
	items  []*pathNode // the kids that are elements of an array, by their position
	leaves []pathLeaf
	seen   uint64
	isList bool // see Parser.Lists

	// latest is the kid that was met last, and follower the sibling that came after this node. Most lines have their
	// keys in the same order, so that spares looking them up.
	latest, follower *pathNode

	// folded has the kids that lead to fields of Parser.AnyCase, by their folded keys. lengths has a bit for the length
	// of each of these keys, modulo 64, so that most other keys need not be folded.
	folded  map[string]*pathNode
	lengths uint64
}

// pathLeaf is a requested field that ends at a pathNode.
type pathLeaf struct {
	column  int
	whole   bool
	anyCase bool
}

// build makes the tree of pathNodes for the fields in p.Want.
func (p *Parser) build() {
	p.built, p.root = slices.Clone(p.Want), &pathNode{p: p, latest: new(pathNode)}
	p.cells = make([]valueSpan, len(p.Want))
	for column, name := range p.Want {
		anyCase := p.AnyCase != nil && p.AnyCase(name)
		n := p.root.kid(name, anyCase)
		n.leaves = append(n.leaves, pathLeaf{column, true, anyCase})
		keys := strings.Split(name, ".")
		if len(keys) == 1 {
			continue
		}
		n = p.root
		for _, key := range keys {
			n = n.kid(key, anyCase)
		}
		n.leaves = append(n.leaves, pathLeaf{column, false, anyCase})
	}
}

// kid returns the node of a key below n, and makes it if there is none. With anyCase, other spellings lead to it too.
func (n *pathNode) kid(key string, anyCase bool) *pathNode {
	k := n.kids[key]
	if k == nil {
		k = n.newKid(key)
	}
	if anyCase {
		fold := table.Fold(key)
		n.folded[fold] = k
		n.lengths |= 1 << (len(fold) % 64)
	}
	return k
}

func (n *pathNode) newKid(key string) *pathNode {
	if n.kids == nil {
		n.kids, n.folded = map[string]*pathNode{}, map[string]*pathNode{}
	}
	k := &pathNode{p: n.p, name: key, key: key, latest: new(pathNode)}
	if n.name != "" {
		k.name = n.name + "." + key
	}
	k.isList = n.p.Lists != nil && n.p.Lists(k.name)
	n.kids[key] = k
	if i, err := strconv.Atoi(key); n.p.Arrays && err == nil && 0 <= i && i < maxFields && strconv.Itoa(i) == key {
		n.items = append(n.items, make([]*pathNode, max(0, i+1-len(n.items)))...)
		n.items[i] = k
	}
	return k
}

// member implements memberHandler. It consumes a member's value, and records its position if the field is requested.
func (n *pathNode) member(s *scanner, start, end int, escapedKey bool, depth int) bool {
	key := s.text[start:end]
	if escapedKey {
		p := n.p
		p.key = append(p.key[:0], key...)
		key = p.key[:unescape(p.key, key)]
	}
	k := n.latest.follower
	if k == nil || k.key != string(key) {
		if k = n.kids[string(key)]; k == nil {
			return n.respelledMember(s, key, depth)
		}
		n.latest.follower = k
	}
	n.latest = k
	if k.p.respelled == 0 {
		if k.seen == k.p.line && k.p.twice == nil {
			k.p.twice = k
		}
		k.seen = k.p.line
	}
	return k.value(s, depth)
}

// respelledMember is member for a key that no requested field has exactly.
func (n *pathNode) respelledMember(s *scanner, key []byte, depth int) bool {
	isBare := func(c byte) bool { return ' ' < c && c < utf8.RuneSelf } // folding keeps the length of such keys
	if len(key) == 0 || n.lengths == 0 || n.lengths>>(len(key)%64)&1 == 0 && isBare(key[0]) && isBare(key[len(key)-1]) {
		return s.value(depth, nil)
	}
	k := n.folded[table.Fold(string(key))]
	if k == nil {
		return s.value(depth, nil)
	}
	n.p.respelled++
	ok := k.value(s, depth)
	n.p.respelled--
	return ok
}

func (n *pathNode) value(s *scanner, depth int) bool {
	c, ok := valueSpan{start: s.i, kind: simple}, true
	switch s.text[s.i] {
	case '"':
		var hasEscapes bool
		if c.start, c.end, hasEscapes, ok = s.quoted(); hasEscapes {
			c.kind = escaped
		}
		if ok && n.items != nil && n.p.Vectors[n.name] > 0 {
			n.splitVector(s.text[c.start:c.end])
			return true
		}
		n.note(c)
		return ok
	case '{':
		c.kind = object
		if n.kids != nil {
			ok = s.value(depth, n)
			n.note(c)
			return ok
		}
	case '[':
		c.kind = array
		if n.items != nil {
			n.note(c)
			length := 0
			ok = s.elements(depth+1, func(i int) bool {
				length++
				if i < len(n.items) && n.items[i] != nil {
					return n.items[i].value(s, depth+1)
				}
				return s.value(depth+1, nil)
			})
			n.checkLength(length)
			return ok
		}
		if n.isList {
			c.kind = simple
		} else if n.p.Tags != nil && n.p.Tags(n.name) {
			c.kind = escaped
		}
	case 'n', 'N':
		c.kind = none
	}
	ok = s.value(depth, nil)
	c.end = s.i
	n.note(c)
	return ok
}

// splitVector records the elements of a vector that a string holds. They are written after the end of the text.
func (n *pathNode) splitVector(quoted []byte) {
	p := n.p
	p.key = append(p.key[:0], quoted...)
	vector, err := cell.AppendVector(nil, p.key[:unescape(p.key, quoted)])
	if err != nil {
		p.badLength = table.WhyNoVector(n.name, err)
		return
	}
	n.checkLength(len(vector))
	p.copyText()
	for i, x := range vector[:min(len(vector), len(n.items))] {
		if n.items[i] != nil && !math.IsNaN(x) {
			start := len(p.clean)
			p.clean = table.AppendNumber(p.clean, x)
			n.items[i].note(valueSpan{start: start, end: len(p.clean), kind: simple})
		}
	}
}

// note records c as the value of the requested fields that end at n. A key that spells the whole name, such as
// "user.age", takes precedence over nested keys, and the exact spelling over others.
func (n *pathNode) note(c valueSpan) {
	if n.items != nil && (c.kind == simple || c.kind == escaped) {
		n.checkLength(1)
	}
	for _, l := range n.leaves {
		cell := &n.p.cells[l.column]
		c.whole = l.whole
		switch {
		case n.p.respelled == 0:
			if c.spelling = exact; l.whole || !cell.whole || cell.spelling != exact {
				*cell = c
			}
		case !l.anyCase || cell.spelling == exact:
		case cell.spelling == unspelled:
			c.spelling = otherCase
			*cell = c
		default:
			cell.spelling = ambiguous
		}
	}
}

// checkLength makes the line a bad row if n is a vector of another length. An empty array is a missing vector.
func (n *pathNode) checkLength(length int) {
	if want := n.p.Vectors[n.name]; want > 0 && length > 0 && length != want {
		n.p.badLength = table.WhyBadLength(n.name, length, want)
	}
}
