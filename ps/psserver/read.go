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

// readPiece is the number of weights in one message of Read: 1 MB.
const readPiece = 1 << 18

// Read streams the weights of a range at its current version, or of some of its keys.
func (s *Server) Read(r *parleyv1.ReadRequest, stream grpc.ServerStreamingServer[parleyv1.ReadReply]) (err error) {
	h, err := s.authorizedRange(param.JobID(r.GetJob()), param.RangeID(r.GetRange()))
	if err != nil {
		return rpc.Error(err)
	}
	defer func() { err = cmp.Or(s.recovered(h.job, recover()), err) }()
	if r.GetHi() > 0 {
		return h.sendStored(stream, param.Span{Lo: param.Key(r.GetLo()), Hi: param.Key(r.GetHi())})
	}
	columns := cmp.Or(int64(len(r.GetOffsets())), h.columns)
	release, err := s.Reserve(stream.Context(), h.job, 4*columns*h.width)
	if err != nil {
		return rpc.Error(err)
	}
	defer release()
	weights, version, err := h.read(r.GetOffsets(), r.GetResult())
	if err != nil {
		return rpc.Error(err)
	}
	for first := true; first || len(weights) > 0; first = false {
		n := min(readPiece, len(weights))
		if err := stream.Send(&parleyv1.ReadReply{Version: uint64(version), Weights: buffer.View[byte](weights[:n])}); err != nil {
			return err
		}
		weights = weights[n:]
	}
	return nil
}

// sendStored streams the columns that the range holds of some keys. It copies only a piece at a time, and the client checks that
// all are of one version.
func (h *hostedRange) sendStored(stream grpc.ServerStreamingServer[parleyv1.ReadReply], keys param.Span) error {
	var stored []uint32
	h.locked(func() { stored = h.mu.r.Stored() })
	spec := h.mu.r.Spec() // which never changes
	below := func(key param.Key) int {
		return sort.Search(len(stored), func(i int) bool { return spec.Span.Lo+param.Key(stored[i])*param.Key(spec.Width) >= key })
	}
	for offsets := range slices.Chunk(stored[below(min(keys.Lo, keys.Hi)):below(keys.Hi)], max(1, readPiece/(1+spec.Width))) {
		weights, version, err := h.read(offsets, false)
		if err != nil {
			return rpc.Error(err)
		}
		reply := &parleyv1.ReadReply{Version: uint64(version), Weights: buffer.View[byte](weights), Offsets: offsets,
			Lo: uint64(spec.Span.Lo), Width: uint32(spec.Width)}
		if err := stream.Send(reply); err != nil {
			return err
		}
	}
	return nil
}

// read returns the weights of some keys, or of all, or the result of the method.
func (h *hostedRange) read(offsets []uint32, result bool) (weights []float32, version param.Version, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if result {
		return h.mu.r.Result(), h.mu.r.Version(), nil
	}
	if len(offsets) == 0 {
		return h.mu.r.Weights(nil), h.mu.r.Version(), nil
	}
	weights, err = h.mu.r.Values(offsets)
	return weights, h.mu.r.Version(), err
}
