package coordinator

// This file publishes the models of a stream job while it runs (docs/adr/0041-streams.md). The streamWorkflow calls the
// publisher between two steps. A publication measures the model, checks run.publish.require, takes a checkpoint, and
// has a server write the model and install it as the next version. streamgate.go has further checks.
//
// The versions here are the numbered models in the job's output, and not those of ranges. Each row of a stream is
// scored before it is learned from, which gives the progressive metrics. In the job's streamRun, learned.Round and
// learned.Total count the rounds and the rows that the ranges have learned.
//
// A rollback here is the user's command parley model rollback, and not the recovery from a failure. It makes an earlier
// version current, and the next job trains on from that version. If only the weights of that version are left, the
// ranges start from them and count from 0 again. streamRun.rows then includes the version's rows, and
// learned.Total.Rows does not. Otherwise the two are equal.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
)

// publishStage is how far a publication has come. Training waits in all stages but the first and the last.
type publishStage int

const (
	notPublishing publishStage = iota // no publication is in progress
	testingModel                      // a trainer scores data.test
	checkpointing                     // so that no published model is ahead of the checkpoints
	staging                           // a server writes the model to its data directory
	// installing turns the staged model into a published version. This is a separate order because a server that the
	// coordinator has given up on may stage a model from ranges that have since been trained further.
	installing
)

// String says what the node that is waited for does in this stage, for Status.Why.
func (s publishStage) String() string {
	return [...]string{"", "scores data.test before a publication", "writes a checkpoint before a publication",
		"writes the model to publish it", "publishes the model"}[s]
}

// maxPublishEvents bounds the events about publications, since the log of an endless job would grow without limit. Its
// status has the latest publication.
const maxPublishEvents = 100

// publisher decides which models of a stream job are published.
type publisher struct {
	jobParts
	// run is the position of the job, which the workflow shares.
	run *streamRun

	// stage is how far the current publication has come.
	stage publishStage
	// request is the order of that stage whose response is awaited, if any.
	request streamRequest
	// due is the time of the next publication.
	due time.Time
	// began is when the current or last publication began.
	began time.Time
	// retryAt is the earliest time of a retry after a failure.
	retryAt time.Time
	// checkedRows is the number of rows learned by the last model that was published or withheld. No publication is due
	// until more rows have been learned.
	checkedRows int64
	// final says that the job ends with this publication.
	final bool
	// withhold says that the model that was checked last is not published, since it fails the requirements.
	withhold bool
	// failures counts the publications in a row that have failed with an error.
	failures int
	// lastError is the last such error, or "" after a success.
	lastError string
	// logged counts the events about publications, including those that were suppressed.
	logged int
	// warned has the codes of the warnings that were logged.
	warned []string

	// test has the data.test metrics of the model that was checked last. It is nil without test data.
	test *metric.Summary
	// rows is the number of rows learned by the model that is being installed.
	rows int64
	// candidate is the entry of the model that was checked last, still without a version number.
	candidate artifact.StreamVersion
	// versions are the published versions that are kept, oldest first.
	versions []artifact.StreamVersion
	// withheld counts the models that were not published because they failed the requirements.
	withheld int64
	// refusal says which requirement the last model has failed, or is "".
	refusal string
	// adapted counts the published versions that checkAdaptation has flagged. Such a model meets the requirements only
	// because it has learned from rows on which its predecessor failed them, and which may be corrupt.
	adapted int64
	// adaptation is the latest warning about such a version.
	adaptation string
}

// newest returns the last published version, or zero.
func (p *publisher) newest() artifact.StreamVersion {
	if len(p.versions) == 0 {
		return artifact.StreamVersion{}
	}
	return p.versions[len(p.versions)-1]
}

// holdsTraining reports whether the next step must wait, because the publication still needs the parameters as they
// are.
func (p *publisher) holdsTraining() bool { return p.stage != notPublishing && p.stage != installing }

// holdsRanges reports whether ranges must not move, because a node reads them or will when the job saves its model.
func (p *publisher) holdsRanges() bool { return p.stage == staging || p.stage == installing && p.final }

// abandon gives up the publication in progress. It is still due.
func (p *publisher) abandon() {
	if p.stage != notPublishing {
		p.stage = notPublishing
		p.request = streamRequest{}
		p.due = time.Time{}
	}
}

// advance runs the next stage of a publication, or begins one if it is due. It is called between two steps of the
// stream. final is true if no further step follows.
func (p *publisher) advance(final bool) {
	if p.stage == notPublishing && !p.now.Before(p.retryAt) {
		p.final = final
		if final || p.isDue() {
			p.begin()
		}
	}
	if p.stage == testingModel && !p.request.open() {
		// ask sends the order, and its request stays open until the response arrives.
		if trainers := p.placement.trainers(); len(trainers) > 0 {
			p.request = p.run.ask(trainers[0], streamOrder(streamjob.Order{Test: true}))
		}
	}
	if p.stage == checkpointing {
		p.checkpointAndStage()
	}
}

// maxPublishDelay is how long a publication that is due waits for the job to catch up with its segments. Waiting gives
// a model with the latest rows, and the bound keeps a job that never catches up publishing.
const maxPublishDelay = 2 * time.Second

