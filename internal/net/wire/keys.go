package wire

import (
	"encoding/binary"
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"parley/internal/param"
)

// group is the number of consecutive keys that are bit-packed with the same width.
const group = 128

// padding is what a packed list has behind its last group, so that eight bytes may be
// read at each key.
const padding = 8

// packKeys appends the delta-encoded, bit-packed form of keys to dst, usually one to two bytes per key. Each key is
// stored as a gap: its distance from the previous key, minus one. The layout is one byte per group with the bit width
// of its gaps, then each group's gaps starting on a byte boundary, then padding zero bytes. The error is Invalid if the
// keys are not strictly ascending.
func packKeys(dst []byte, keys []uint32) ([]byte, error) {
	widths := len(dst)
	groups := (len(keys) + group - 1) / group
	dst = append(dst, make([]byte, groups)...)
	before := int64(-1)
	var gaps [group]uint32
	for g := range groups {
		part := keys[g*group : min((g+1)*group, len(keys))]
		var any uint32
		wrong := int64(0)
		for i, k := range part {
			d := int64(k) - before - 1
			wrong |= d
			gaps[i], before = uint32(d), int64(k)
			any |= uint32(d)
		}
		if wrong < 0 {
			return dst, param.Errorf(param.Invalid, "an index list is not strictly ascending near position %d", g*group)
		}
		w := bits.Len32(any)
		dst[widths+g] = byte(w)
		dst = packGroup(dst, gaps[:len(part)], w)
	}
	return append(dst, make([]byte, padding)...), nil
}

// packGroup appends numbers of w bits, the first in the lowest bits.
func packGroup(dst []byte, gaps []uint32, w int) []byte {
	n := (len(gaps)*w + 7) / 8
	at := len(dst)
	dst = append(dst, packRoom[:n+padding]...)
	acc, filled := uint64(0), 0
	for _, d := range gaps {
		acc |= uint64(d) << filled
		filled += w
		if filled >= 32 {
			binary.LittleEndian.PutUint32(dst[at:], uint32(acc))
			acc >>= 32
			filled -= 32
			at += 4
		}
	}
	binary.LittleEndian.PutUint32(dst[at:], uint32(acc))
	return dst[:len(dst)-padding]
}

var packRoom [4*group + padding]byte

// unpackKeys sets keys to the packed list and returns an error, which is Invalid,
// if the list does not have exactly the bytes that it says or goes beyond limit.
func unpackKeys(keys []uint32, packed []byte, limit int64) error {
	groups := (len(keys) + group - 1) / group
	if len(packed) < groups+padding {
		return param.Errorf(param.Invalid, "a list of %d indices in %d bytes", len(keys), len(packed))
	}
	widths, data := packed[:groups], packed[groups:]
	last := uint64(0) // one more than the key before
	for g, w := range widths {
		part := keys[g*group : min((g+1)*group, len(keys))]
		n := (len(part)*int(w) + 7) / 8
		if w > 32 || n+padding > len(data) {
			return param.Errorf(param.Invalid, "a list of %d indices is truncated at position %d", len(keys), g*group)
		}
		last = unpackGroup(part, data[:n+padding], uint(w), last)
		if last > uint64(limit) {
			return param.Errorf(param.Invalid, "index %d of a list is beyond the %d parameters of the range", last-1, limit)
		}
		data = data[n:]
	}
	if len(data) != padding {
		return param.Errorf(param.Invalid, "a list of %d indices has %d bytes too many", len(keys), len(data)-padding)
	}
	return nil
}

// unpackGroup reads numbers of w bits; data has padding bytes more than they take.
func unpackGroup(keys []uint32, data []byte, w uint, last uint64) uint64 {
	mask := uint64(1)<<w - 1
	p := unsafe.Pointer(unsafe.SliceData(data))
	at := uint(0)
	for i := range keys {
		// The 8-byte load is in bounds: at/8 lies within the packed gaps, and the padding follows them.
		gap := binary.LittleEndian.Uint64((*[8]byte)(unsafe.Add(p, at>>3))[:]) >> (at & 7) & mask
		last += gap
		keys[i] = uint32(last)
		last++
		at += w
	}
	return last
}

// keyList is an unpacked list of keys in pooled memory, shared by the cache and the requests that
// refer to it.
type keyList struct {
	keys []uint32
	buf  *[]byte
	refs atomic.Int32
}

var lists = sync.Pool{New: func() any { return new(keyList) }}

// newList returns a list of n keys, not set yet, with one reference.
func newList(n int) *keyList {
	l := lists.Get().(*keyList)
	l.buf = Buffers.Get(4 * n)
	l.keys = unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(*l.buf))), n)
	l.refs.Store(1)
	return l
}

func (l *keyList) release() {
	if l == nil || l.refs.Add(-1) > 0 {
		return
	}
	Buffers.Put(l.buf)
	l.keys, l.buf = nil, nil
	lists.Put(l)
}
