package rpc

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// pieceBytes is the size of the pieces into which a large message is split. Each piece counts as a sign of life from
// its sender, so it must cross even a slow link well within a lease.
const pieceBytes = 256 << 10

// SendPieces sends a message of a session. It passes a small message to whole. It splits a large one and passes each
// part to piece, so a message may exceed MaxMessage. A Reassembler joins the pieces.
func SendPieces[M proto.Message](m M, whole func(M) error, piece func(*parleyv1.Piece) error) error {
	if proto.Size(m) <= pieceBytes {
		return whole(m)
	}
	data, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	left := len(data)
	for part := range slices.Chunk(data, pieceBytes) {
		left -= len(part)
		if err := piece(&parleyv1.Piece{Data: part, Last: left == 0}); err != nil {
			return err
		}
	}
	return nil
}

// Reassembler reassembles the messages that SendPieces has split, for one stream. The zero value is ready for use.
type Reassembler struct {
	parts [][]byte
	size  int
}

// Add takes the next piece. If that is the last one of a message, it sets m to the message. The error
// is Invalid.
func (j *Reassembler) Add(p *parleyv1.Piece, m proto.Message) error {
	j.size += max(len(p.GetData()), pieceBytes)
	if j.size > maxPacked {
		return param.Errorf(param.Invalid, "message exceeds %d bytes", maxPacked)
	}
	j.parts = append(j.parts, p.GetData())
	if !p.GetLast() {
		return nil
	}
	data := bytes.Join(j.parts, nil)
	*j = Reassembler{}
	if err := proto.Unmarshal(data, m); err != nil {
		return param.Errorf(param.Invalid, "decode reassembled message: %w", err)
	}
	return nil
}
