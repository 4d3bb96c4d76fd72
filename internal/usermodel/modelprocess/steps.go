package modelprocess

import (
	"context"
	"fmt"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// This file has the requests of a round in which a PyTorch process takes the optimizer's steps itself: Load, any number
// of calls of Step, and Store. Each has the timeout of one batch.

// State is the parameters that a round uses, with the optimizer's state.
type State struct {
	// Sections has the shapes of the parameters: [rows, width] for the tables of each width, and then [values] for the
	// dense parameters and for the buffers.
	Sections [][]int64
	// Values has the weights of all sections, and then each of the optimizer's accumulators. These are the slots.
	Values []float32
}

// each visits the arrays in which a state travels.
func (s *State) each(visit func(name string, shape []int64, values []float32)) {
	rest := s.Values
	for slot := 0; len(rest) > 0; slot++ {
		for section, shape := range s.Sections {
			n := usermodel.Elements(shape)
			visit(fmt.Sprintf("%d/%d", slot, section), shape, rest[:n])
			rest = rest[n:]
		}
	}
}

// Load begins a round. frozen is like Request.Tensors, and has only frozen tensors.
func (p *Process) Load(ctx context.Context, round message.Round, state *State, frozen [][]float32) error {
	var body message.Body
	state.each(func(name string, shape []int64, values []float32) {
		message.Add(&body, message.StatePrefix+name, shape, values)
	})
	p.addTensors(&body, frozen)
	return p.exchange(ctx, message.Header{Type: message.Load, Round: &round}, body, func(h *message.Header) error {
		return (&reply{arrays: h.Arrays}).end()
	})
}

// Step is a batch of a round. Its columns follow each other in the array of their type.
type Step struct {
	message.StepInfo
	Rows     int
	Seed     uint64
	Floats   []float32
	Integers []int64
	// IDs index the batch's rows of their tables.
	IDs []int32
	// Positions has the batch's rows of each table, as positions in the table's section of the state. The position
	// after the last row of a section stands for a row that only pads the batch's table.
	Positions []int32
}

// Step has the process take a step, and need not wait for its end. In a careful round it does, and then names the first
// result that has NaN or infinity, such as "the gradient of w".
func (p *Process) Step(ctx context.Context, s *Step) (notFinite string, err error) {
	var body message.Body
	message.Add(&body, "floats", []int64{int64(len(s.Floats))}, s.Floats)
	message.Add(&body, "integers", []int64{int64(len(s.Integers))}, s.Integers)
	message.Add(&body, "ids", []int64{int64(len(s.IDs))}, s.IDs)
	message.Add(&body, "positions", []int64{int64(len(s.Positions))}, s.Positions)
	header := message.Header{Type: message.Step, Rows: s.Rows, Seed: s.Seed, Step: &s.StepInfo}
	err = p.exchange(ctx, header, body, func(h *message.Header) error {
		notFinite = printable(h.NotFinite, 2*message.MaxNameBytes)
		return (&reply{arrays: h.Arrays}).end()
	})
	return notFinite, err
}

// Store ends a round. It fills state, and losses with the mean loss of each step. In a round that is not careful, that
// is NaN if anything was wrong with the step. room is how many bytes of state the process's GPU can hold, or 0 on a CPU.
func (p *Process) Store(ctx context.Context, state *State, losses []float64) (room int64, err error) {
	err = p.exchange(ctx, message.Header{Type: message.Store}, message.Body{}, func(h *message.Header) error {
		room = h.Room
		r := reply{from: p.reader, arrays: h.Arrays}
		expect(&r, "", message.LossName, []int64{int64(len(losses))}, losses)
		state.each(func(name string, shape []int64, values []float32) {
			expect(&r, message.StatePrefix, name, shape, values)
		})
		return r.end()
	})
	return room, err
}
