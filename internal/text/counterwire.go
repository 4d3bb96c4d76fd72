package text

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math"
	"unicode/utf8"

	"parley/internal/param"
	"parley/internal/rows/dictionary"
)

// counterVersion begins the binary form of a Counter; docs/formats/text.md describes it.
const counterVersion = "parley text counts 1\n"

// mostDocuments is above any real count, but low enough that sums of corrupt counts do not overflow.
const mostDocuments = 1 << 48

// MarshalBinary encodes c. The result depends only on what was counted, and not on the order of the documents.
func (c *Counter) MarshalBinary() ([]byte, error) {
	options, err := json.Marshal(c.options.withoutLexicon())
	if err != nil {
		return nil, err
	}
	b := append([]byte(nil), counterVersion...)
	b = append(binary.AppendUvarint(b, uint64(len(options))), options...)
	b = binary.AppendUvarint(append(b, byte(c.source)), c.documents)
	all := c.merged()
	b = binary.AppendUvarint(b, uint64(all.terms))
	if c.source == documents {
		return append(b, all.data...), nil
	}
	next := uint64(0) // columns are delta-coded: each is written as the gap after the previous one
	for key, count := range all.each {
		column := uint64(columnOf(key))
		b, next = count.append(binary.AppendUvarint(dictionary.Grow(b, 3*binary.MaxVarintLen64), column-next)), column+1
	}
	return b, nil
}

// UnmarshalBinary replaces c, except for its lexicon, by the Counter that MarshalBinary encoded. It keeps no reference
// to data. On invalid data it returns a param.Corrupt error, and leaves c unchanged.
func (c *Counter) UnmarshalBinary(data []byte) error {
	r := countsReader{rest: data}
	d := r.counter()
	if r.fault == "" && len(r.rest) > 0 {
		r.fail("unexpected bytes after the last count")
	}
	if r.fault != "" {
		return param.Errorf(param.Corrupt, "term counts: byte %d of %d: %s", len(data)-len(r.rest), len(data), r.fault)
	}
	d.options.Lexicon = c.options.Lexicon
	*c = *d
	return nil
}

// countsReader reads the binary form of a Counter. After an error it returns zeros.
type countsReader struct {
	rest  []byte
	fault string
}

func (r *countsReader) fail(why string) {
	r.fault = cmp.Or(r.fault, why)
}

func (r *countsReader) number() uint64 {
	if b := r.rest; len(b) > 0 && b[0] < 0x80 {
		r.rest = b[1:]
		return uint64(b[0])
	}
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || r.rest[size-1] == 0 {
		r.fail("a number is truncated or too long")
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *countsReader) bytes(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.fail("the data ends too early")
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

// counter decodes a Counter. If it sets r.fault, the result is nil or incomplete.
func (r *countsReader) counter() *Counter {
	if version := r.bytes(uint64(len(counterVersion))); string(version) != counterVersion {
		r.fail("unknown format or version")
		return nil
	}
	d := &Counter{terms: new(dictionary.Dictionary)}
	if err := json.Unmarshal(r.bytes(r.number()), &d.options); err != nil || d.options.check() != nil {
		r.fail("the options are invalid")
		return nil
	}
	if kind := r.bytes(1); r.fault == "" {
		d.source = inputKind(kind[0])
	}
	d.documents = r.number()
	if !d.plausible() {
		r.fail("the kind of the counts does not fit the options")
	}
	r.counts(d, r.number())
	return d
}

func (r *countsReader) counts(d *Counter, n uint64) {
	if d.source == documents {
		r.termCounts(d, n)
		return
	}
	var key []byte
	end := uint64(1 << 32) // all columns must be below this
	if d.source == hashed {
		end = 1 << d.options.HashBits
	}
	w := newRunWriter(len(r.rest))
	for i := uint64(0); i < n && r.fault == ""; i++ {
		key = r.column(key, end)
		if count := r.count(d); r.fault == "" {
			w.add(key, count)
		}
	}
	d.addRun(w.sortedRun)
}

// termCounts validates n term counts. They arrive sorted and in the encoding of a sortedRun, so their bytes are then
// copied as they are.
func (r *countsReader) termCounts(d *Counter, n uint64) {
	var term []byte
	all := r.rest
	for i := uint64(0); i < n && r.fault == ""; i++ {
		term = r.term(term)
		r.count(d)
	}
	if r.fault == "" {
		d.addRun(sortedRun{int(n), bytes.Clone(all[:len(all)-len(r.rest)])})
	}
}

// term reads the term that follows last, and may reuse its memory.
func (r *countsReader) term(last []byte) []byte {
	shared := r.number()
	suffix := r.bytes(r.number())
	switch {
	case r.fault != "":
		return nil
	case shared > uint64(min(len(last), mostShared)):
		r.fail("a term's shared prefix is longer than the previous term")
		return nil
	case string(suffix) <= string(last[shared:]):
		r.fail("terms are not sorted")
		return nil
	case shared < uint64(min(len(last), mostShared)) && suffix[0] == last[shared]:
		r.fail("a term's shared prefix is shorter than it could be")
		return nil
	}
	term := append(last[:shared], suffix...)
	if !utf8.Valid(term) || len(term) > math.MaxInt32 {
		r.fail("a term is not in UTF-8")
	}
	return term
}

// column reads the next delta-coded column, and returns its key. last is the previous column's key, or nil. The column
// must be less than end.
func (r *countsReader) column(last []byte, end uint64) []byte {
	next := uint64(0)
	if last != nil {
		next = uint64(columnOf(last)) + 1
	}
	between := r.number()
	if between >= end || next+between >= end {
		r.fail("a column is out of range")
		return nil
	}
	key := columnKey(uint32(next + between))
	return key[:]
}

func (r *countsReader) count(d *Counter) termCount {
	n := termCount{documents: r.number(), total: r.number()}
	if n.documents == 0 || n.documents > d.documents || n.total > mostTotal || d.source != bags && n.total < n.documents {
		r.fail("a count is impossible")
	}
	return n
}

// plausible reports whether c's options, kind of input and number of documents are consistent with each other.
func (c *Counter) plausible() bool {
	counted := c.documents > 0 && c.documents <= mostDocuments
	switch c.source {
	case nothing:
		return c.documents == 0
	case documents, hashed:
		return counted && c.source == c.options.source()
	case bags:
		return counted
	}
	return false
}
