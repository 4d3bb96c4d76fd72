package wire

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// sparseFloats returns n values of which about the given share are not +0. Those include -0, NaN and subnormals.
func sparseFloats(n int, share float64) []float32 {
	r := rand.New(rand.NewPCG(uint64(n), 1))
	special := []uint32{signBit, infinity | 1, 1}
	values := make([]float32, n)
	for i := range values {
		if r.Float64() < share {
			values[i] = math.Float32frombits(append(special, r.Uint32()|1)[r.IntN(4)])
		}
	}
	return values
}

// TestMasked sends values as a push and as a reply. A second item in each frame shows that the padding is right.
func TestMasked(t *testing.T) {
	for _, n := range []int{0, 5, leastMasked, leastMasked + 1, 4096 + 63, 100_001} {
		for _, share := range []float64{0, 0.1, 0.6, 0.9, 1} {
			values := sparseFloats(n, share)
			push := Request{Push: true, Encoding: Masked, Values: values}
			pushes := pass(t, &Frame{Requests: []Request{push, push}, Sender: NewSender()}, 997)
			var got [][]float32
			for _, r := range requests(t, NewReceiver(), pushes, 1) {
				got = append(got, r.Values)
			}

			reply := Reply{Encoding: Masked, Values: values}
			replies, receiver := pass(t, &Frame{Replies: []Reply{reply, reply}, Sender: NewSender()}, 997), NewReceiver()
			if _, err := receiver.Open(replies); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				var r Reply
				if err := receiver.Reply(replies, &r); err != nil {
					t.Fatal(err)
				}
				got = append(got, r.Values)
			}

			for i, received := range got {
				if !slices.Equal(buffer.View[uint32](received), buffer.View[uint32](values)) {
					t.Errorf("%d values with the share %v: item %d has other bits", n, share, i)
				}
			}
			want := 4 * float64(n)
			if n >= leastMasked && share < mostKeptShare {
				want *= share + 0.08
			}
			if size := max(pushes.Size(), replies.Size()); float64(size) > 2*want+250 {
				t.Errorf("twice %d values with the share %v take %d bytes", n, share, size)
			}
		}
	}
}

// TestMisleadingSample has zeros only where seemsSparse looks.
func TestMisleadingSample(t *testing.T) {
	values := sparseFloats(maskWordValues*(100*(sampledWords-1)+1), 1)
	for i := range sampledWords {
		clear(values[100*i*maskWordValues:][:maskWordValues])
	}
	if !seemsSparse(buffer.View[uint32](values)) || maskValues(values) != nil {
		t.Error("the sample has not misled, or dense values were masked")
	}
}

func TestMaskBeyondValues(t *testing.T) {
	frame := encoded(t, &Frame{Replies: []Reply{{Encoding: Masked, Values: sparseFloats(leastMasked+64, 0.5)}}, Sender: NewSender()})
	binary.LittleEndian.PutUint32(frame[headerBytes+12:], leastMasked+1)
	if err := readAll(t, NewReceiver(), reseal(frame)); param.KindOf(err) != param.Invalid {
		t.Errorf("the error is %v", err)
	}
}
