package coordinator

// This file says how a Machine is put together: the interface of its workflow, and the components that both share.
//
// A Tick is the driver's call of the Machine, a few times a second. The Machine's steps are the functions that it runs
// after each input, to do whatever has become possible. A takeover is a new coordinator's continuing a job from its
// stored state. A manifest describes a dataset, and a unit is a piece of work on it outside of rounds. The jobContext
// has what all components need: the job, its data, its phase, its nodes and the time.

import (
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// workflow is what a job does with its nodes: it trains on a dataset, trains on a stream, or scores rows. The Machine
// keeps the nodes, ranges and workers available, and calls the workflow. A workflow never calls the Machine.
type workflow interface {
	// advance does whatever is possible in the current phase. It is the last of the Machine's steps.
	advance()
	// tick is called with each Tick, except during a takeover.
	tick()
	// handle takes a response of a member, after the Machine has done its own part. It ignores unknown types.
	handle(from *member, r Response)
	// progress returns how far the workflow has come.
	progress() progress

	// lose cancels the pending requests to a lost node.
	lose(param.NodeID)
	// rewind resets the workflow's state to the newest checkpoint when the ranges roll back.
	rewind()
	// persist adds the workflow's state for the next coordinator.
	persist(*PersistentState)
	// reload takes that state and the stored manifests, and says how the job continues: with its workers and ranges
	// where they are, from the start, or from its checkpoints with a replay of its logged input.
	reload(PersistentState, jobData) takeoverMode

	// waitsFor says whom the workflow waits for and why, or returns "" if the Machine knows as much.
	waitsFor() (owner, why string)
	// describe completes a status.
	describe(s *Status, now time.Time)
	// release frees the memory of a job that has ended.
	release()
}

// idler is implemented by a workflow whose rounds run without the coordinator. While such a job is idle (see
// Machine.isIdle), the Machine calls only whileIdle, and skips its other, costlier steps. A job is idle if nothing has
// happened since its steps last found nothing to do.
type idler interface{ whileIdle() }

// dataReader is a workflow that has trainers read units of the data before there is a plan.
type dataReader interface {
	manifests() (train, test *plan.Manifest)
}

// modelProducer is a workflow that ends with a saved model.
type modelProducer interface{ result() Result }

// progress is how far a workflow has come.
type progress struct {
	// target is the round before which workers stop.
	target param.Round
	// pause is an earlier round at which the workers are told to halt, so that the model can be validated, or 0.
	pause param.Round
	// scores are the validation scores that later decisions depend on: one for each trial of a hyperparameter search,
	// or for each epoch under run.stop.
	scores []Score
	// learned has the rows learned from so far, and their loss.
	learned lossTotals
	// continued says that learned may include the rows of earlier runs.
	continued bool
	// holdsRanges says that ranges must not move now, because a node reads them to publish a stream's model.
	holdsRanges bool
}

// jobParts are the components that the Machine and its workflow both work with. Each owns its state.
type jobParts struct {
	*jobContext
	*fitState
	// reopen decides whether errors of the storage are retried.
	reopen *reopenRetry
}

// fitState are the components whose state belongs to one fit, a whole run from scanning the data to evaluating the
// model. A job with data.refit has two fits, and beginSecondFit replaces the whole struct between them. So nothing
// outside it may keep a pointer to one of the components.
type fitState struct {
	// ranges tracks the parameter ranges and their replicas.
	ranges *rangeSet
	// workers tracks the workers, and moves them.
	workers *workerSet
	// units distributes the work on the data outside of rounds.
	units *workUnitSet
	// checkpoints schedules the checkpoints.
	checkpoints *checkpointer
	// scan runs the phase Scanning, which users see as profiling.
	scan *dataScan
	// placement chooses the nodes for all of that work.
	placement *Placement
	// planner makes the plan.
	planner *planner
	// model runs the phase Saving.
	model *modelSaver
	// recovery repairs the job after the loss of a node.
	recovery *recovery
}

// newFitState returns the components of a fit that has no data yet.
func newFitState(d *jobContext) *fitState {
	ranges := newRangeSet(d, 0)
	workers := newWorkerSet(d, ranges, 0, 0)
	units := &workUnitSet{jobContext: d}
	checkpoints := &checkpointer{jobContext: d, ranges: ranges}
	scan := &dataScan{jobContext: d, units: units}
	return &fitState{
		ranges:      ranges,
		workers:     workers,
		units:       units,
		checkpoints: checkpoints,
		scan:        scan,
		placement: &Placement{
			jobContext:  d,
			ranges:      ranges,
			workers:     workers,
			units:       units,
			checkpoints: checkpoints,
			scan:        scan,
		},
		planner:  &planner{jobContext: d, ranges: ranges, workers: workers},
		model:    &modelSaver{jobContext: d, ranges: ranges},
		recovery: &recovery{jobContext: d, ranges: ranges, workers: workers, units: units, checkpoints: checkpoints},
	}
}

// newWorkflow returns the workflow for the kind of job. A job with a Task applies a model instead of training one.
func newWorkflow(p jobParts) workflow {
	switch {
	case p.job.IsStream():
		return newStreamWorkflow(p)
	case p.job.Task != nil:
		return &scoringWorkflow{jobParts: p}
	}
	return new(trainingWorkflow).reset(p)
}
