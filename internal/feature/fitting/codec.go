package fitting

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"math"
	"slices"
	"strings"

	"github.com/twmb/murmur3"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// A marshaled Fit consists of fitMagic, which ends with the format's version, the plan's fingerprint, the values that
// Fit.code lists, and the CRC32C of all that.
const fitMagic = "PFIT\x08"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// fingerprint is a hash of all that the meaning of a Fit depends on.
func (p *Plan) fingerprint() uint64 {
	// The plan always marshals, since Compile rejects NaN and infinity.
	text := panics.Must(json.Marshal([]any{p.config, p.sparse, p.names, p.terms, p.limits, p.unique,
		p.config.Rules, p.spec.Kinds, p.spec.Commas, p.spec.Target, p.spec.HoldsOut(), p.spec.LikelyTimes}))
	return murmur3.Sum64(append(text, strings.Join(p.spec.CaseVariants, "\x00")...))
}

// FitHeader returns the beginning of a marshaled Fit, which identifies its format and p.
func (p *Plan) FitHeader() []byte {
	return binary.LittleEndian.AppendUint64([]byte(fitMagic), p.fingerprint())
}

// MarshalBinary writes f. Equal Fits have equal bytes, apart from the order of the ids of events.
func (f *Fit) MarshalBinary() ([]byte, error) {
	c := stats.NewEncoder(f.plan.FitHeader())
	f.code(c)
	if f.terms != nil {
		terms, err := f.terms.MarshalBinary()
		if err != nil {
			return nil, err
		}
		c.Bytes(terms)
	}
	return binary.LittleEndian.AppendUint32(c.Encoded(), crc32.Checksum(c.Encoded(), castagnoli)), nil
}

// DecodeFit is the inverse of Fit.MarshalBinary. Its error is Corrupt, or Invalid if data belongs to another Plan.
func (p *Plan) DecodeFit(data []byte) (*Fit, error) {
	const header = len(fitMagic) + 8
	end := len(data) - crc32.Size
	switch {
	case end < len(fitMagic) || string(data[:len(fitMagic)]) != fitMagic:
		return nil, param.Errorf(param.Corrupt, "the feature statistics have an unknown format or version: if nodes run different releases, upgrade all of them and submit the job again")
	case end < header || crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]):
		return nil, errDamaged
	case binary.LittleEndian.Uint64(data[len(fitMagic):]) != p.fingerprint():
		return nil, param.Errorf(param.Invalid, "the feature statistics belong to a different plan: the data and the job must be the same on all nodes")
	}
	f := p.NewFit()
	c := stats.NewDecoder(data[header:end])
	f.code(c)
	if f.terms != nil {
		if err := f.terms.UnmarshalBinary(c.Bytes(nil)); err != nil {
			return nil, err
		}
	}
	if !c.Complete() || f.good() < 0 {
		return nil, errDamaged
	}
	return f, nil
}

var errDamaged = param.Errorf(param.Corrupt, "the feature statistics are corrupt")

// code encodes or decodes all statistics except those of terms.
func (f *Fit) code(c *stats.Codec) {
	c.Counts(&f.rows, &f.nonzeros)
	f.largestColumn = c.Count(f.largestColumn+1) - 1
	stats.CodeMap(c, f.bad, c.Text, c.Positive)
	f.labels.code(c)
	f.largestValue.code(c)
	c.Counts(&f.weightless)
	f.features.code(c)
	f.columns.code(c)
	f.module.code(c)
	if f.held != nil {
		f.held.code(c)
		c.Require(f.held.good() >= 0)
	}
	if f.events != nil {
		f.events.users.code(c)
		f.events.items.code(c)
	}
}

func (l *LabelFit) code(c *stats.Codec) {
	l.rounded.code(c)
	l.exact.code(c)
	if l.cases != nil {
		l.cases.Code(c)
	}
}

func (ff *featureFit) code(c *stats.Codec) {
	for i := range ff.listed {
		g, parts := &ff.listed[i], len(ff.binding.Features[i].Parts)
		g.moments.Code(c)
		g.quantiles.Code(c)
		g.dictionary.code(c)
		g.coarse = c.Flag(g.coarse)
		if c.Decoding() && !c.Failed() && parts > 1 {
			c.Require(g.dictionary.splits(parts))
		}
	}
	for i := range ff.auto {
		ff.auto[i].code(c)
	}
}

