package coordinator

// This file tells users what a job is doing, how far it is, and how long that step will take (Status.Activity). The
// Machine has it measured with each Tick, and asks for it in Status. No scheduling decision depends on it.
//
// The activity follows from the phase, and from these parts of the job:
//   - Work units are the pieces of work on the data outside of rounds, such as scanning a split or evaluating some
//     shards. units.progress is the fraction of the current ones that is done, and units.batchSet says what they are
//     for.
//   - The workflow fills in the Outlook of a Status: Progress, from 0 to 1, and Converges, which says that the job may
//     end before its last epoch. Its Progress is then only an estimate.
//   - A pace (outlook.go) takes the progress at several times, and extrapolates the time that is left.
//   - A trial is one of the training runs of a hyperparameter search within the job. Tuning is such a search that
//     trainers run on a sample, in the phase Fitting.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// JobActivity is the step that a healthy job is working on. A phase may have several steps.
type JobActivity struct {
	// Name says what the job does, such as "fitting the features".
	Name string
	// Progress is the share of this step that is done, from 0 to 1. It is nil if that is unknown.
	Progress *float64
	// Left is the estimated time until the step ends, or 0 if that is unknown. For training it includes the second fit
	// of data.refit.
	Left time.Duration
	// Elapsed is the time since the step began.
	Elapsed time.Duration
}

// activityMeter measures the pace of the current activity, and notices when a job stands still.
type activityMeter struct {
	jobParts
	// flow supplies the progress of training and scoring.
	flow workflow
	// usage tells whether the nodes use their processors.
	usage *usageMeter

	// current is what the job did at the last measurement.
	current measuredActivity
	// measured is the time of that measurement.
	measured time.Time
	// pass is the start of the epoch that was in progress then.
	pass passStart
}

// measuredActivity has the measurements of one activity. They start anew when the job turns to another.
type measuredActivity struct {
	name  string    // as in JobActivity
	share float64   // its last known progress, from 0 to 1
	pace  pace      // of that progress
	began time.Time // when it was first seen
	alive time.Time // the last sign of work
}

// passStart records the beginning of an epoch, so that the rows loaded since then can be counted.
type passStart struct {
	// epoch counts from 0.
	epoch int64
	// loaded is the number of rows that the workers had loaded in all earlier passes.
	loaded int64
}

const (
	// measureEvery limits how often the activity is measured, which visits all workers and epochs.
	measureEvery = 500 * time.Millisecond
	// stalledAfter is the time without a sign of work after which a job has no activity, so that commands say what it
	// waits for. It is well above the interval of heartbeats, and short enough that a user is still watching.
	stalledAfter = 10 * time.Second
	// busyCores is the least processor use of a node that counts as work. Heartbeats alone take less.
	busyCores = 0.05
)

// unitActivities names the work on the units of each set, in the phases Scanning and Fitting.
var unitActivities = map[plan.Set]string{
	plan.SetSplit:      "splitting the rows",
	plan.SetTrain:      "fitting the features",
	plan.SetCategories: "merging the categories",
	plan.SetBaseline:   "sampling the rows",
	plan.SetSample:     "sampling the rows",
}

// trainingActivity is the name of the activity in which workers run their rounds. Clients test for this text too.
const trainingActivity = "training"

// currentActivity returns the name and the progress of what the job does. The name is "" for streams, and for jobs that
// have not started or are recovering. The workflow must have filled in the Outlook of s.
func (m *activityMeter) currentActivity(s *Status) (name string, progress *float64) {
	t, trains := m.flow.(*trainingWorkflow)
	switch {
	case m.job.IsStream():
		return "", nil
	// Scanning is the phase that users see as profiling.
	case m.phase == Scanning:
		return "reading the data", m.units.progress()
	case m.phase == Scoring:
		return "scoring", s.Progress
	case !trains:
		return "", nil
	// Trainers are trying settings on a sample, as they do for als.
	case t.tunes():
		return "tuning hyperparameters", nil
	case m.phase == Fitting && !m.units.allDone() && unitActivities[m.units.batchSet] != "":
		return unitActivities[m.units.batchSet], m.units.progress()
	case m.phase == Fitting:
		return "building the features", nil
	case m.phase == Preparing:
		return "preparing", nil
	// working holds while the job trains or validates an epoch, and inTrial during a trial. To the user, all of that is
	// training.
	case t.working() || m.phase == Evaluating && t.inTrial():
		if share := m.loadedShare(); m.phase == Training && share < 1 {
			return "loading the rows", &share
		}
		if share, ok := m.earlyPassShare(s); ok {
			return fmt.Sprintf("reading the rows for epoch %d", m.pass.epoch+1), &share
		}
		return trainingActivity, s.Progress
	case m.phase == Evaluating:
		return "evaluating", m.units.progress()
	case m.phase == Saving:
		// saver.saved is the fraction of the parameters that the node which writes the model has written.
		if saver := m.members.find(m.model.saver.Node); saver != nil && saver.saved > 0 {
			progress = new(saver.saved)
		}
		return "saving the model", progress
	}
	return "", nil
}

