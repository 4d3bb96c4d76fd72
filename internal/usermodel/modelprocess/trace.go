package modelprocess

import (
	"context"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// Trace is what a PyTorch module computes for the task Outputs, for all batches of one shape.
type Trace struct {
	Graph     *message.Graph       // nil if no graph is certain to compute the same
	Refusal   string               // the reason for that, which completes "since the module ..."
	Constants map[string][]float32 // by message.Buffer.Source
}

// PrepareTraces has a PyTorch module's process import what the first Trace would, which takes most of a second.
func (p *Process) PrepareTraces(ctx context.Context) error {
	return p.exchange(ctx, message.Header{Type: message.Trace}, message.Body{}, func(h *message.Header) error {
		return (&reply{arrays: h.Arrays}).end()
	})
}

// Trace has a PyTorch module record its operations for batches like that of a request.
func (p *Process) Trace(ctx context.Context, r *Request) (*Trace, error) {
	if err := p.checkLengths(r, nil); err != nil {
		return nil, err
	}
	t := &Trace{Constants: map[string][]float32{}}
	header := message.Header{Type: message.Trace, Method: r.Method, Rows: r.Rows, Seed: r.Seed}
	err := p.exchange(ctx, header, p.bodyOf(r), func(h *message.Header) error {
		t.Graph = h.Graph
		t.Refusal = printable(h.Untraceable, message.MaxNameBytes)
		room := maxOutputBytes / 4
		for _, a := range h.Arrays {
			n := usermodel.Elements(a.Shape)
			if room -= n; room < 0 {
				return modelErrorf("the constants of the model's graph have more than %d MB", maxOutputBytes>>20)
			}
			t.Constants[a.Name] = make([]float32, n)
			if err := message.Read(p.reader, t.Constants[a.Name]); err != nil {
				return err
			}
		}
		return nil
	})
	return t, err
}
