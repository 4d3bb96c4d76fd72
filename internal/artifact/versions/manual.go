package versions

// This file has the publications that a person asks for. They ignore the requirements and delete no version, so another
// one undoes them. They can be repeated after an interruption. Both need the lock.

import (
	"cmp"
	"context"
	"path"

	"parley/internal/artifact"
	"parley/internal/param"
)

// Republish publishes a version of a batch job again, and returns its new number. If the current version already is
// such a copy of it, it returns the number of that.
func (o *Output) Republish(ctx context.Context, version int) (int, error) {
	e, release, err := o.fetch(ctx, nameOf(version), nameOf(version))
	if err != nil {
		return 0, err
	}
	defer release()
	p := cmp.Or(e.Report.Publication, new(artifact.Publication))
	p.RollbackOf = version
	p.PromotedFrom = ""
	p.Adopted = false
	e.Report.Publication = p
	return o.publishByHand(ctx, e)
}

// Promote publishes any model of the same task as the current version, and returns its number. from says where it is
// from. If the current version is a promotion of the same model, it returns the number of that.
func (o *Output) Promote(ctx context.Context, e Entry, from string) (int, error) {
	p := cmp.Or(e.Report.Publication, new(artifact.Publication))
	p.RollbackOf = 0
	p.PromotedFrom = from
	p.Adopted = false
	e.Report.Publication = p
	e.Report.Stream = nil // its optimizer state and its offsets stay behind
	return o.publishByHand(ctx, e)
}

func (o *Output) publishByHand(ctx context.Context, e Entry) (int, error) {
	// A damaged current version is a reason to roll back, and must not prevent that.
	if _, err := o.Settle(ctx); err != nil && param.KindOf(err) != param.Corrupt {
		return 0, err
	}
	h, err := o.History(ctx)
	if err != nil {
		return 0, err
	}
	newest, p := h.newest(), e.Report.Publication
	if newest.Report == nil {
		return 1, o.publishAs(ctx, e, 1, 0)
	}
	last := newest.Report.Publication
	if last != nil && last.RollbackOf == p.RollbackOf && last.PromotedFrom == p.PromotedFrom &&
		newest.Report.ModelSHA256 == e.Report.ModelSHA256 {
		return newest.Number, nil
	}
	if p.PromotedFrom != "" {
		if err := o.checkTask(ctx, e.Model, newest.Number); err != nil {
			return 0, err
		}
	}
	return newest.Number + 1, o.publishAs(ctx, e, newest.Number+1, 0)
}

// checkTask refuses a model whose predictions mean something else than those of a version.
func (o *Output) checkTask(ctx context.Context, m *artifact.Model, version int) error {
	text, err := o.read(ctx, path.Join(nameOf(version), artifact.ModelFile))
	if err != nil {
		return err
	}
	current, err := decodeTask(text)
	if err != nil { // the version is damaged, and any model is better
		return nil
	}
	own, err := taskOf(m)
	if err != nil {
		return err
	}
	if own.equals(current) {
		return nil
	}
	return param.Errorf(param.Invalid, "the model %v, but version %d of %s %v: promote a model of the same task, or choose another output",
		own, version, o, current)
}
