package feature

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"

	"github.com/twmb/murmur3"

	"parley/internal/param"
)

// A marshaled Fit consists of fitMagic, which ends with the format's version, the plan's fingerprint, the values that
// Fit.code lists, and the CRC32C of all that.
const fitMagic = "PFIT\x04"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// fingerprint is a hash of all that the meaning of a Fit depends on.
func (p *Plan) fingerprint() uint64 {
	text, err := json.Marshal([]any{p.recipe, p.sparse, p.names, p.terms, p.limits, p.unique, p.recipe.Rules, p.spec.Kinds, p.spec.Commas, p.spec.Target})
	if err != nil {
		panic("feature: a recipe is not JSON") // Compile rejects NaN and infinity
	}
	return murmur3.Sum64(text)
}

// MarshalBinary writes f. Equal Fits have equal bytes.
func (f *Fit) MarshalBinary() ([]byte, error) {
	c := NewEncoder(binary.LittleEndian.AppendUint64([]byte(fitMagic), f.plan.fingerprint()))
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
	c := NewDecoder(data[header:end])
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
func (f *Fit) code(c *Codec) {
	c.Counts(&f.rows, &f.nonzeros)
	f.largest = c.Count(f.largest+1) - 1
	CodeMap(c, f.bad, c.Text, c.Positive)
	f.labels.code(c)
	f.exact.code(c)
	f.farthest.code(c)
	c.Counts(&f.weightless)
	for i := range f.features {
		g, parts := &f.features[i], len(f.binding.Features[i].Parts)
		g.moments.Code(c)
		g.quantiles.Code(c)
		g.dictionary.code(c)
		g.coarse = c.Flag(g.coarse)
		if c.Decoding() && parts > 1 {
			c.Require(g.dictionary.splits(parts))
		}
	}
	for i := range f.auto {
		f.auto[i].code(c)
	}
	for i, mode := range f.profileModes {
		if mode != notProfiled {
			f.profiles[i].Code(c)
		}
	}
	for i := range f.columns {
		f.columns[i].code(c)
	}
	f.unique.code(c)
}

// splits reports whether all keys are valid combinations with the given number of parts.
func (d *categoryCounts) splits(parts int) bool {
	for id := range d.counts {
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
