package agent

import (
	"context"
	"errors"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// decodeTransform returns the transform of an unpacked manifest. It fetches the parts that the manifest names, unless
// the process has that transform already.
func (w *jobData) decodeTransform(m *plan.Manifest) (*datashard.DecodedTransform, error) {
	w.fetching.Lock()
	defer w.fetching.Unlock()
	if t := w.agent.config.Library.decoded(m); t != nil {
		return t, nil
	}
	parts, err := w.parts.fetch(w.ctx, m.PartNames(), w.peers.list())
	if err != nil {
		return nil, err
	}
	return w.agent.config.Library.decode(m, parts)
}

// transformForRanges implements jobRanges.transform. A node that is no trainer has had no order with the job's pass.
func (w *jobData) transformForRanges(m *plan.Manifest, pass string) (*feature.Transform, error) {
	w.peers.addPass(pass)
	t, err := w.decodeTransform(m)
	if err != nil {
		return nil, err
	}
	return t.Transform(), nil
}

// askForPiece implements partRelay.ask.
func (w *jobData) askForPiece(ctx context.Context, address string, name dictionary.PartName, from uint64) ([]byte, error) {
	want := &parleyv1.DictionaryBytes{Sha256: name.SHA256, Size: uint64(name.Size), From: from}
	request := &parleyv1.GetRowsRequest{Job: string(w.id), Pass: w.peers.pass(), Want: &parleyv1.GetRowsRequest_Dictionary{Dictionary: want}}
	if address != "" {
		reply, err := w.askPeer(ctx, address, request, new([]byte))
		return reply.GetData(), err
	}
	address = w.agent.config.Coordinator()
	if address == "" {
		return nil, errors.New("no node with the role coordinator is known")
	}
	conn, err := w.agent.dialer.dial(address, rpc.Data)
	if err != nil {
		return nil, err
	}
	reply, err := callPeer(ctx, w.agent.config.Hearing.Silence, address, nil, func(ctx context.Context) (*parleyv1.GetRowsReply, error) {
		return parleyv1.NewControlClient(conn).GetDictionary(ctx, request)
	})
	return reply.GetData(), wrap("the coordinator at "+address, err)
}

// serveDictionary responds to a request of askForPiece.
func (w *jobData) serveDictionary(ctx context.Context, m *parleyv1.DictionaryBytes, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	part, err := w.parts.await(ctx, dictionary.PartName{SHA256: m.GetSha256(), Size: int(m.GetSize())})
	if part == nil {
		return &parleyv1.GetRowsReply{Decoding: true}, err
	}
	*buffer = part.AppendPiece((*buffer)[:0], m.GetFrom())
	return &parleyv1.GetRowsReply{Data: *buffer}, nil
}
