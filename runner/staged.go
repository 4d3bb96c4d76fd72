package runner

import (
	"context"
	"os"
	"slices"
	"strings"

	"parley/datashard/connector/stage"
	"parley/internal/job"
	"parley/node/access"
)

// stagedRows deletes the rows that the jobs of a command have staged, once no job can use them. A nil value, for a job
// that stages nothing, does nothing.
type stagedRows struct {
	storage *access.Storage
	dir     string
	// own says that only this command stages rows in dir, which is the default in its output.
	own    bool
	before []string // the directories that were there when the command began

	read      []string // the directories that its job has read
	done      bool     // that job is done, and its results are saved
	resumable bool     // that job may still be running, or may be resumed from a checkpoint
}

// watchStage returns the stagedRows of a job that has not begun yet.
func (r *run) watchStage(j *job.Job) *stagedRows {
	if j.Data.Stage == "" {
		return nil
	}
	s := &stagedRows{storage: r.storage, dir: j.Data.Stage, own: j.Data.Stage == strings.TrimRight(j.Output, "/")+"/stage"}
	s.withArea(func(ctx context.Context, area stage.Area) { s.before = area.Folders(ctx) })
	return s
}

// ended records how the job has ended. pinned has the versions of the tables that it has read.
func (s *stagedRows) ended(pinned *job.Job, done, resumable bool) {
	if s != nil {
		s.read = stage.FoldersOf(pinned)
		s.done = done
		s.resumable = resumable
	}
}

// share records that another job has the same output.
func (s *stagedRows) share() {
	if s != nil {
		s.own = false
	}
}

// release deletes what the command has staged, unless a later job can reuse it. A job that is done has taken the place
// of all earlier ones in its output, so their rows are deleted too.
func (s *stagedRows) release() {
	if s == nil || s.resumable && !s.done {
		return
	}
	s.withArea(func(ctx context.Context, area stage.Area) {
		for _, name := range area.Folders(ctx) {
			read, earlier := slices.Contains(s.read, name), slices.Contains(s.before, name)
			switch {
			case earlier && !s.done: // an interrupted job may need it
			case read || s.own && !earlier:
				area.Release(ctx, name)
			case s.own:
				area.Remove(ctx, name)
			}
		}
	})
	if s.own {
		os.Remove(s.dir) // fails unless it is an empty directory
	}
}

func (s *stagedRows) withArea(do func(context.Context, stage.Area)) {
	remote := s.storage.Remote()
	defer remote.Close()
	ctx, cancel := context.WithTimeout(context.Background(), access.CleanupTimeout)
	defer cancel()
	do(ctx, stage.Area{Dir: s.dir, Open: remote.Checkpoints})
}
