package agent

// This file stores a job's fitted data with its checkpoints, and reads it for a job that resumes. Its files are opaque
// here: the coordinator serves them as parts of dictionaries, and gets them back (coordinator/recall.go).

import (
	"context"
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/dictionary"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
)

// storedFitted is the fitted data that this node has written.
type storedFitted struct {
	names []dictionary.PartName
	files []checkpoint.BasePart
}

// storeFitted returns the files with the fitted data of a checkpoint, and writes them unless it has for an earlier one.
// The caller holds w.committing.
func (w *jobStorage) storeFitted(store checkpoint.Store, m *parleyv1.Commit) ([]checkpoint.BasePart, error) {
	names := buffer.Map(m.GetFitted(), func(p *parleyv1.FittedFile) dictionary.PartName {
		return dictionary.PartName{SHA256: p.GetSha256(), Size: int(p.GetSize())}
	})
	if slices.Equal(names, w.fitted.names) {
		return w.fitted.files, nil
	}
	files := make([]checkpoint.BasePart, len(names))
	const atOnce = 8 // a write mostly waits for the disk or the object store
	err := parallel.TryAtOnce(w.ctx, len(names), atOnce, func(ctx context.Context, i int) error {
		part, err := w.fetchPart(ctx, m.GetPass(), names[i])
		if err != nil {
			return err
		}
		files[i], err = checkpoint.WriteFitted(ctx, store, m.GetName().GetDir(), i, part.Bytes())
		runtime.KeepAlive(part)
		return err
	})
	if err != nil {
		return nil, err
	}
	w.fitted = storedFitted{names, files}
	return files, nil
}

// fetchFromCoordinator implements jobStorage.fetchPart.
func (w *jobData) fetchFromCoordinator(ctx context.Context, pass string, name dictionary.PartName) (*dictionary.Part, error) {
	w.peers.addPass(pass)
	return w.parts.read(ctx, "", name)
}

// recall lists the checkpoints, or reads a file of the fitted data of one.
func (w *jobStorage) recall(m *parleyv1.Recall) {
	w.group.Go(func() {
		answer := &parleyv1.Recalled{File: m.GetFile()}
		answer.Fault = parleyv1.FaultOf(w.readForRecall(m, answer))
		w.send(answer)
	})
}

func (w *jobStorage) readForRecall(m *parleyv1.Recall, answer *parleyv1.Recalled) error {
	store, err := w.openStore(m.GetSpec())
	if err != nil {
		return err
	}
	if from := m.GetFrom(); from != nil {
		answer.Data, err = checkpoint.ReadFitted(w.ctx, store, from.GetDir(), int(m.GetFile()))
		return err
	}
	ctx, cancel := context.WithTimeout(w.ctx, probeWithin)
	defer cancel()
	found, _, err := checkpoint.Resumable(ctx, store, w.id, w.owner)
	answer.Found = encodeFound(found, m.GetSpec())
	return err
}
