// Package stats has accumulators for the statistics of a column: moments, quantiles, outliers and value counts.
//
// dense.go is the fast path for a column that has a number in every row.
//
// Those with a Merge method give the same bits for the same values, in any order and grouping, so nodes can collect them
// from disjoint rows and exchange them through a [Codec]. Models depend on the results, which are therefore the same
// on all processors. Zero values are empty and ready to use. No type is safe for concurrent use.
package stats

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"parley/internal/rows/dictionary"
)

// Codec encodes or decodes statistics, so that one method describes a type's binary form in both directions:
//
//	s.rows = c.Count(s.rows)
//
// An encoder writes the argument and returns it. A decoder ignores the argument, and returns what it reads, or zero
// once it has met invalid data. Statistics must be empty before they are decoded.
type Codec struct {
	data             []byte // written so far, or left to read
	decoding, failed bool
}

// NewEncoder returns a Codec that appends to dst.
func NewEncoder(dst []byte) *Codec { return &Codec{data: dst} }

// NewDecoder returns a Codec that reads data.
func NewDecoder(data []byte) *Codec { return &Codec{data: data, decoding: true} }

// Decoding reports whether c is a decoder.
func (c *Codec) Decoding() bool { return c.decoding }

// Encoded returns the output of an encoder.
func (c *Codec) Encoded() []byte { return c.data }

// Reserve makes room for n more bytes in the output of an encoder.
func (c *Codec) Reserve(n int) { c.data = dictionary.Grow(c.data, n) }

// Failed reports whether a decoder has met invalid data.
func (c *Codec) Failed() bool { return c.failed }

// Complete reports whether a decoder has read all its data, and found it valid.
func (c *Codec) Complete() bool { return !c.failed && len(c.data) == 0 }

// Require makes a decoder fail unless valid is true. An encoder ignores it.
func (c *Codec) Require(valid bool) {
	if !valid && c.decoding {
		c.failed, c.data = true, nil
	}
}

// Uvarint codes an integer as a uvarint. Only the shortest form is valid.
func (c *Codec) Uvarint(v uint64) uint64 {
	if !c.decoding {
		c.data = binary.AppendUvarint(c.data, v)
		return v
	}
	v, n := binary.Uvarint(c.data)
	c.Require(n == 1 || n > 1 && c.data[n-1] != 0)
	if c.failed {
		return 0
	}
	c.data = c.data[n:]
	return v
}

// Count codes a non-negative integer below 2^62.
func (c *Codec) Count(n int64) int64 {
	if !c.decoding {
		if uint64(n) < 0x80 { // appending in place needs no write barrier
			c.data = append(c.data, byte(n))
			return n
		}
		c.data = binary.AppendUvarint(c.data, uint64(n))
		return n
	}
	if data := c.data; len(data) > 0 && data[0] < 0x80 { // most counts of a large dictionary have one byte
		c.data = data[1:]
		return int64(data[0])
	}
	v := c.Uvarint(uint64(n))
	c.Require(v < 1<<62)
	if c.failed {
		return 0
	}
	return int64(v)
}

// Positive codes a count that is not 0.
func (c *Codec) Positive(n int64) int64 {
	n = c.Count(n)
	c.Require(n > 0)
	return n
}

// Counts codes several counts in place.
func (c *Codec) Counts(counts ...*int64) {
	for _, n := range counts {
		*n = c.Count(*n)
	}
}

// Len codes the length of a list whose elements take at least minBytes each. A decoder checks that the data is long
// enough, so the caller may allocate the list.
func (c *Codec) Len(n, minBytes int) int {
	v := c.Uvarint(uint64(n))
	c.Require(v <= uint64(len(c.data)) && int(v)*minBytes <= len(c.data))
	if c.failed {
		return 0
	}
	return int(v)
}

// Flag codes a boolean as 0 or 1.
func (c *Codec) Flag(b bool) bool {
	var v uint64
	if b {
		v = 1
	}
	v = c.Uvarint(v)
	c.Require(v <= 1)
	return v == 1
}

