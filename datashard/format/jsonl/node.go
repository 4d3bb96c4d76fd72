package jsonl

import (
	"slices"
	"strconv"
	"strings"

	"parley/internal/rows/table"
)

// pathNode is a node in the tree of keys that lead to requested fields.
type pathNode struct {
	p      *Parser
	name   string // the whole path from the root, joined by dots
	kids   map[string]*pathNode
	items  []*pathNode // the kids that are elements of an array, by their position
	leaves []pathLeaf
	seen   uint64
}

// pathLeaf is a requested field that ends at a pathNode.
type pathLeaf struct {
	column int
	whole  bool
}

// build makes the tree of pathNodes for the fields in p.Want.
func (p *Parser) build() {
	p.built, p.root = slices.Clone(p.Want), &pathNode{p: p}
	p.cells = make([]valueSpan, len(p.Want))
	for column, name := range p.Want {
		n := p.root.kid(name)
		n.leaves = append(n.leaves, pathLeaf{column, true})
		keys := strings.Split(name, ".")
		if len(keys) == 1 {
			continue
		}
		n = p.root
		for _, key := range keys {
			n = n.kid(key)
		}
		n.leaves = append(n.leaves, pathLeaf{column, false})
	}
}

// kid returns the node of a key below n, and makes it if there is none.
func (n *pathNode) kid(key string) *pathNode {
	if k := n.kids[key]; k != nil {
		return k
	}
	if n.kids == nil {
		n.kids = make(map[string]*pathNode)
	}
	k := &pathNode{p: n.p, name: key}
	if n.name != "" {
		k.name = n.name + "." + key
	}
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
	k := n.kids[string(key)]
	if k == nil {
		return s.value(depth, nil)
	}
	if k.seen == k.p.line && k.p.twice == nil {
		k.p.twice = k
	}
	k.seen = k.p.line
	return k.value(s, depth)
}

func (n *pathNode) value(s *scanner, depth int) bool {
	c, ok := valueSpan{start: s.i, kind: simple}, true
	switch s.text[s.i] {
	case '"':
		var hasEscapes bool
		if c.start, c.end, hasEscapes, ok = s.quoted(); hasEscapes {
			c.kind = escaped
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
		if n.p.Tags != nil && n.p.Tags(n.name) {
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

// note records c as the value of the requested fields that end at n. A key that spells the whole name, such as
// "user.age", takes precedence over nested keys.
func (n *pathNode) note(c valueSpan) {
	if n.items != nil && (c.kind == simple || c.kind == escaped) {
		n.checkLength(1)
	}
	for _, l := range n.leaves {
		if c.whole = l.whole; l.whole || !n.p.cells[l.column].whole {
			n.p.cells[l.column] = c
		}
	}
}

// checkLength makes the line a bad row if n is a vector of another length. An empty array is a missing vector.
func (n *pathNode) checkLength(length int) {
	if want := n.p.Vectors[n.name]; want > 0 && length > 0 && length != want {
		n.p.badLength = table.WhyBadLength(n.name, length, want)
	}
}
