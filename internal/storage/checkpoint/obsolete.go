package checkpoint

// This file removes what interrupted and killed jobs have left, once a later job of their run has delivered its model.
// Prune cannot do that: it runs only when a checkpoint is written, which a short job never does.

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"parley/internal/param"
)

// Delivered describes a job whose model is in its output.
type Delivered struct {
	Job      param.JobID
	Owner    Owner
	PlanHash string
	// Began is when the job was submitted, or a little later.
	Began time.Time
}

// RemoveObsolete removes the probe files of the owner's earlier jobs, and those of their checkpoints whose plan the
// delivered job has trained to its end. Checkpoints of other plans can still be resumed, and stay. So do those of
// streams, which may be rolled back.
//
// It does nothing in a store without locks, or while any other job holds its lock: even a job of another owner may have
// resumed from one of these checkpoints, and would roll back to it.
func RemoveObsolete(ctx context.Context, s Store, d Delivered) error {
	folder, locks := s.(*dirStore)
	if !locks {
		return nil
	}
	c, err := listStore(ctx, s)
	if err != nil {
		return err
	}
	var earlier []param.JobID // the jobs that lose files
	for _, id := range c.probes {
		if id == d.Job {
			continue
		}
		if held, unknown := probeHeld(s, id); held || unknown != nil {
			return nil
		}
		if d.Owner.hasAnnounced(ctx, s, id) {
			earlier = append(earlier, id)
		}
	}
	owned := c.ownedBy(d.Owner)
	// With data.refit the job has also finished the plan of its first fit, and has then called MarkDone.
	plans := append(plansMarkedSince(folder, owned, d.Began), d.PlanHash)
	for _, e := range owned {
		if e.Manifest.Job == d.Job || e.isStream() || !slices.Contains(plans, e.Manifest.PlanHash) {
			continue
		}
		if err := s.Remove(ctx, e.Dir+"/"+manifestFile); err != nil {
			return err
		}
		earlier = append(earlier, e.Manifest.Job)
	}
	if len(earlier) == 0 {
		return nil
	}
	if c, err = listStore(ctx, s); err != nil {
		return err
	}
	err = c.sweep(ctx, s, func(id param.JobID) bool { return slices.Contains(earlier, id) })
	for _, id := range earlier {
		err = errors.Join(err, EndProbe(ctx, s, string(id)))
	}
	return err
}

// plansMarkedSince returns the plan hashes of the checkpoints that MarkDone has marked since a time.
func plansMarkedSince(folder *dirStore, checkpoints []Entry, since time.Time) (plans []string) {
	for _, e := range checkpoints {
		path, err := folder.path(e.Dir + "/" + doneFile)
		if err != nil {
			continue
		}
		if marker, err := os.Stat(path); err == nil && marker.ModTime().After(since) {
			plans = append(plans, e.Manifest.PlanHash)
		}
	}
	return plans
}
