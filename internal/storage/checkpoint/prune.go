package checkpoint

import (
	"context"
	"errors"
	"slices"

	"parley/internal/param"
)

// Prune removes all complete checkpoints of a job but the newest keep ones, at least 1, and the
// directories of its incomplete ones whose version is below that of its newest complete one.
// Checkpoints of other jobs stay, except for those that the job supersedes: these count as its own.
//
// The base parts of kept checkpoints stay too. If all kept ones share a part, the newest
// checkpoint without it also stays, so that one damaged file cannot ruin them all.
// Directories in protect (those that are being written, or read) stay, and so do
// those whose manifest is damaged or of another format: [Complete] describes them. All
// manifests go before any part, so that what is left at any moment is complete or none.
// Names that [Dir] does not give are never touched. It returns the complete checkpoints
// that are left, of all jobs.
func Prune(ctx context.Context, s Store, id param.JobID, keep int, protect ...string) ([]Entry, error) {
	if keep < 1 {
		return nil, param.Errorf(param.Invalid, "keep %d checkpoints: give 1 or more", keep)
	}
	c, err := listStore(ctx, s)
	if err != nil {
		return nil, err
	}
	own := slices.DeleteFunc(slices.Clone(c.complete), func(e Entry) bool { return e.Manifest.Job != id })
	if len(own) == 0 {
		return c.complete, nil
	}
	newest := own[len(own)-1]
	pool := append(c.supersededBy(s, newest), own...)
	kept := keepNewest(pool, keep, protect)
	left := slices.DeleteFunc(slices.Clone(c.complete), func(e Entry) bool { return slices.Contains(pool, e) && !slices.Contains(kept, e) })
	manifests, parts := c.unneeded(newest, pool, left, protect)
	for _, name := range slices.Concat(manifests, parts) {
		if err := s.Remove(ctx, name); err != nil {
			return nil, err
		}
	}
	return left, nil
}

// Sweep removes what cut transfers have left: the files that no complete checkpoint needs, of the job id and of the
// owner's earlier jobs. That job must not be writing. If a checkpoint is damaged, its needs are unknown, so the files of
// its job stay.
func Sweep(ctx context.Context, s Store, id param.JobID, owner Owner) error {
	c, err := listStore(ctx, s)
	if err != nil {
		return err
	}
	return c.sweep(ctx, s, func(job param.JobID) bool {
		return job == id || owner.InOutput() && owner.named(job) && !c.mayRun(s, job)
	})
}

// sweep removes the files that no complete checkpoint needs, of the jobs that isIdle accepts and that have no damaged
// checkpoint.
func (c *storeListing) sweep(ctx context.Context, s Store, isIdle func(param.JobID) bool) (err error) {
	needed, damaged := map[string]bool{}, map[param.JobID]bool{}
	for _, e := range c.complete {
		for _, name := range append(e.Files(), e.Dir+"/"+doneFile) {
			needed[name] = true
		}
	}
	for dir := range c.damaged {
		damaged[jobOf(dir)] = true
	}
	for _, dir := range c.dirs {
		job := jobOf(dir)
		if damaged[job] || !isIdle(job) {
			continue
		}
		for _, name := range c.files[dir] {
			if !needed[name] {
				err = errors.Join(err, s.Remove(ctx, name))
			}
		}
	}
	return err
}

// supersededBy returns the checkpoints of other jobs that newest makes obsolete, the oldest first. Such a checkpoint
// has the same owner, and its job is not running. In addition, either that job has finished, or the checkpoint has the
// same plan and no higher version than newest, or both are of stream jobs and it is the older one.
func (c *storeListing) supersededBy(s Store, newest Entry) []Entry {
	n := newest.Manifest
	return slices.DeleteFunc(c.ownedBy(c.owners[newest.Dir]), func(e Entry) bool {
		m := e.Manifest
		passed := m.PlanHash == n.PlanHash && m.Version <= n.Version ||
			e.isStream() && newest.isStream() && m.Created.Before(n.Created)
		return m.Job == n.Job || !passed && !c.finished(e) || c.mayRun(s, m.Job)
	})
}

// keepNewest returns the checkpoints of a pool that stay. Both have the oldest first.
func keepNewest(pool []Entry, n int, protect []string) (left []Entry) {
	first := max(0, len(pool)-n)
	for i, e := range pool {
		if i >= first || slices.Contains(protect, e.Dir) {
			left = append(left, e)
		}
	}
	if n < 2 || !haveCommon(left) {
		return left
	}
	for i := first - 1; i >= 0; i-- {
		if slices.Contains(protect, pool[i].Dir) {
			continue // already kept
		}
		if more := slices.Insert(slices.Clone(left), 0, pool[i]); !haveCommon(more) {
			return more
		}
	}
	return left
}

// haveCommon reports whether there is a file that all of several checkpoints need.
func haveCommon(all []Entry) bool {
	uses := map[string]int{}
	for _, e := range all {
		for name := range e.Manifest.files(e.Dir) {
			uses[name]++
			if uses[name] == len(all) && len(all) > 1 {
				return true
			}
		}
	}
	return false
}

// unneeded returns the files that can be removed if the checkpoints in left are kept. It considers only jobs that have
// a checkpoint in pool. Among these only the job of newest is running, so its incomplete later checkpoints are spared:
// they may still be being written.
func (c *storeListing) unneeded(newest Entry, pool, left []Entry, protect []string) (manifests, parts []string) {
	stay, needed := slices.Clone(protect), map[string]bool{}
	for _, e := range left {
		stay = append(stay, e.Dir)
		for name := range e.Manifest.allFiles(e.Dir) {
			needed[name] = true
		}
	}
	for _, dir := range c.dirs {
		_, whole := c.owners[dir]
		pooled := slices.ContainsFunc(pool, func(e Entry) bool { return e.Manifest.Job == jobOf(dir) })
		writing := !whole && jobOf(dir) == newest.Manifest.Job && dir > newest.Dir
		if !pooled || writing || slices.Contains(stay, dir) || c.damaged[dir] != nil {
			continue
		}
		for _, name := range c.files[dir] {
			switch {
			case name == dir+"/"+manifestFile:
				manifests = append(manifests, name)
			case !needed[name]:
				parts = append(parts, name)
			}
		}
	}
	return manifests, parts
}
