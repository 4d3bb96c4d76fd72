package psserver

import (
	"cmp"
	"slices"
	"sort"

	"google.golang.org/grpc"

	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// This file serves the gRPC call Read, with which psclient fetches weights for evaluating and saving a model. Unlike a
// pull, it belongs to no worker or round, and returns only the weights, without the optimizer's state.
//
// A key is the index of a parameter in the model. A column is the Width neighbouring keys of one feature, and its
// offset is its index in the range. A range of a very wide model stores only the columns that training has written.
// h.mu.core is the range's state machine.

// readPiece is the number of weights in one message of Read. At 1 MiB, a message is large enough for its overhead not
// to matter, and below gRPC's default limit of 4 MiB.
const readPiece = 1 << 18

// Read streams weights of a range at its current version. The request asks for one of these: the stored columns among
// the keys Lo to Hi-1, what a full-batch method has computed beside the weights, such as their covariance
// (ps.ResultState), what a new trainer needs (ps.ResumptionState), the columns at some offsets, or else all weights.
// Except in the first case there is at least one reply, which tells the version.
func (s *Server) Read(r *parleyv1.ReadRequest, stream grpc.ServerStreamingServer[parleyv1.ReadReply]) (err error) {
	// The name of the job in a request includes the job's secret, which is checked here.
	h, err := s.authorizedRange(param.JobID(r.GetJob()), param.RangeID(r.GetRange()))
	if err != nil {
		return rpc.Error(err)
	}
	// A panic becomes an error of this job, and does not end the server.
	defer func() { err = cmp.Or(s.recovered(h.job, recover()), err) }()
	if r.GetHi() > 0 {
		return h.sendStored(stream, param.Span{Lo: param.Key(r.GetLo()), Hi: param.Key(r.GetHi())})
	}
	// The weights are copied before they are sent, so the memory for that many float32s is reserved first. h.columns is
	// the number of all columns of the range, and h.width is Width.
	columns := cmp.Or(int64(len(r.GetOffsets())), h.columns)
	release, err := s.Reserve(stream.Context(), h.job, 4*columns*h.width)
	if err != nil {
		return rpc.Error(err)
	}
	defer release()
	weights, version, err := h.read(r)
	if err != nil {
		return rpc.Error(err)
	}
	for first := true; first || len(weights) > 0; first = false {
		n := min(readPiece, len(weights))
		reply := &parleyv1.ReadReply{Version: uint64(version), Weights: buffer.View[byte](weights[:n])}
		if err := stream.Send(reply); err != nil {
			return err
		}
		weights = weights[n:]
	}
	return nil
}

// sendStored streams those of the range's stored columns (ps.Range.Stored) that begin within keys, with their offsets.
// It copies only a piece at a time, and the client checks that all are of one version.
func (h *hostedRange) sendStored(stream grpc.ServerStreamingServer[parleyv1.ReadReply], keys param.Span) error {
	var stored []uint32
	h.locked(func() { stored = h.mu.core.Stored() })
	spec := h.mu.core.Spec()           // which never changes
	below := func(key param.Key) int { // returns the number of stored columns that begin below a key
		return sort.Search(len(stored), func(i int) bool {
			return spec.Span.Lo+param.Key(stored[i])*param.Key(spec.Width) >= key
		})
	}
	wanted := stored[below(min(keys.Lo, keys.Hi)):below(keys.Hi)]
	for offsets := range slices.Chunk(wanted, max(1, readPiece/(1+spec.Width))) { // a column takes its offset too
		weights, version, err := h.read(&parleyv1.ReadRequest{Offsets: offsets})
		if err != nil {
			return rpc.Error(err)
		}
		reply := &parleyv1.ReadReply{
			Version: uint64(version),
			Weights: buffer.View[byte](weights),
			Offsets: offsets,
			Lo:      uint64(spec.Span.Lo),
			Width:   uint32(spec.Width),
		}
		if err := stream.Send(reply); err != nil {
			return err
		}
	}
	return nil
}

// read returns the words that a request asks for, unless those are stored columns. Weights are copies.
func (h *hostedRange) read(r *parleyv1.ReadRequest) (weights []float32, version param.Version, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case r.GetResult():
		weights = h.mu.core.Result()
	case r.GetResumption():
		weights = h.mu.core.Resumption()
	case len(r.GetOffsets()) == 0:
		weights = h.mu.core.Weights(nil)
	default:
		weights, err = h.mu.core.Values(r.GetOffsets())
	}
	return weights, h.mu.core.Version(), err
}
