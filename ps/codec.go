package ps

import (
	"encoding/json"
	"fmt"
	"slices"
	"unsafe"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// This file encodes a Snapshot, for a checkpoint, and a Handover, for a range that is sent to another server. Each
// becomes a small JSON header and some named arrays, as docs/formats/range.md describes. Package node/agent calls it,
// and stores or sends the result.
//
// A snapshot is a range at one version. A handover adds the round in progress: the sum of the first workers'
// contributions, the contributions that are not in that sum yet, and the undo record, which has what pulls of the
// previous version need. The arrays of a snapshot are:
//
//   - offsets: the columns (groups of neighbouring parameters) that it has; absent if it has all.
//   - state: their weights, and then the optimizer's accumulators.
//   - recent: in the stale synchronous (SSP) and asynchronous (ASP) modes, counters of each parameter's recent
//     updates.
//   - memory: the other state of a full-batch method.
//   - seen: the counters by which columns are admitted and expired.

// Section is a named array of 4-byte little-endian values, as it stands in a
// file or goes over the wire.
// It is an alias, so that the sections of packages ps and checkpoint have the same type.
type Section = struct {
	Name string // unique within a snapshot or handover, such as "state"
	Data []byte // the values
}

// tallyHeader is a LossTally in a header. Its loss keeps all bits, and may be infinite, unlike a number in JSON.
type tallyHeader struct {
	Rows int64               `json:"rows"`
	Loss param.LosslessFloat `json:"loss"`
}

// snapshotHeader has the fields of a Snapshot that do not grow with the range. They are described there.
type snapshotHeader struct {
	Version  param.Version   `json:"version"`            // the number of completed rounds
	Since    param.Version   `json:"since,omitempty"`    // the version that an incremental one builds on, or 0
	Applied  int64           `json:"applied"`            // the number of updates
	Total    tallyHeader     `json:"total"`              // the rows and loss so far
	Tallies  []tallyHeader   `json:"tallies"`            // Total at the end of each epoch
	Clocks   []param.Round   `json:"clocks,omitempty"`   // in SSP and ASP, the next round of each worker
	Window   int64           `json:"window,omitempty"`   // in SSP and ASP, the rows of the unfinished round
	L2Clock  [2]float64      `json:"l2_clock,omitzero"`  // the running totals of optim.DeferredL2's penalty
	Progress json.RawMessage `json:"progress,omitempty"` // a savedProgress, which is only for display
}

// handoverHeader has the fields of a Handover that do not grow with the range.
type handoverHeader struct {
	Snapshot  snapshotHeader `json:"snapshot"`
	Undo      bool           `json:"undo"`                 // there are sections with the previous version
	UndoSteps param.Round    `json:"undo_steps,omitempty"` // UndoRecord.Steps
	Workers   int            `json:"workers"`              // the number of workers in the partial sum
	Tally     tallyHeader    `json:"tally"`                // the rows and loss of the partial sum
	Terms     []param.Term   `json:"terms"`                // by worker
	Pushes    []pushHeader   `json:"pushes"`               // the contributions that are not in the partial sum
}

// pushHeader has the fields of a Push with the same names. Its Offsets and Change are sections. A push may be the sum
// of consecutive workers. Worker and Term are then those of the first, and Others has the terms of the rest.
type pushHeader struct {
	Worker param.Worker        `json:"worker"`
	Term   param.Term          `json:"term"`
	Others []param.Term        `json:"others,omitempty"`
	Round  param.Round         `json:"round"`
	Rows   int64               `json:"rows"`
	Loss   param.LosslessFloat `json:"loss"`
}

// Encode returns the snapshot as a small header, JSON, and sections, which share
// its memory.
func (s *Snapshot) Encode() (header []byte, sections []Section) {
	return mustMarshal(s.header()), s.sections()
}

func (s *Snapshot) header() snapshotHeader {
	return snapshotHeader{
		Version:  s.Version,
		Since:    s.Since,
		Applied:  s.Applied,
		Total:    headerOf(s.Total),
		Clocks:   s.Clocks,
		Window:   s.Window,
		L2Clock:  s.L2Clock,
		Progress: s.Progress,
		Tallies:  buffer.Map(s.Tallies, headerOf),
	}
}

func (s *Snapshot) sections() []Section {
	return slices.Concat(unlessNil("offsets", s.Offsets), []Section{{"state", bytesOf(s.State)}},
		unlessNil("recent", s.Recent), unlessNil("memory", s.Memory), unlessNil("seen", s.Seen))
}

// unlessNil returns a section with the values, or none if they are nil. That keeps nil and empty lists apart: nil
// offsets stand for all columns.
func unlessNil[T uint32 | float32](name string, values []T) []Section {
	if values == nil {
		return nil
	}
	return []Section{{name, bytesOf(values)}}
}

// DecodeSnapshot is the inverse of Encode, and may share memory with the sections. The error is Corrupt. Restore checks
// that the snapshot matches a range.
func DecodeSnapshot(header []byte, sections ...Section) (*Snapshot, error) {
	var h snapshotHeader
	if err := json.Unmarshal(header, &h); err != nil {
		return nil, param.Errorf(param.Corrupt, "snapshot header: %w", err)
	}
	d := sectionDecoder{sections: sections}
	s := d.snapshot(h)
	return s, d.err
}

// Encode returns the handover as a small header, JSON, and sections, which share
// its memory.
func (h *Handover) Encode() (header []byte, sections []Section) {
	head := handoverHeader{
		Snapshot: h.Snapshot.header(),
		Undo:     h.Undo != nil,
		Workers:  h.Sum.Workers,
		Tally:    headerOf(h.Sum.Tally),
		Terms:    h.Terms,
	}
	sections = h.Snapshot.sections()
	if u := h.Undo; u != nil {
		head.UndoSteps = u.Steps
		sections = append(sections, unlessNil("undo.offsets", u.Offsets)...)
		sections = append(sections, Section{"undo.values", bytesOf(u.Values)})
	}
	// The partial sum has the columns that were touched, how many workers have touched each, and their summed values.
	sections = append(sections, Section{"sum.offsets", bytesOf(h.Sum.Offsets)},
		Section{"sum.counts", bytesOf(h.Sum.Counts)},
		Section{"sum.values", bytesOf(h.Sum.Values)})
	for i, p := range h.Pushes {
		loss := param.LosslessFloat(p.Loss)
		head.Pushes = append(head.Pushes, pushHeader{p.Worker, p.Term, p.Others, p.Round, p.Rows, loss})
		sections = append(sections, Section{fmt.Sprintf("push.%d.offsets", i), bytesOf(p.Offsets)},
			Section{fmt.Sprintf("push.%d.change", i), bytesOf(p.Change)})
	}
	return mustMarshal(head), sections
}

// DecodeHandover is the inverse of Encode, and may share memory with the sections. The error is Corrupt. Adopt checks
// that the handover matches a range.
func DecodeHandover(header []byte, sections ...Section) (*Handover, error) {
	var head handoverHeader
	if err := json.Unmarshal(header, &head); err != nil {
		return nil, param.Errorf(param.Corrupt, "handover header: %w", err)
	}
	d := sectionDecoder{sections: sections}
	h := &Handover{Snapshot: d.snapshot(head.Snapshot), Terms: head.Terms}
	if head.Undo {
		h.Undo = &UndoRecord{
			Steps:   head.UndoSteps,
			Offsets: optional[uint32](&d, "undo.offsets"),
			Values:  required[float32](&d, "undo.values"),
		}
	}
	h.Sum = PartialSum{
		Workers: head.Workers,
		Tally:   head.Tally.tally(),
		Offsets: required[uint32](&d, "sum.offsets"),
		Counts:  required[uint32](&d, "sum.counts"),
		Values:  required[float32](&d, "sum.values"),
	}
	for i, p := range head.Pushes {
		h.Pushes = append(h.Pushes, Push{
			Worker:  p.Worker,
			Term:    p.Term,
			Others:  p.Others,
			Round:   p.Round,
			Rows:    p.Rows,
			Loss:    float64(p.Loss),
			Offsets: required[uint32](&d, fmt.Sprintf("push.%d.offsets", i)),
			Change:  required[float32](&d, fmt.Sprintf("push.%d.change", i)),
		})
	}
	return h, d.err
}

// sectionDecoder reads arrays from sections and keeps the first error.
type sectionDecoder struct {
	sections []Section // all sections of the snapshot or handover
	err      error     // the first missing or malformed section, or nil
}

func (d *sectionDecoder) snapshot(h snapshotHeader) *Snapshot {
	s := &Snapshot{
		Version:  h.Version,
		Since:    h.Since,
		Applied:  h.Applied,
		Total:    h.Total.tally(),
		Clocks:   h.Clocks,
		Window:   h.Window,
		L2Clock:  h.L2Clock,
		Progress: h.Progress,
	}
	s.Tallies = buffer.Map(h.Tallies, func(t tallyHeader) LossTally { return t.tally() })
	s.Offsets = optional[uint32](d, "offsets")
	s.State = required[float32](d, "state")
	s.Recent = optional[uint32](d, "recent")
	s.Memory = optional[float32](d, "memory")
	s.Seen = optional[uint32](d, "seen")
	return s
}

// optional returns the values of a section, nil when there is no such section.
func optional[T uint32 | float32](d *sectionDecoder, name string) []T {
	for _, s := range d.sections {
		if s.Name != name {
			continue
		}
		if len(s.Data)%4 != 0 && d.err == nil {
			d.err = param.Errorf(param.Corrupt, "section %q has %d bytes, not a multiple of 4", name, len(s.Data))
		}
		return valuesOf[T](s.Data)
	}
	return nil
}

// required is like optional, but records an error if the section is missing.
func required[T uint32 | float32](d *sectionDecoder, name string) []T {
	values := optional[T](d, name)
	if values == nil && d.err == nil {
		d.err = param.Errorf(param.Corrupt, "section %q is missing", name)
	}
	return values
}

func headerOf(t LossTally) tallyHeader { return tallyHeader{t.Rows, param.LosslessFloat(t.Loss)} }

func (t tallyHeader) tally() LossTally { return LossTally{t.Rows, float64(t.Loss)} }

// mustMarshal encodes a header, which cannot fail.
func mustMarshal(header any) []byte {
	return panics.Must(json.Marshal(header))
}

// bytesOf returns the memory of values. Hosts are little-endian, as in package wire.
func bytesOf[T uint32 | float32](values []T) []byte { return buffer.View[byte](values) }

// valuesOf is the inverse of bytesOf. It copies bytes that are not aligned. The
// result is not nil.
func valuesOf[T uint32 | float32](bytes []byte) []T {
	n := len(bytes) / 4
	if n == 0 {
		return []T{}
	}
	if uintptr(unsafe.Pointer(&bytes[0]))%4 == 0 {
		return buffer.View[T](bytes)
	}
	values := make([]T, n)
	copy(bytesOf(values), bytes)
	return values
}