// isDue reports whether there are new rows, the interval has passed, and the job has caught up or waited long enough
// for that.
func (p *publisher) isDue() bool {
	s := p.run
	late := p.now.Sub(p.due)
	// The job has caught up when no segment is pending, that is, cut from the stream but not fully learned.
	return s.learned.Total.Rows > p.checkedRows && late >= 0 &&
		(len(s.pending()) == 0 || late >= min(maxPublishDelay, p.job.Run.Publish.Interval()/2))
}

// begin starts a publication. Without data.test, the requirements are checked at once, on the scores that recent rows
// had before they were learned from.
func (p *publisher) begin() {
	s := p.run
	if s.rows() == 0 { // no rows were learned, which can happen only when the job ends
		p.endStream()
		return
	}
	// A window is the rows since the last one was closed. Closing it records its metrics and its drift from the head of
	// the stream, and lets its rows count in the check below.
	s.learned.closeWindow(p.now, &s.drift)
	p.began = p.now
	p.due = p.now.Add(p.job.Run.Publish.Interval())
	p.stage = testingModel
	// The servers are asked for the versions and row counts that checkpointAndStage needs, ahead of their heartbeats.
	p.ranges.poll()
	if p.job.Data.Test == nil {
		// recent sums the scores of the latest closed windows, which have at least minGateRows (500) rows once there
		// are so many. withThreshold counts a classifier's predicted classes at the decision threshold that
		// model.threshold asks for, so that metrics such as precision are not those of the default 0.5.
		p.checkRequirements(withThreshold(p.job, plan.SetTrain, s.learned.recent()))
	}
}

// checkRequirements decides whether the model is published. With run.publish.always, a job that has reached its end
// publishes even a model that fails.
func (p *publisher) checkRequirements(scores *metric.Summary) {
	s := p.run
	// A job that runs until it is stopped (run.until: forever) has no final report for its warnings, so it logs them.
	if p.isEndless() {
		p.announceWarnings()
	}
	before := p.refusal
	p.stage = checkpointing
	p.withhold = false
	p.refusal = ""
	// Lineage is the time of the last start from scratch or rollback, and so identifies this line of models.
	p.candidate = artifact.StreamVersion{Began: s.Lineage, Rows: s.rows(), Metrics: metricsOf(scores)}
	err := p.job.Run.Publish.Requirements().Check(p.candidate.Metrics)
	err = cmp.Or(err, selfcheck.CheckLabelScale(p.data.train.Statistics, s.learned.recent()), p.checkConstant())
	// Weights that a rollback has restored pass too if there is neither a new row nor test data to judge them by.
	if err == nil || s.learned.Total.Rows == 0 && p.test == nil {
		p.checkAdaptation()
		return
	}
	p.refusal = err.Error()
	// The exception for the last model does not hold if a user has asked the job to stop (stopReason), or if it is
	// ending with an error (failure).
	if p.final && p.checkpoints.stopReason == "" && s.failure == nil && p.job.Run.Publish.OverrulesGate() {
		return
	}
	p.withhold = true
	if s.learned.Total.Rows > p.checkedRows {
		p.withheld++
	}
	p.checkedRows = s.learned.Total.Rows
	if before == "" {
		p.emitPublication(fmt.Sprintf("the model of %d rows is not published, nor are later ones until they pass: %s",
			s.rows(), p.refusal), p.candidate.Metrics)
	}
	if !p.final {
		p.stage = notPublishing
	}
}

// emitPublication logs an event about a publication, unless there have been too many.
func (p *publisher) emitPublication(text string, metrics map[string]float64) {
	p.logged++
	if p.logged == maxPublishEvents {
		text += "; further publications are shown only in the status"
	}
	if p.logged <= maxPublishEvents {
		p.emit(Event{Kind: "publish", Round: p.run.learned.Round, Message: text, Metrics: metrics})
	}
}

// checkpointAndStage first has the current model checkpointed. Once that is done, and every range has counted each row
// exactly once, it has a server write the model for publication.
func (p *publisher) checkpointAndStage() {
	s := p.run
	b := p.checkpoints
	// This begins a checkpoint, whether or not one is due, unless the newest one has all that was learned. saved
	// reports the latter.
	saved := p.run.checkpoint(true)
	if !saved && b.lastError != "" && b.running == nil && b.lastEnded.After(p.began) {
		p.retryLater(fmt.Errorf("checkpoint: %s", b.lastError))
		return
	}
	// A server can collect the model only when all ranges have applied the rounds that were started, which end at
	// s.until, and none is moving or failing over to its replica (anyPromoting).
	if !saved || p.ranges.moving != nil || s.learned.Round > 0 && !p.ranges.settledAt(s.until) ||
		p.ranges.anyPromoting() {
		return
	}
	if !p.ranges.verifyRows(s.learned.Total.Rows) { // a range has another count, and verifyRows has failed the job
		return
	}
	if p.withhold {
		p.stage = notPublishing
		p.model.record(p.summaries()) // a job that has reached its end still saves the model, as the rejected one
		p.endStream()
		return
	}
	// record gives the modelSaver the scores from which it takes the model's metrics and decision threshold.
	p.model.record(p.summaries())
	p.stage = staging
	p.rows = s.learned.Total.Rows
	o := NewOrder(&parleyv1.StreamOrder{Save: &parleyv1.Save{Ranges: p.ranges.addresses()}})
	o.Stream = &streamjob.Order{Stage: true}
	o.Model.Metrics = p.model.metrics()
	p.request = p.run.ask(p.ranges.servers[0], o)
}

