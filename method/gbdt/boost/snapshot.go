package boost

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/ps"
)

// history is everything needed to rebuild a booster and the model, but for the tallies of categories.
type history struct {
	prior []byte   // in a warm start, the encoded trees and biases of the earlier model
	log   [][]byte // the setup, followed by the merged report of each round
}

func (h *history) code(c *stats.Codec) {
	h.prior = c.Bytes(h.prior)
	stats.CodeList(c, &h.log, func(entry *[]byte) { *entry = c.Bytes(*entry) })
}

// resultReader returns the Result or the Resumption of a range.
type resultReader = func(param.RangeID) ([]float32, error)

// readHistory reads the history from the first range. It also returns that range's report on its features with
// statistics.
func readHistory(read resultReader, id param.RangeID) (h history, tallied []byte, err error) {
	result, err := read(id)
	if err != nil {
		return h, nil, fmt.Errorf("read the trees from range %d: %w", id, err)
	}
	data, rest, _ := cutSection(result)
	tallied, _, _ = cutSection(rest)
	return h, tallied, decode(data, h.code)
}

// readTraining reads the history, and merges the reports of all ranges on their features with statistics. They are read
// at the same time, since all trainers may be asking for them, and would otherwise wait for one server after the other.
func readTraining(read resultReader, ranges int) (h history, tallied report, err error) {
	reports := make([]report, ranges)
	group := panics.NewGroup()
	for id := range reports {
		group.Go(func() error {
			own, tallied, err := readHistory(read, param.RangeID(id))
			if id == 0 {
				h = own
			}
			if err != nil || len(tallied) == 0 {
				return err
			}
			return decode(tallied, reports[id].code)
		})
	}
	err = group.Wait()
	for id := 1; id < ranges && err == nil; id++ {
		err = reports[0].merge(&reports[id])
	}
	return h, reports[0], err
}

// Result implements ps.ResultState. It is what Assemble needs: the history, and the values of the range's statistics if
// it computes them, or else their tallies. All trainers ask for it at the same time, so they share one copy.
func (s *server) Result() []float32 {
	if s.rules == nil {
		return s.Resumption()
	}
	if s.result == nil {
		var r report
		if decode(s.tallied, r.code) != nil {
			return nil // which its reader rejects
		}
		r = s.rules.compute(r.tallies, forModel)
		s.result = s.withHistory(r.encode())
	}
	return s.result
}

// Resumption implements ps.ResumptionState. It has the history and the tallies. The range does not keep the bins that
// it has computed from these, since that would double its checkpoints.
func (s *server) Resumption() []float32 {
	if s.resumption == nil {
		s.resumption = s.withHistory(s.tallied)
	}
	return s.resumption
}

// withHistory returns a section with the encoded history, which is empty except on the first range, and one with an
// encoded report. Trainers send a round's merged report only with the next round, so the first range appends its own
// last report instead. At the end of an epoch the two are equal, since only the first range reports on a totaling
// round.
func (s *server) withHistory(report []byte) []float32 {
	h := s.history
	if s.first {
		h.log = append(slices.Clip(h.log), s.report)
	}
	return appendSection(appendSection(nil, encode(h.code)), report)
}

// forgetResults must follow every change of what Result and Resumption return.
func (s *server) forgetResults() {
	s.result = nil
	s.resumption = nil
}

// SetPrior implements ps.PriorState.
func (s *server) SetPrior(tail []float32) {
	if s.first {
		s.history.prior = bytes.Clone(buffer.View[byte](tail))
		s.forgetResults()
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
	if len(s.tallied) > 0 || c.Decoding() && !c.Complete() {
		s.tallied = c.Bytes(s.tallied)
	}
	if s.rules != nil || c.Decoding() && !c.Complete() {
		codeRules(c, &s.rules)
	}
}

// Save implements ps.State.
func (s *server) Save(to *ps.Snapshot) {
	to.Offsets, to.State, to.Memory = []uint32{}, []float32{}, appendSection(nil, encode(s.code))
}

// Load implements ps.State.
func (s *server) Load(from *ps.Snapshot) error {
	data, _, _ := cutSection(from.Memory)
	s.allocated = int64(len(data))
	s.forgetResults()
	err := decode(bytes.Clone(data), s.code)
	// Up to release 0.5.0 the tallies went into the log, one round after the ranges had reported them.
	if last := new(report); err == nil && decode(s.report, last.code) == nil && len(last.tallies) > 0 {
		s.tallied = s.report
	}
	return err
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
