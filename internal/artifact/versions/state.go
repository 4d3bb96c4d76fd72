package versions

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/storage/checkpoint"
)

// StateDir is the directory of an output that has the checkpoint of version N in its subdirectory N, for rollbacks.
const StateDir = "rollback"

// State returns the store of the checkpoint that a version was saved from. It is empty if none was kept.
func (o *Output) State(version int) (checkpoint.Store, error) {
	return o.open(strings.TrimRight(o.path, "/") + "/" + StateDir + "/" + strconv.Itoa(version))
}

// keepState copies the checkpoint of a publication, unless the version has it already or it has been pruned since.
func (o *Output) keepState(ctx context.Context, version int, p Publication) error {
	if p.Checkpoint == "" {
		return nil
	}
	store, err := o.State(version)
	if err != nil {
		return err
	}
	kept, _, err := checkpoint.Complete(ctx, store)
	if err != nil || len(kept) == 1 && kept[0].Dir == p.Checkpoint {
		return err
	}
	err = o.removeStates(ctx, func(n int) bool { return n == version }) // of a publication that was interrupted
	if err == nil {
		err = checkpoint.Copy(ctx, store, p.Checkpoints, p.Checkpoint)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (o *Output) removeStates(ctx context.Context, obsolete func(version int) bool) error {
	names, err := o.store.List(ctx, StateDir+"/")
	for _, name := range names {
		number, _, _ := strings.Cut(strings.TrimPrefix(name, StateDir+"/"), "/")
		if n, ok := artifact.VersionOf(number); ok && err == nil && obsolete(n) {
			err = o.removeFile(ctx, name)
		}
	}
	return err
}