// summaries returns the progressive scores of all rows as those of the training data, and those of data.test.
func (p *publisher) summaries() map[plan.Set]*metric.Summary {
	var total streamjob.Scored
	_ = addScores(&total, &p.run.learned.Total) // a copy
	sums := map[plan.Set]*metric.Summary{plan.SetTrain: total.Summary}
	if test := p.test; test != nil {
		sums[plan.SetTest] = test
	}
	return sums
}

// handle takes the response to the order of a stage. current returns the result for the model's report.
func (p *publisher) handle(from *member, r StreamResponse, current func() Result) {
	switch {
	case r.Err != nil && p.stage == testingModel && !isTransient(r.Err):
		p.fail(p.errorAt(from.Node, r.Err))
	case r.Err != nil:
		p.retryLater(p.errorAt(from.Node, r.Err))
	case p.stage == testingModel:
		p.test = withThreshold(p.job, plan.SetTest, r.Scored.Summary)
		p.checkRequirements(p.test)
	case p.stage == staging:
		result := current()
		p.candidate.Published = p.now.UTC().Round(time.Millisecond)
		result.Stream.Versions = append(slices.Clip(p.versions), p.candidate)
		install := &streamjob.Install{Checkpoint: p.checkpoints.newest().Dir}
		p.stage = installing
		o := streamOrder(streamjob.Order{Install: install})
		o.Result = &result
		p.request = p.run.ask(from.Node, o)
	default:
		p.published(r.Version)
	}
}

// published records that the candidate is installed as a version, and ends the job if that was its last one. version is
// 0 if the server has found a newer model published already, and the list of versions then stays as it is.
func (p *publisher) published(version int) {
	p.stage = notPublishing
	p.checkedRows = p.rows
	p.failures = 0
	p.lastError = ""
	if last := p.newest(); version > 0 && (version != last.Version || p.candidate.Rows != last.Rows) {
		v := p.candidate
		v.Version = version
		p.versions = artifact.AddVersion(p.versions, v, p.job.Run.Publish.Keep)
		of := "progressive"
		if p.test != nil {
			of = "test"
		}
		name := p.job.Model.RowLoss().Metrics[0]
		p.emitPublication(fmt.Sprintf("version %d is published: %d rows, %s %s %.4f",
			version, v.Rows, of, name, v.Metrics[name]), v.Metrics)
		if v.Adapted {
			p.adapted++
		}
		if v.Adapted && !last.Adapted {
			p.emit(Event{Kind: "publish", Round: p.run.learned.Round, Message: "warning: " + p.adaptation})
		}
	}
	if p.final {
		p.endStream()
	}
}

// retryLater has the publication tried again, while training goes on. A job that ends gives up after a few tries.
func (p *publisher) retryLater(err error) {
	err = fmt.Errorf("publish the model: %w", err)
	p.failures++
	if p.final && p.failures >= p.limits.Tries || param.KindOf(err) == param.Denied {
		p.fail(err)
		return
	}
	if p.lastError == "" {
		p.logf("failure", "", "%v; the job continues, and will retry", err)
	}
	p.abandon()
	p.lastError = err.Error()
	// The pause begins as pollEvery, one second, and doubles with each failure, up to 256 times that or the interval
	// of publications.
	p.retryAt = p.now.Add(min(pollEvery<<min(p.failures-1, 8), p.job.Run.Publish.Interval()))
	if p.final {
		p.retryAt = p.now.Add(pollEvery)
	}
}

// rejection returns the verdict on the last model of a stream that has ended, or nil if that model was published.
func (p *publisher) rejection() *artifact.Publication {
	if !p.withhold || !p.final {
		return nil
	}
	verdict := &artifact.Publication{JobID: string(p.id)}
	verdict.Requirements = p.job.Run.Publish.Requirements().Results(p.candidate.Metrics)
	verdict.Refusal = p.refusal
	return verdict
}

// endStream ends a job whose checkpoint and last publication are done.
func (p *publisher) endStream() {
	switch s := p.run; {
	case p.checkpoints.stopReason != "":
		p.stop(p.checkpoints.stopReason)
	case s.failure != nil:
		p.fail(s.failure)
	case s.rows() == 0:
		p.fail(param.Errorf(param.Invalid, "data.train: all %d rows of the stream are bad, so nothing was learned: "+
			"see quarantine.jsonl in the output", s.learned.Total.Bad))
	default:
		// Nothing is left to evaluate, so that phase only marks the time at which training has ended. The model is
		// saved as that of one epoch, since a stream is read once.
		p.enter(Evaluating)
		p.enter(Saving)
		p.model.save(1)
	}
}