func (cf *columnFit) code(c *stats.Codec) {
	cf.Code(c)
	for i := range cf.stats {
		cf.stats[i].code(c)
		if len(cf.plan.config.Unreadable) > 0 {
			c.Counts(&cf.stats[i].unreadable)
			cf.stats[i].markers.code(c)
		}
	}
	cf.unique.code(c)
}

// splits reports whether all keys are valid combinations with the given number of parts.
func (d *categoryCounts) splits(parts int) bool {
	for id := range d.byID {
		name, ok := d.names.Key(id), true
		for range parts {
			if _, name, ok = cutPart(name); !ok {
				return false
			}
		}
		if len(name) > 0 {
			return false
		}
	}
	return true
}

func (s *rowLocation) code(c *stats.Codec) {
	s.row = c.Count(s.row)
	s.file = int(c.Count(int64(s.file)))
	s.line = c.Count(s.line)
}

func (l *labelStats) code(c *stats.Codec) {
	l.tooManyNumbers, l.tooManyNames = c.Flag(l.tooManyNumbers), c.Flag(l.tooManyNames)
	for _, example := range []*labelExample{&l.firstNumber, &l.firstName} {
		example.text = c.Text(example.text)
		example.at.code(c)
	}
	l.least.value = float32(c.Float(float64(l.least.value)))
	l.least.at.code(c)
	codeNumber := func(bits uint32) uint32 {
		wide := c.Count(int64(bits))
		x := float64(math.Float32frombits(uint32(wide)))
		c.Require(wide <= math.MaxUint32 && !cell.TooLarge(x))
		l.fractions = l.fractions || x != math.Trunc(x)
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
	stats.CodeMap(c, l.numbers, codeNumber, codeCount)
	stats.CodeMap(c, l.names, c.Text, codeCount)
	c.Require(max(len(l.numbers), len(l.names)) <= param.MaxLabels)
	c.Require((!l.tooManyNumbers || len(l.numbers) == 0) && (!l.tooManyNames || len(l.names) == 0))
}

func (d *categoryCounts) code(c *stats.Codec) {
	d.full = c.Flag(d.full)
	n := c.Len(len(d.byID), 2)
	if c.Decoding() {
		d.decodeEntries(c, n)
		return
	}
	c.Reserve(d.names.Bytes() + 4*n)
	for _, id := range d.names.Sorted() {
		c.Bytes(d.names.Key(int(id)))
		c.Count(d.byID[id])
	}
}

func (d *categoryCounts) decodeEntries(c *stats.Codec, n int) {
	d.byID = make([]int64, 0, min(n, d.limit))
	d.names.List = dictionary.NewList(cap(d.byID), 8*cap(d.byID))
	for id := range n {
		name := c.Bytes(nil)
		ascending := id == 0 || string(name) > string(d.names.Key(id-1))
		c.Require(ascending && !d.full && d.admit(name))
		if c.Failed() {
			return
		}
		d.names.Append(name)
		d.byID[id] = c.Count(0)
	}
}

func (s *columnStats) code(c *stats.Codec) {
	c.Counts(&s.missing, &s.numbers)
	s.least, s.most = c.Float(s.least), c.Float(s.most)
	s.total.Code(c)
	s.times.code(c)
}

// code stores the differences of the sorted codes.
func (u *uniquenessCheck) code(c *stats.Codec) {
	slices.Sort(u.codes)
	u.overflow = c.Flag(u.overflow)
	n := c.Len(len(u.codes), 1)
	c.Require(n <= maxUnique && (n == 0 || !u.overflow))
	u.codes = buffer.Resize(u.codes, min(n, maxUnique))
	previous := uint64(0)
	for i, code := range u.codes {
		u.codes[i] = previous + c.Uvarint(code-previous)
		c.Require(u.codes[i] >= previous)
		previous = u.codes[i]
	}
}
