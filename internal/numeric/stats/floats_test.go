package stats

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"
)

func TestFiniteFloats(t *testing.T) {
	values := []float32{0, 1, -1.5, math.MaxFloat32, -math.SmallestNonzeroFloat32}
	bulk, single := NewEncoder(nil), NewEncoder(nil)
	bulk.FiniteFloats(&values)
	CodeList(single, &values, func(x *float32) { single.Uvarint(uint64(math.Float32bits(*x))) })
	if !bytes.Equal(bulk.Encoded(), single.Encoded()) {
		t.Fatalf("encoded as %x, want %x", bulk.Encoded(), single.Encoded())
	}
	var got []float32
	c := NewDecoder(bulk.Encoded())
	if c.FiniteFloats(&got); !c.Complete() || !slices.Equal(got, values) {
		t.Errorf("decoded as %v, want %v", got, values)
	}
	for name, data := range map[string][]byte{
		"truncated":    {1, 0x80},
		"padded":       {1, 0x81, 0},
		"over 32 bits": binary.AppendUvarint([]byte{1}, 1<<32),
		"infinite":     binary.AppendUvarint([]byte{1}, 0xff800000),
		"NaN":          binary.AppendUvarint([]byte{1}, 0x7fc00000),
	} {
		c := NewDecoder(data)
		if c.FiniteFloats(&got); !c.Failed() {
			t.Errorf("a number that is %s is accepted", name)
		}
	}
}
