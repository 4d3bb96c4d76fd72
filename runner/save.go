package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/diskspace"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// save writes the model and the report of a job that is done to its output.
func (s *submission) save(id string, outcome *parleyv1.Outcome, log *client.EventWriter) (*artifact.Report, error) {
	foldsErr := s.folds.save(outcome, s.output.Dir) // the model is saved even if this fails
	s.drafted.addWarnings(outcome)
	withdraw := s.offerCheckpoints(log.Job, id)
	defer withdraw()
	report, err := s.cluster.Save(s.output, id, outcome, log, s.replaces())
	if errors.Is(err, client.ErrUnsaved) && !s.Cluster.standing() {
		// The working directory comes first, since a scheduler may delete the temporary one when its job ends.
		if dir := s.cluster.Rescue(id, outcome, ".", os.TempDir()); dir != "" {
			return nil, exit.Failuref("%w. The model and the report are in %s instead", err, dir)
		}
	}
	if errors.Is(err, client.ErrUnsaved) {
		err = fmt.Errorf("%w. %s", err, s.recoveryHint(id, outcome))
	}
	if err != nil {
		return nil, exit.With(exit.Failed, err)
	}
	if foldsErr != nil {
		return nil, exit.Failuref("the model was saved, but not %s: %w", artifact.FoldsFile, foldsErr)
	}
	// Servers that end with the command may not get to mark the checkpoints as done. Others do not see those here.
	if !s.Cluster.standing() || log.Job.Uploads.Checkpoints != "" {
		s.withCheckpoints(log.Job, func(ctx context.Context, store checkpoint.Store) error {
			return checkpoint.MarkDone(ctx, store, checkpoint.OwnerOf(log.Job.Public().Canonical()), report.PlanSHA256)
		})
	}
	return report, nil
}

// removeObsolete removes the files that earlier jobs have left in the checkpoint directory of a job whose model is in
// its output. The servers must not do that, since a checkpoint is needed again if saving the model fails here.
func (s *submission) removeObsolete(j *job.Job, id string, report *artifact.Report, began time.Time) {
	if len(report.Overrides) > 0 { // run.time_limit has cut the job short, so an earlier one may have come further
		return
	}
	s.withCheckpoints(j, func(ctx context.Context, store checkpoint.Store) error {
		return checkpoint.RemoveObsolete(ctx, store, checkpoint.Delivered{Job: param.JobID(id),
			Owner: checkpoint.OwnerOf(j.Public().Canonical()), PlanHash: report.PlanSHA256, Began: began})
	})
}

// trainedJob returns the job that has made the model in a local output, or nil.
func trainedJob(output string) (j *job.Job) {
	if m, err := artifact.Open(output); err == nil {
		j, _ = m.MadeBy() // it only adds detail to the description of the result
	}
	return j
}

// offerCheckpoints has all but the last checkpoint of a finished job give way to its model, until withdraw is
// called. A stream keeps them all, since it may be rolled back.
func (s *submission) offerCheckpoints(j *job.Job, id string) (withdraw func()) {
	if j.IsStream() || j.Run.Checkpoint.Interval() == 0 {
		return func() {}
	}
	var pruned atomic.Bool
	diskspace.AddCache(j.Run.Checkpoint.To, func(int64) int64 {
		if pruned.Swap(true) {
			return 0
		}
		s.withCheckpoints(j, func(ctx context.Context, store checkpoint.Store) error {
			_, err := checkpoint.Prune(ctx, store, param.JobID(id), 1)
			return err
		})
		return 1 // their size is unknown, and any number above 0 has the model written again
	})
	return func() { diskspace.RemoveCache(j.Run.Checkpoint.To) }
}

// recoveryHint explains how to get the results of a completed job after writing its output failed.
func (s *submission) recoveryHint(id string, outcome *parleyv1.Outcome) string {
	switch {
	case s.Cluster.standing():
		return fmt.Sprintf("The results are still on the cluster: download them with parley job fetch %s DIR%s", id,
			s.Cluster.Flags)
	case outcome.GetHasCheckpoint():
		return fmt.Sprintf("After fixing this, run %s to recompute the results from the checkpoint at round %d",
			s.howToResume(), outcome.GetCheckpoint())
	}
	return "The job has no checkpoint: train it again"
}
