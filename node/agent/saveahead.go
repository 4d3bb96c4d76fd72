package agent

import (
	"context"
	"errors"
	"slices"

	"parley/internal/artifact"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
)

// earlySave is a save that has begun before the model's evaluation has ended (parleyv1.Save.Ahead).
type earlySave struct {
	first, final *parleyv1.Save
	completed    chan struct{} // closed once final is set
}

// newEarlySave returns nil for an order that is not ahead.
func newEarlySave(m *parleyv1.Save) *earlySave {
	if !m.GetAhead() {
		return nil
	}
	return &earlySave{first: m, completed: make(chan struct{})}
}

// isCompletedBy reports whether m is the final order for the same parameters. After a rollback or a move of the ranges,
// the save may have read an earlier version of them, or may wait for a server that is gone. e may be nil.
func (e *earlySave) isCompletedBy(m *parleyv1.Save) bool {
	return e != nil && !m.GetAhead() && m.GetEra() == e.first.GetEra() && m.GetPass() == e.first.GetPass() &&
		slices.Equal(m.GetRanges(), e.first.GetRanges())
}

func (e *earlySave) complete(final *parleyv1.Save) {
	e.final = final
	close(e.completed)
}

// wait returns the final order.
func (e *earlySave) wait(ctx context.Context) (*parleyv1.Save, error) {
	select {
	case <-e.completed:
		return e.final, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// writeAhead is writeModel for a model whose final order is still to come. It returns nil if the model cannot be written
// ahead, and after any error. The caller then writes it with the final order, and reports the error if it persists.
func (w *jobRunner) writeAhead(ctx context.Context, e *earlySave, output string) (*artifact.Model, *parameterWriter) {
	g, files, err := w.beginSave(ctx, e.first)
	if err != nil {
		return nil, nil
	}
	// A finisher may change any of the files, by what only the final order says.
	_, finishes := method.HooksOf(g.job).(finisher)
	if finishes || g.described.Sparsely != nil || g.assemble(ctx) != nil {
		return nil, nil
	}
	var final *parameterWriter
	complete := func() (rest artifact.Completion, err error) {
		m, err := e.wait(ctx)
		if err == nil {
			final, err = w.agent.parametersOf(w.id, m)
		}
		if err != nil {
			return rest, err
		}
		if final.penalized() != g.penalized() { // the method has chosen the penalty since
			return rest, errors.New("the norm of the parameters is missing")
		}
		final.norm, final.measured, final.described.Tensors = g.norm, g.measured, g.described.Tensors
		more := map[string][]byte{}
		err = w.addFiles(ctx, m, final, more)
		return artifact.Completion{Model: final.described.Model, Files: more, Further: final.further}, err
	}
	defer w.agent.models.follow(w.id, g.described.Model)()
	fill := func(to *artifact.Writer) error { return g.write(ctx, to) }
	model, _ := artifact.SaveAhead(output, g.described.Model, files, fill, true, complete)
	return model, final
}
