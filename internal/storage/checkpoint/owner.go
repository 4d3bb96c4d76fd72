package checkpoint

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/clock"
)

// doneFile, in the directory of a checkpoint, says that its job has saved the model.
const doneFile = "done"

// Owner tells the checkpoints of one training run from those of others in the same store. A resumed
// job has a new id, so a run is identified by the name and the output of its jobs. Manifests of all
// releases have both.
type Owner struct {
	name string
	// output is empty if the store is the default one inside the output. The two may be moved together.
	output string
}

// jobSettings are the job keys that this package reads.
type jobSettings struct {
	Name   string
	Output string
	Run    struct {
		Until      string
		Checkpoint struct{ Every, To string }
	}
}

func settingsOf(spec []byte) (s jobSettings) {
	_ = json.Unmarshal(spec, &s) // a job that cannot be parsed has no name, and so matches no other job's owner
	return s
}

// OwnerOf returns the owner of a job's checkpoints. spec is the job as in [Manifest].
func OwnerOf(spec []byte) Owner {
	s := settingsOf(spec)
	o := Owner{name: s.Name, output: strings.TrimRight(s.Output, "/")}
	if strings.TrimRight(s.Run.Checkpoint.To, "/") == o.output+"/checkpoints" {
		o.output = ""
	}
	return o
}

// InOutput reports whether the store is the default one inside the owner's output.
func (o Owner) InOutput() bool { return o.output == "" }

// named reports whether a job has the owner's name. Ids are the name, a dash and some hex digits.
func (o Owner) named(id param.JobID) bool {
	return string(id[:max(0, strings.LastIndex(string(id), "-"))]) == o.name
}

func (o Owner) text() string { return o.name + "\n" + o.output + "\n" }

// jobOf returns the job in a name of Dir.
func jobOf(dir string) param.JobID {
	_, id, _ := strings.Cut(dir, "-")
	return param.JobID(id)
}

// Candidate is a checkpoint that a job may resume from, if the plan is the same.
type Candidate struct {
	Entry
	// Optional is true if it belongs to another run or to a finished one. If its plan differs,
	// that does not mean that the data or settings of the job have changed.
	Optional bool
}

// Resumable returns the checkpoints that a job may resume from, the best one last. These are the owner's checkpoints
// or, if it has none, all in the store, because the output may have been moved. damaged has the errors of damaged
// checkpoints that may be the owner's. The error is Invalid if an earlier job of the owner is still running.
func Resumable(ctx context.Context, s Store, id param.JobID, owner Owner) (found []Candidate, damaged []error, err error) {
	c, err := listIdleStore(ctx, s, id, owner)
	if err != nil {
		return nil, nil, err
	}
	entries := c.ownedBy(owner)
	foreign := len(entries) == 0
	if foreign {
		entries = slices.Clone(c.complete)
	}
	// Order the jobs by the highest version that they reached, not by time: a job that was restarted from scratch has
	// newer checkpoints than one that had come further.
	reached := map[param.JobID]param.Version{}
	for _, e := range entries {
		reached[e.Manifest.Job] = max(reached[e.Manifest.Job], e.Manifest.Version)
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(reached[a.Manifest.Job], reached[b.Manifest.Job]) })
	found = buffer.Map(entries, func(e Entry) Candidate { return Candidate{e, foreign || c.finished(e)} })
	for _, dir := range c.dirs {
		if err := c.damaged[dir]; err != nil && (owner.InOutput() || owner.named(jobOf(dir))) {
			damaged = append(damaged, err)
		}
	}
	return found, damaged, nil
}

// OfStream returns the checkpoints of the stream jobs that had the owner's output, under any name, oldest first.
func OfStream(ctx context.Context, s Store, owner Owner) ([]Entry, error) {
	all, _, err := Complete(ctx, s)
	return slices.DeleteFunc(all, func(e Entry) bool {
		return !e.isStream() || !owner.InOutput() && strings.TrimRight(settingsOf(e.Manifest.Spec).Output, "/") != owner.output
	}), err
}

func (e Entry) isStream() bool { return settingsOf(e.Manifest.Spec).Run.Until != "" }

