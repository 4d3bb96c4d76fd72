package rpc

import (
	"errors"
	"io"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
	parleyv1 "parley/proto/parley/v1"
)

// All trainers send their merged partitions of the categories at the same time, and together these may exceed the
// coordinator's memory. So a large one travels ahead of its response, as an attachment. The coordinator copies each piece to
// scratch memory and acknowledges it. gRPC's own flow control would buffer 64 MiB for each trainer.

// AttachmentWindow is how many pieces of an attachment a sender may have unacknowledged.
const AttachmentWindow = 4

// maxAttachment bounds the size that a sender may announce.
const maxAttachment = 4 << 30

// Detach removes a large merged partition from m, and returns the pieces to send before m. It returns none otherwise.
func Detach(m *parleyv1.AgentMessage) (pieces []*parleyv1.Piece) {
	f := m.GetFitted()
	if plan.Set(f.GetUnit().GetSet()) != plan.SetCategories || len(f.GetFit()) <= pieceBytes {
		return nil
	}
	for data := range slices.Chunk(f.Fit, pieceBytes) {
		pieces = append(pieces, &parleyv1.Piece{Data: data, Attachment: uint64(len(f.Fit))})
	}
	f.Fit = nil
	return pieces
}

// Attachment collects the pieces of Detach, for one stream. The zero value is ready for use.
type Attachment struct {
	pieces *scratch.Buffer // nil before the first one
	memory *scratch.Region // of the latest restored bytes
}

var errAttachment = param.Errorf(param.Invalid, "an attachment has another size than was announced, or no message to belong to")

// Add takes the next piece.
func (a *Attachment) Add(p *parleyv1.Piece) error {
	if a.pieces == nil {
		if p.GetAttachment() > maxAttachment {
			return errAttachment
		}
		a.pieces = scratch.NewBuffer(int(p.GetAttachment()))
	}
	_, err := a.pieces.Write(p.GetData())
	if errors.Is(err, io.ErrShortBuffer) {
		return errAttachment
	}
	return err
}

// Restore is the inverse of Detach, if pieces have come before m. Whoever keeps the restored bytes beyond the next message
// must keep their scratch.RegionOf.
func (a *Attachment) Restore(m *parleyv1.AgentMessage) error {
	if a.pieces == nil {
		a.memory = nil
		return nil
	}
	if m.GetFitted() == nil || len(a.pieces.Bytes) < cap(a.pieces.Bytes) {
		return errAttachment
	}
	m.GetFitted().Fit = a.pieces.Bytes
	*a = Attachment{memory: a.pieces.Region}
	return nil
}
