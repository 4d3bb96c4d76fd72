package versions

// This file has the publications that a person asks for. They ignore the requirements and delete no version, so another
// one undoes them. They can be repeated after an interruption. Both need the lock.

import (
	"cmp"
	"context"
	"path"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/storage/tempdir"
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

// Promote publishes the output's rejected model, or any model of the same task as the current version, and returns its
// number. from says where it is from. If the current version is a promotion of the same model, it returns the number of
// that.
func (o *Output) Promote(ctx context.Context, e Entry, from string) (int, error) {
	if !o.local() { // an upload cannot be verified before it is visible, so it needs a source that nobody changes
		dir, err := tempdir.Make("", "parley-version-")
		if err != nil {
			return 0, err
		}
		defer tempdir.Remove(dir)
		if e, err = e.copyTo(dir); err != nil {
			return 0, err
		}
	}
	p := cmp.Or(e.Report.Publication, new(artifact.Publication))
	p.RollbackOf = 0
	p.PromotedFrom = from
	p.Adopted = false
	e.Report.Publication = p
	e.Report.Stream = nil // its optimizer state and its offsets stay behind
	return o.publishByHand(ctx, e)
}

func (o *Output) publishByHand(ctx context.Context, e Entry) (int, error) {
	// The current version is not settled first. If it is damaged, that is a reason to roll back, and must not prevent it.
	if _, err := o.adopt(ctx); err != nil && param.KindOf(err) != param.Corrupt {
		return 0, err
	}
	h, err := o.History(ctx)
	if err != nil {
		return 0, err
	}
	current, identity := h.list.Current(), e.Model.Identity()
	if h.isPublishedByHand(identity, e.Report.Publication) {
		return current, o.installCurrent(ctx)
	}
	// The output's own job has trained the rejected model, and may have changed the task on purpose.
	if e.Report.Publication.PromotedFrom != "" && current > 0 && identity != h.rejectedIdentity {
		if err := o.checkTask(ctx, e.Model, current); err != nil {
			return 0, err
		}
	}
	return h.list.Next(), o.publishAs(ctx, e, h.list.Next(), 0)
}

// isPublishedByHand reports whether a rollback or a promotion has had its effect already. It has not if a later version
// has been begun, since a stalled command may still complete that one.
func (h *History) isPublishedByHand(identity string, p *artifact.Publication) bool {
	newest := h.newest()
	if newest.Identity != identity || h.list.Next() != newest.Number+1 {
		return false
	}
	last := newest.Report.Publication
	return last != nil && last.RollbackOf == p.RollbackOf && last.PromotedFrom == p.PromotedFrom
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
