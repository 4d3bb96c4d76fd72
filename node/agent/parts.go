package agent

import (
	"context"
	"io"
	"slices"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/trainer"
)

// remotePart reads a worker's part of a model (trainer.WorkerModel) from the trainer that has evaluated it.
type remotePart struct {
	ctx    context.Context
	agent  *Agent
	order  *parleyv1.Save
	worker int
	offset int64
	buffer []byte
}

// partsOf returns the part of each worker of an order's model.
func (a *Agent) partsOf(ctx context.Context, m *parleyv1.Save) (parts []io.Reader) {
	for w := range m.GetTrainers() {
		parts = append(parts, &remotePart{ctx: ctx, agent: a, order: m, worker: w})
	}
	return parts
}

// Read implements io.Reader. A failure is param.NotOwner, for which the coordinator has the parts made again.
func (p *remotePart) Read(dst []byte) (int, error) {
	var reply *parleyv1.GetRowsReply
	address := p.order.GetTrainers()[p.worker]
	conn, err := p.agent.dialer.dial(address, rpc.Data)
	if err == nil {
		want := &parleyv1.ModelBytes{Worker: uint32(p.worker), From: p.offset, To: p.offset + int64(len(dst))}
		request := &parleyv1.GetRowsRequest{Job: p.order.GetJob(), Pass: p.order.GetPass(),
			Want: &parleyv1.GetRowsRequest_Model{Model: want}}
		reply, err = callPeer(p.ctx, p.agent.config.Hearing.Silence, address, nil, func(ctx context.Context) (*parleyv1.GetRowsReply, error) {
			return rpc.GetPart(ctx, conn, request, &p.buffer)
		})
	}
	if err != nil {
		return 0, param.Errorf(param.NotOwner, "read the part of worker %d from the trainer at %s: %v", p.worker, address, err)
	}
	n := copy(dst, reply.GetData())
	p.offset += int64(n)
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// ModelPart responds to the request of a remotePart. It is an rpc.RowsFunc.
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