// CheckStopped returns an Invalid error if a job of the owner is running. In a store without locks, it takes a
// job to be running for as long as its probe file exists, since an idle stream writes no checkpoints.
func CheckStopped(ctx context.Context, s Store, owner Owner) error {
	c, err := listIdleStore(ctx, s, "", owner)
	if err != nil {
		return err
	}
	for _, id := range c.probes {
		own := owner.InOutput() || slices.ContainsFunc(c.ownedBy(owner), func(e Entry) bool { return e.Manifest.Job == id })
		held, unknown := probeHeld(s, id)
		if own && (held || unknown != nil) {
			return param.Errorf(param.Invalid, "job %s seems to be running with the same output: stop it. If it was killed, remove %s",
				id, displayName(s, probePrefix+string(id)))
		}
	}
	return nil
}

// The servers of a job that has just ended need a moment to release its probe file.
const (
	releaseWithin = 2 * time.Second
	releasePoll   = 100 * time.Millisecond
)

// listIdleStore lists the store. If another job of the owner is running, it waits up to releaseWithin for it to end,
// and then returns an Invalid error.
func listIdleStore(ctx context.Context, s Store, id param.JobID, owner Owner) (*storeListing, error) {
	for began := time.Now(); ; {
		c, err := listStore(ctx, s)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(c.probes, func(other param.JobID) bool {
			held, _ := probeHeld(s, other) // if the store has no locks, assume that the other job has ended
			return other != id && held && owner.hasAnnounced(ctx, s, other)
		})
		switch {
		case i < 0:
			return c, nil
		case time.Since(began) >= releaseWithin:
			return nil, param.Errorf(param.Invalid, "job %s is still running with the same output, in another process or on a cluster: wait for it or stop it. If that process hangs, remove %s",
				c.probes[i], displayName(s, probePrefix+string(c.probes[i])))
		}
		if !clock.Sleep(ctx, releasePoll) {
			return nil, context.Cause(ctx)
		}
	}
}

// MarkDone records that the owner's job with the given plan has saved its model. Later jobs of the
// owner then prune its checkpoints. It does nothing if there are none.
func MarkDone(ctx context.Context, s Store, owner Owner, planHash string) error {
	c, err := listStore(ctx, s)
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(c.ownedBy(owner)) {
		if e.Manifest.PlanHash == planHash {
			return writeDone(ctx, s, e.Dir)
		}
	}
	return nil
}

// writeDone marks a checkpoint. If [RemoveObsolete] has removed that meanwhile, the mark must not stay behind alone.
func writeDone(ctx context.Context, s Store, dir string) error {
	name := dir + "/" + doneFile
	err := s.Write(ctx, name, func(io.Writer) error { return nil })
	if _, unreadable := readManifest(ctx, s, dir); isRemoved(unreadable) {
		return s.Remove(ctx, name)
	}
	return err
}

// ownedBy returns the complete checkpoints of an owner, the oldest first.
func (c *storeListing) ownedBy(owner Owner) []Entry {
	return slices.DeleteFunc(slices.Clone(c.complete), func(e Entry) bool { return c.owners[e.Dir] != owner })
}

// finished reports whether a job of the same owner and plan has saved its model since e was written.
func (c *storeListing) finished(e Entry) bool {
	return slices.ContainsFunc(c.complete, func(later Entry) bool {
		return c.owners[later.Dir] == c.owners[e.Dir] && later.Manifest.PlanHash == e.Manifest.PlanHash &&
			!later.Manifest.Created.Before(e.Manifest.Created) && slices.Contains(c.files[later.Dir], later.Dir+"/"+doneFile)
	})
}

// In a store without locks, a job that has left its probe file counts as running until it has
// written no checkpoint for quietIntervals of its intervals and for quietAtLeast.
const (
	quietIntervals = 3
	quietAtLeast   = 10 * time.Minute
)

// mayRun reports whether a job may still be running.
func (c *storeListing) mayRun(s Store, id param.JobID) bool {
	if !slices.Contains(c.probes, id) {
		return false
	}
	if held, err := probeHeld(s, id); err == nil {
		return held
	}
	return slices.ContainsFunc(c.complete, func(e Entry) bool {
		if e.Manifest.Job != id {
			return false
		}
		every, _ := time.ParseDuration(settingsOf(e.Manifest.Spec).Run.Checkpoint.Every) // else quietAtLeast counts
		return time.Since(e.Manifest.Created) < max(quietIntervals*every, quietAtLeast)
	})
}