// loadedShare returns the share of the rows that the workers of a full-batch method have loaded for their first pass.
// It is 1 after that pass, and for other methods, which train while they load.
func (m *activityMeter) loadedShare() float64 {
	p := m.data.plan
	// The first pass has ended once the ranges are one epoch (PerEpoch rounds) beyond the version that this run began
	// with. That version, resumedFrom, is 0 unless the job was resumed.
	if !m.job.Method().FullBatch() || m.ranges.version() >= m.checkpoints.resumedFrom+param.Version(p.PerEpoch) {
		return 1
	}
	return min(1, float64(m.loadedRows())/float64(max(1, p.Train.Rows)))
}

// loadedRows returns the rows that the workers have loaded in all passes so far.
func (m *activityMeter) loadedRows() (rows int64) {
	for _, w := range m.workers.all {
		rows += w.status.Loaded
	}
	return rows
}

// longPassRows is the number of rows from which a pass over them takes several seconds on a core, and so is worth a
// progress bar of its own. It is a variable so that tests can lower it.
var longPassRows int64 = 1 << 24

// earlyPassShare returns how far the current pass of a converging method is. ok is false if passes are short, or once
// the convergence so far tells the time left for all training. Nor does it apply to a method with ReadsOnce, whose
// workers keep their rows, and load none after the first pass.
func (m *activityMeter) earlyPassShare(s *Status) (share float64, ok bool) {
	rows := m.data.plan.Train.Rows
	method := m.job.Method()
	isEarly := s.Converges && (s.Progress == nil || *s.Progress < earlyConvergence)
	if !isEarly || m.phase != Training || rows < longPassRows || !method.FullBatch() || method.ReadsOnce {
		return 0, false
	}
	// The workers load all rows once before their first pass, so at least that many do not belong to this pass. read
	// may be negative, since a worker that moves counts from 0 again.
	read := m.loadedRows() - max(rows, m.pass.loaded)
	return min(1, float64(read)/float64(rows)), read > 0
}

// measure notes the progress of the current activity, and any sign of work. coordinatorWorks says that the job waits
// for a BackgroundTask. That is work which the coordinator does itself, outside the Machine.
func (m *activityMeter) measure(coordinatorWorks bool) {
	a := &m.current
	if m.now.Sub(m.measured) < measureEvery || m.job.IsStream() {
		return
	}
	var s Status
	m.flow.describe(&s, m.now)
	if m.phase == Training {
		if epoch := int64(m.ranges.version()) / int64(m.data.plan.PerEpoch); epoch != m.pass.epoch {
			m.pass = passStart{epoch, m.loadedRows()}
		}
	}
	name, progress := m.currentActivity(&s)
	if name != a.name {
		*a = measuredActivity{name: name, began: m.now, alive: m.now}
	}
	if progress != nil {
		if *progress > 0 || name != trainingActivity { // the first epoch includes the start-up
			a.pace.note(m.now, *progress)
		}
		if *progress != a.share {
			a.share = *progress
			a.alive = m.now
		}
	}
	if m.workedSince(m.measured, coordinatorWorks) {
		a.alive = m.now
	}
	m.measured = m.now
}

// workedSince reports whether any node has worked on the job since a time. Only workers and ranges report their work,
// so outside of training the processor use of the nodes stands in for it.
func (m *activityMeter) workedSince(then time.Time, coordinatorWorks bool) bool {
	if m.phase == Training {
		// moved is about progress, not placement. A long round shows none, so it also counts that a node has reported a
		// computation in progress (lastComputing).
		moved := func(w *worker) bool { return !w.lastProgress.Before(then) }
		return !m.lastComputing.Before(then) || slices.ContainsFunc(m.workers.all, moved)
	}
	return coordinatorWorks || m.usage.isBusySince(then)
}

// earlyConvergence is the progress of a converging method below which it says too little about the time left. A lower
// value would give an estimate sooner, but a less reliable one.
const earlyConvergence = 0.15

// describe returns the activity for a status, or nil if the job lacks nodes or stands still. The workflow must have
// filled in the Outlook of s.
func (m *activityMeter) describe(s *Status, now time.Time) *JobActivity {
	name, progress := m.currentActivity(s)
	switch a := &m.current; {
	// The job waits for the cluster if it lacks a trainer or a server.
	case name == "" || s.Owner == clusterOwner:
		return nil
	case name != a.name: // it has only just begun
		return &JobActivity{Name: name, Progress: progress}
	case now.Sub(a.alive) > stalledAfter:
		return nil
	case progress == nil, name == trainingActivity && s.Converges && *progress < earlyConvergence:
		return &JobActivity{Name: name, Progress: progress, Elapsed: now.Sub(a.began)}
	default:
		left := a.pace.until(now, 1)
		if name == trainingActivity {
			// This adds the second fit of data.refit, and caps the time at run.time_limit.
			left = m.flow.(*trainingWorkflow).budget.leftOfJob(left)
		}
		return &JobActivity{Name: name, Progress: progress, Left: left, Elapsed: now.Sub(a.began)}
	}
}
