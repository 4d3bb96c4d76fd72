package agent

import (
	"cmp"
	"context"
	"io"
	"slices"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/trainer"
)

// These limit the pieces in which the parts of a model are fetched.
const (
	partPieceBytes = 256 << 10
	// allPiecesBytes bounds one piece of each worker together, which matters if there are very many workers.
	allPiecesBytes = 16 << 20
	// partRequests at a time keep the link of the node that writes the model busy. More would only fill the queue in which
	// heartbeats wait too.
	partRequests = 3
)

// partsOf returns the part of each worker of an order's model (trainer.WorkerModel). Their goroutines end with ctx.
func (a *Agent) partsOf(ctx context.Context, m *parleyv1.Save) (parts []io.Reader) {
	size := int64(min(partPieceBytes, allPiecesBytes/max(1, len(m.GetTrainers()))))
	requests := make(chan struct{}, partRequests)
	for worker := range m.GetTrainers() {
		parts = append(parts, readAhead(func(offset int64, buffer *[]byte) ([]byte, error) {
			requests <- struct{}{} // the others end with ctx at the latest
			defer func() { <-requests }()
			want := &parleyv1.ModelBytes{Worker: uint32(worker), From: offset, To: offset + size}
			return a.fetchPart(ctx, m, want, buffer)
		}))
	}
	return parts
}

// fetchPart fetches a piece of a worker's part from the trainer that has evaluated it. A failure is param.NotOwner, for
// which the coordinator has the parts made again.
func (a *Agent) fetchPart(ctx context.Context, m *parleyv1.Save, want *parleyv1.ModelBytes, buffer *[]byte) ([]byte, error) {
	var reply *parleyv1.GetRowsReply
	address := m.GetTrainers()[want.GetWorker()]
	conn, err := a.dialer.dial(address, rpc.Data)
	if err == nil {
		request := &parleyv1.GetRowsRequest{Job: m.GetJob(), Pass: m.GetPass(), Want: &parleyv1.GetRowsRequest_Model{Model: want}}
		reply, err = callPeer(ctx, a.config.Hearing.Silence, address, nil, func(ctx context.Context) (*parleyv1.GetRowsReply, error) {
			return rpc.GetPart(ctx, conn, request, buffer)
		})
	}
	if err != nil {
		return nil, param.Errorf(param.NotOwner, "read the part of worker %d from the trainer at %s: %v", want.GetWorker(), address, err)
	}
	return reply.GetData(), nil
}

// aheadReader is an io.Reader that fetches the next piece of its source while the current one is read.
type aheadReader struct {
	// fetch returns some bytes from an offset on, or none at the end. They may be in *buffer, which it may replace.
	fetch  func(offset int64, buffer *[]byte) ([]byte, error)
	offset int64  // of the next piece
	unread []byte // the rest of the current piece
	buffer []byte // of the current piece

	// The goroutine of fetching owns these until it has ended.
	fetching   panics.WaitGroup
	next       []byte
	nextBuffer []byte
	err        error
}

// readAhead returns a reader that has begun to fetch its first piece.
func readAhead(fetch func(offset int64, buffer *[]byte) ([]byte, error)) *aheadReader {
	r := &aheadReader{fetch: fetch}
	r.fetchNext()
	return r
}

func (r *aheadReader) fetchNext() {
	r.fetching.Go(func() { r.next, r.err = r.fetch(r.offset, &r.nextBuffer) })
}

func (r *aheadReader) Read(dst []byte) (int, error) {
	if len(r.unread) == 0 {
		r.fetching.Wait()
		if r.err != nil || len(r.next) == 0 {
			return 0, cmp.Or(r.err, io.EOF)
		}
		r.unread = r.next
		r.offset += int64(len(r.next))
		r.buffer, r.nextBuffer = r.nextBuffer, r.buffer
		r.fetchNext()
	}
	n := copy(dst, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// ModelPart responds to the request of fetchPart. It is an rpc.RowsFunc.
func (a *Agent) ModelPart(ctx context.Context, m *parleyv1.GetRowsRequest, buffer *[]byte) (_ *parleyv1.GetRowsReply, err error) {
	w, err := a.enterFor(m)
	if err != nil {
		return nil, err
	}
	defer w.group.Done()
	defer a.recoverCall(w.ctx, m.GetJob(), &err)
	h := w.trainer()
	if h == nil {
		return nil, w.unprepared()
	}
	model, ok := h.Model().(trainer.WorkerModel)
	want := m.GetModel()
	if !ok || want == nil || want.GetFrom() < 0 || want.GetTo() < want.GetFrom() {
		return nil, param.Errorf(param.Invalid, "the model of job %s has no such part", w.id)
	}
	rpc.CompressReplies(ctx)
	size := int(min(want.GetTo()-want.GetFrom(), fetchPiece))
	*buffer = slices.Grow((*buffer)[:0], size)[:size]
	n, err := model.ReadPart(*buffer, param.Worker(want.GetWorker()), want.GetFrom())
	return &parleyv1.GetRowsReply{Data: (*buffer)[:n]}, err
}
