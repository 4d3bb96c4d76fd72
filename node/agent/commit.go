package agent

import (
	"encoding/json"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
)

// commit completes a checkpoint, and prunes old ones.
func (w *jobStorage) commit(m *parleyv1.Commit) {
	w.group.Go(func() {
		answer := &parleyv1.Committed{Name: m.GetName()}
		answer.Fault = parleyv1.FaultOf(w.complete(m, answer))
		w.send(answer)
	})
}

// complete writes a checkpoint's manifest, and prunes old checkpoints. Unless pruning fails, it lists the remaining ones
// in answer.
func (w *jobStorage) complete(m *parleyv1.Commit, answer *parleyv1.Committed) error {
	store, err := w.opened()
	if err != nil {
		return err
	}
	manifest := &checkpoint.Manifest{}
	if err := json.Unmarshal(m.GetManifest(), manifest); err != nil {
		return param.Errorf(param.Invalid, "manifest of a checkpoint: %w", err)
	}
	if err := w.writeManifest(store, m, manifest); err != nil {
		return err
	}
	held, protected := w.onNodes(), []string{m.GetName().GetDir()}
	if held != nil {
		w.pruning.Lock()
		defer w.pruning.Unlock()
		protected = append(protected, held.Pinned(w.ctx))
	}
	left, err := checkpoint.Prune(w.ctx, store, w.id, int(m.GetKeep()), protected...)
	if err != nil {
		w.agent.config.Logger.Warn("cannot remove old checkpoints", "job", w.id, "error", err)
	}
	answer.Kept = buffer.Map(left, func(e checkpoint.Entry) string { return e.Dir })
	if held != nil { // an incremental part may be based on one whose holder was lost
		answer.Unreplicated = parleyv1.FaultOf(held.Repair(w.ctx, left)).GetMessage()
	}
	return nil
}

// writeManifest adds the fitted data to a manifest, and writes that.
func (w *jobStorage) writeManifest(store checkpoint.Store, m *parleyv1.Commit, manifest *checkpoint.Manifest) (err error) {
	w.committing.Lock()
	defer w.committing.Unlock()
	if manifest.Fitted, err = w.storeFitted(store, m); err != nil {
		return err
	}
	if err = checkpoint.Commit(w.ctx, store, m.GetName().GetDir(), manifest); err != nil {
		w.fitted = storedFitted{} // its files may be lost, or be pruned with this directory
	}
	return err
}

// repair restores the second copies of checkpoints that the nodes hold. A job that has just read one has usually lost a
// holder, or got a single copy from its client. Errors are left to the next commit, which tries again.
func (w *jobStorage) repair() {
	if held := w.onNodes(); held != nil {
		w.pruning.Lock()
		defer w.pruning.Unlock()
		complete, _, _ := checkpoint.Complete(w.ctx, held)
		_ = held.Repair(w.ctx, complete)
	}
}
