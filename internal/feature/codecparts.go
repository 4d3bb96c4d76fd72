package feature

import (
	"math"
	"slices"

	"parley/internal/param"
)

func (s *rowLocation) code(c *Codec) {
	s.row = c.Count(s.row)
	s.file = int(c.Count(int64(s.file)))
	s.line = c.Count(s.line)
}

func (l *labelStats) code(c *Codec) {
	l.more, l.many = c.Flag(l.more), c.Flag(l.many)
	for _, example := range []*labelExample{&l.number1, &l.name1} {
		example.text = c.Text(example.text)
		example.at.code(c)
	}
	l.least.value = float32(c.Float(float64(l.least.value)))
	l.least.at.code(c)
	codeNumber := func(bits uint32) uint32 {
		wide := c.Count(int64(bits))
		x := float64(math.Float32frombits(uint32(wide)))
		c.Require(wide <= math.MaxUint32 && !tooLarge(x))
		l.parts = l.parts || x != math.Trunc(x)
		return uint32(wide)
	}
	codeCount := func(n *labelCount) *labelCount {
		if c.Decoding() {
			n = new(labelCount)
		}
		n.rows = c.Count(n.rows)
		n.first.code(c)
		return n
	}
	CodeMap(c, l.numbers, codeNumber, codeCount)
	CodeMap(c, l.names, c.Text, codeCount)
	c.Require(max(len(l.numbers), len(l.names)) <= param.MaxLabels)
	c.Require((!l.more || len(l.numbers) == 0) && (!l.many || len(l.names) == 0))
}

// Code encodes or decodes m.
func (m *momentStats) Code(c *Codec) {
	c.Counts(&m.present, &m.missing)
	m.total.Code(c)
	m.squares.Code(c)
	m.extremes.code(c, m.present)
}

// Code encodes or decodes q.
func (q *quantileSketch) Code(c *Codec) {
	q.dropped = uint(c.Count(int64(q.dropped)))
	values := codeValueCounts(c, q.sorted())
	if !c.Decoding() {
		return
	}
	c.Require(q.dropped == gridBits || q.dropped < gridBits && len(values) <= maxExact)
	for _, v := range values {
		bits := math.Float64bits(v.value)
		c.Require(v.rows > 0 && q.rounded(bits) == bits)
		q.add(v.value, v.rows)
	}
}

func (d *categoryCounts) code(c *Codec) {
	d.full = c.Flag(d.full)
	n := c.Len(len(d.counts), 3)
	if c.Decoding() {
		d.decodeEntries(c, n)
		return
	}
	for _, id := range d.names.Sorted() {
		c.Bytes(d.names.Key(int(id)))
		c.Count(d.counts[id])
		c.Count(d.heldOut(int(id)))
	}
}

func (d *categoryCounts) decodeEntries(c *Codec, n int) {
	d.counts = make([]int64, 0, min(n, d.limit))
	for id := range n {
		name := c.Bytes(nil)
		ascending := id == 0 || string(name) > string(d.names.Key(id-1))
		c.Require(ascending && !d.full && d.admit(name))
		if c.Failed() {
			return
		}
		d.names.Append(name)
		d.counts[id] = c.Count(0)
		if held := c.Count(0); held > 0 {
			d.addHeld(id, held)
		}
	}
}

func (s *columnStats) code(c *Codec) {
	c.Counts(&s.missing, &s.numbers)
	s.least, s.most = c.Float(s.least), c.Float(s.most)
	s.total.Code(c)
	s.times.code(c)
}

// code stores the differences of the sorted codes.
func (u *uniquenessCheck) code(c *Codec) {
	slices.Sort(u.codes)
	u.overflow = c.Flag(u.overflow)
	n := c.Len(len(u.codes), 1)
	c.Require(n <= maxUnique && (n == 0 || !u.overflow))
	u.codes = resized(u.codes, min(n, maxUnique))
	previous := uint64(0)
	for i, code := range u.codes {
		u.codes[i] = previous + c.Uvarint(code-previous)
		c.Require(u.codes[i] >= previous)
		previous = u.codes[i]
	}
}
