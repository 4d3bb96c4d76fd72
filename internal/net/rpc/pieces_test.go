package rpc

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestPieces: messages of all sizes arrive as they were, one after the other, and only small ones whole.
func TestPieces(t *testing.T) {
	var joiner Reassembler
	for _, size := range []int{0, pieceBytes - 4, pieceBytes - 3, 2*pieceBytes - 4, MaxMessage + 1} {
		sent, got := &parleyv1.Fitted{Fit: bytes.Repeat([]byte{7}, size)}, &parleyv1.Fitted{}
		largest := 0
		err := SendPieces(sent, func(m *parleyv1.Fitted) error {
			got, largest = m, proto.Size(m)
			return nil
		}, func(p *parleyv1.Piece) error {
			largest = max(largest, len(p.GetData()))
			return joiner.Add(p, got)
		})
		if err != nil || !proto.Equal(sent, got) || largest > pieceBytes {
			t.Errorf("%d bytes arrive as %d, in parts of up to %d: %v", size, len(got.GetFit()), largest, err)
		}
	}
}

// TestEndlessPieces: a message that does not end is rejected, however small its pieces.
func TestEndlessPieces(t *testing.T) {
	var joiner Reassembler
	var err error
	for range maxPacked/pieceBytes + 1 {
		err = joiner.Add(&parleyv1.Piece{}, &parleyv1.Fitted{})
	}
	if param.KindOf(err) != param.Invalid {
		t.Errorf("error %v", err)
	}
}
