package boost

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/ps"
)

// history is everything needed to rebuild a booster and the model.
type history struct {
	prior []byte   // in a warm start, the encoded trees and biases of the earlier model
	log   [][]byte // the setup, followed by the merged report of each round
}

func (h *history) code(c *stats.Codec) {
	h.prior = c.Bytes(h.prior)
	stats.CodeList(c, &h.log, func(entry *[]byte) { *entry = c.Bytes(*entry) })
}

// parseHistory reads the Result of the first range.
func parseHistory(result []float32) (h history, err error) {
	data, _, _ := cutSection(result)
	err = decode(data, h.code)
	return h, err
}

// Result implements ps.ResultState, and returns the encoded history. Trainers send a round's merged report only with
// the next round, so the range appends its own last report instead. At the end of an epoch the two are equal, since
// only the first range reports on a totaling round.
//
// It includes the tallies, and all trainers ask for it at the same time, so they share one copy.
func (s *server) Result() []float32 {
	if s.result != nil {
		return s.result
	}
	h := history{s.history.prior, append(slices.Clip(s.history.log), s.report)}
	most := len(h.prior) + 2*binary.MaxVarintLen64
	for _, entry := range h.log {
		most += len(entry) + binary.MaxVarintLen64
	}
	words := appendZeros(nil, most)
	data, _, _ := cutSection(words)
	c := stats.NewEncoder(data[:0])
	h.code(c)
	buffer.View[uint64](words)[0] = uint64(len(c.Encoded()))
	s.result = words[:sectionWords(len(c.Encoded()))]
	return s.result
}

// SetPrior implements ps.PriorState.
func (s *server) SetPrior(tail []float32) {
	if s.first {
		s.history.prior, s.result = bytes.Clone(buffer.View[byte](tail)), nil
	}
}

func (s *server) code(c *stats.Codec) {
	s.report = c.Bytes(s.report)
	s.history.code(c)
	ids := slices.SortedFunc(maps.Keys(s.histograms), func(a, b nodeID) int { return cmp.Or(a.tree-b.tree, a.node-b.node) })
	stats.CodeList(c, &ids, func(id *nodeID) {
		stats.CodeInts(c, &id.tree, &id.node)
		if data := c.Bytes(buffer.View[byte](s.histograms[*id])); c.Decoding() {
			s.histograms[*id] = s.allocate(len(data) / 8)
			copy(buffer.View[byte](s.histograms[*id]), data)
		}
	})
}

// Save implements ps.State.
func (s *server) Save(to *ps.Snapshot) {
	to.Offsets, to.State, to.Memory = []uint32{}, []float32{}, appendSection(nil, encode(s.code))
}

// Load implements ps.State.
func (s *server) Load(from *ps.Snapshot) error {
	data, _, _ := cutSection(from.Memory)
	s.allocated, s.result = int64(len(data)), nil
	return decode(bytes.Clone(data), s.code)
}

// Undo implements ps.State.
func (s *server) Undo() []float32 { return appendSection(nil, s.previous) }

// LoadUndo implements ps.State.
func (s *server) LoadUndo(words []float32) (ok bool) {
	s.previous, _, ok = cutSection(slices.Clone(words))
	return ok
}

// Bytes implements ps.PackedState.
func (s *server) Bytes() int64 { return s.allocated }

// The remaining methods have nothing to do, since this range stores no weights and its contributions have no floats.

func (s *server) Read(dst []float32, _ []uint32, _ bool)    { clear(dst) }
func (s *server) Weights(dst []float32) []float32           { return append(dst, make([]float32, s.keys)...) }
func (s *server) SetWeights([]float32)                      {}
func (s *server) Attachment(param.Worker, bool) [][]float32 { return nil }
func (s *server) Floats(*ps.Push) []float32                 { return nil }