// Float codes a float64 in little-endian order.
func (c *Codec) Float(x float64) float64 {
	if !c.decoding {
		c.data = binary.LittleEndian.AppendUint64(c.data, math.Float64bits(x))
		return x
	}
	c.Require(len(c.data) >= 8)
	if c.failed {
		return 0
	}
	x = math.Float64frombits(binary.LittleEndian.Uint64(c.data))
	c.data = c.data[8:]
	return x
}

// FiniteFloats codes a list of finite numbers in place: its length, and the bits of each as a uvarint. It is for long
// lists, which CodeList would take several times as long for.
func (c *Codec) FiniteFloats(list *[]float32) {
	n := c.Len(len(*list), 1)
	if !c.decoding {
		data := dictionary.Grow(c.data, n*binary.MaxVarintLen32)
		for _, x := range *list {
			data = binary.AppendUvarint(data, uint64(math.Float32bits(x)))
		}
		c.data = data
		return
	}
	const exponent = 0xff << 23 // infinities and NaNs have all of these bits
	values, data := make([]float32, n), c.data
	for i := range values {
		bits, size := binary.Uvarint(data)
		if size <= 0 || size > 1 && data[size-1] == 0 || bits > math.MaxUint32 || bits&exponent == exponent {
			c.Require(false)
			return
		}
		values[i], data = math.Float32frombits(uint32(bits)), data[size:]
	}
	*list, c.data = values, data
}

// Bounded is Float for a number whose magnitude is at most limit.
func (c *Codec) Bounded(x, limit float64) float64 {
	x = c.Float(x)
	c.Require(math.Abs(x) <= limit)
	return x
}

// Bytes codes a length and that many bytes. A decoder returns a slice of its data.
func (c *Codec) Bytes(b []byte) []byte {
	if !c.decoding {
		c.Count(int64(len(b)))
		c.data = append(c.data, b...)
		return b
	}
	n := c.Count(0)
	c.Require(n <= int64(len(c.data)))
	if c.failed {
		return nil
	}
	b, c.data = c.data[:n], c.data[n:]
	return b
}

// Reuse stands in for coding a value whose encoding is known, and reports whether it could. An encoder appends these
// bytes, and a decoder skips them if they come next. Empty bytes mean that no encoding is known.
func (c *Codec) Reuse(encoded []byte) bool {
	found := true
	if c.decoding {
		c.data, found = bytes.CutPrefix(c.data, encoded)
	} else {
		c.data = append(c.data, encoded...)
	}
	return found && len(encoded) > 0
}

// Text is Bytes for a string.
func (c *Codec) Text(s string) string {
	if c.decoding {
		return string(c.Bytes(nil))
	}
	c.Count(int64(len(s)))
	c.data = append(c.data, s...)
	return s
}

// CodeMap codes the entries of m in the order of their keys, with one function for keys and one for values.
func CodeMap[K cmp.Ordered, V any](c *Codec, m map[K]V, key func(K) K, value func(V) V) {
	n := c.Len(len(m), 1)
	keys := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	for i := 0; i < n && !c.failed; i++ {
		var k K
		if !c.decoding {
			k = keys[i]
		}
		k = key(k)
		m[k] = value(m[k])
	}
}

// CodeInts codes several integers in place. Negative ones take ten bytes.
func CodeInts[T ~int | ~int32 | ~int64 | ~uint16 | ~uint32 | ~uint64](c *Codec, values ...*T) {
	for _, x := range values {
		if v := c.Uvarint(uint64(*x)); c.decoding {
			*x = T(v)
		}
	}
}

// CodeList codes a list in place, whose elements take at least a byte each.
func CodeList[T any](c *Codec, list *[]T, element func(*T)) {
	if n := c.Len(len(*list), 1); c.decoding && n > 0 {
		*list = make([]T, n)
	}
	for i := range *list {
		element(&(*list)[i])
	}
}
