package upload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

// SendCheckpoints gives the nodes the checkpoints on this machine that a prepared job may resume from. It returns the
// latest one that it has sent, or nil.
//
// Only the coordinator knows the job's plan, so it gets the best sound checkpoint of each plan. Usually there is one. A
// job with run.stop also gets the earlier ones, since it may have to retrain up to its best epoch.
func (s *Session) SendCheckpoints(ctx context.Context, j *job.Job) (latest *checkpoint.Manifest, err error) {
	local, remote := checkpoint.Folder(j.Run.Checkpoint.To), s.Checkpoints(j.Uploads.Checkpoints)
	owner := checkpoint.OwnerOf(j.Public().Canonical())
	found, damaged, err := checkpoint.Resumable(ctx, local, "", owner)
	if j.Publishes() { // it looks for checkpoints on every run, and starts over unless an unfinished one is sound
		found = slices.DeleteFunc(found, func(c checkpoint.Candidate) bool { return c.Optional })
	}
	if len(found)+len(damaged) == 0 {
		return nil, err
	}
	there, _, _ := checkpoint.Complete(ctx, remote) // if this fails, everything is sent
	// Optional checkpoints, such as those of a finished first fit, are needed only if no other one is sound.
	found = slices.Concat(
		slices.DeleteFunc(slices.Clone(found), func(c checkpoint.Candidate) bool { return !c.Optional }),
		slices.DeleteFunc(found, func(c checkpoint.Candidate) bool { return c.Optional }))
	unfinished := false       // the nodes have a checkpoint that is not optional
	sent := map[string]bool{} // by plan
	for _, c := range slices.Backward(found) {
		m := c.Manifest
		unlikely := c.Optional && (unfinished || m.Name != j.Name && !owner.InOutput())
		passed := slices.ContainsFunc(there, func(e checkpoint.Entry) bool {
			return e.Manifest.PlanHash == m.PlanHash && e.Manifest.Version >= m.Version
		})
		unfinished = unfinished || passed && !c.Optional
		if unlikely || passed || sent[m.PlanHash] && j.StopByEvaluation() == nil {
			continue
		}
		err := s.retry(ctx, func(string) error { return s.sendCheckpoint(ctx, remote, local, c) })
		if param.KindOf(err) == param.Corrupt {
			damaged = append(damaged, err)
			continue
		} else if err != nil {
			return nil, fmt.Errorf("cannot upload the checkpoint in %s: %w", j.Run.Checkpoint.To, err)
		}
		sent[m.PlanHash] = true
		if !c.Optional && (latest == nil || m.Created.After(latest.Created)) {
			latest, unfinished = m, true
		}
	}
	for _, err := range damaged {
		s.observer.Warn(param.Warningf("checkpoint_unused", "skipping a corrupt checkpoint: %v", err))
	}
	if len(damaged) > 0 && len(sent)+len(there) == 0 && !j.Publishes() {
		return nil, param.Errorf(param.Invalid, "no checkpoint to resume from in %s: all are corrupt; "+
			"use parley train to start from scratch, with --resume=false", j.Run.Checkpoint.To)
	}
	return latest, nil
}

func (s *Session) sendCheckpoint(ctx context.Context, to *Checkpoints, from checkpoint.Store,
	c checkpoint.Candidate) error {
	began, what := time.Now(), fmt.Sprint("the checkpoint of round ", c.Manifest.Version)
	var done, total Size
	to.progress = func(bytes Size) {
		done = min(done+bytes, total)
		s.observer.Progress("uploading", what, done, max(total, 1))
	}
	err := checkpoint.Transfer(ctx, to, from, c.Entry, func(missing int64) { total = Size(missing) })
	if err == nil && c.Optional { // it must not fail a job that has another plan
		err = checkpoint.MarkDone(ctx, to, checkpoint.OwnerOf(c.Manifest.Spec), c.Manifest.PlanHash)
	}
	if err == nil {
		s.observer.Note(fmt.Sprintf("uploaded %s (%v) in %.1f s", what, total, time.Since(began).Seconds()))
	}
	return err
}
