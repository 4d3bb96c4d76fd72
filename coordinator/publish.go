package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/choice"
	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/streamjob"
)

// publishStage is how far a publication has come. Training waits in all stages but the first and the last.
type publishStage int

const (
	notPublishing publishStage = iota
	testingModel               // a trainer scores data.test
	checkpointing              // so that no published model is ahead of the checkpoints
	staging                    // a server writes the model to its data directory
	// installing is a separate order because a server that was given up may read ranges that have moved on.
	installing
)

func (s publishStage) String() string {
	return [...]string{"", "scores data.test before a publication", "writes a checkpoint before a publication", "writes the model to publish it", "publishes the model"}[s]
}

// maxPublishEvents bounds the events about publications that a job has. Its status has the latest.
const maxPublishEvents = 100

// publisher decides which models of a stream job are published.
type publisher struct {
	stage   publishStage
	request streamRequest
	due     time.Time // of the next publication
	began   time.Time
	retry   time.Time // after a failure
	// checked is the row count of the last model that was published or withheld.
	checked  int64
	final    bool // the job ends with this publication
	withhold bool // it ends with its checkpoint
	failures int  // in a row
	failed   string
	events   int
	warned   []string // codes

	test      *metric.Summary        // of the model that was checked last
	rows      int64                  // of the model that is being installed
	candidate artifact.StreamVersion // that model, without a number
	versions  []artifact.StreamVersion
	withheld  int64
	refusal   string
	// adapted counts the versions that are artifact.StreamVersion.Adapted, and adaptation is the warning of the last one.
	adapted    int64
	adaptation string
}

// newest returns the last published version, or zero.
func (p *publisher) newest() artifact.StreamVersion {
	if len(p.versions) == 0 {
		return artifact.StreamVersion{}
	}
	return p.versions[len(p.versions)-1]
}

func (p *publisher) holdsTraining() bool { return p.stage != notPublishing && p.stage != installing }

// holdsRanges reports whether ranges must not move, because a node reads them or will when the job saves its model.
func (p *publisher) holdsRanges() bool { return p.stage == staging || p.stage == installing && p.final }

// abandon gives up the publication in progress. It is still due.
func (p *publisher) abandon() {
	if p.stage != notPublishing {
		p.stage, p.request, p.due = notPublishing, streamRequest{}, time.Time{}
	}
}

// advancePublication does what a publication needs next, between two steps.
func (m *Machine) advancePublication() {
	p := &m.stream.publish
	if p.stage == notPublishing && !m.now.Before(p.retry) {
		if p.final = m.streamEnds(); p.final || m.publicationIsDue() {
			m.beginPublication()
		}
	}
	if p.stage == testingModel && !p.request.open() {
		if trainers := m.trainers(); len(trainers) > 0 {
			p.request = m.ask(trainers[0], StreamOrder{Order: streamjob.Order{Test: true}})
		}
	}
	if p.stage == checkpointing {
		m.checkpointAndStage()
	}
}

// maxPublishDelay is how long a publication that is due waits for the job to catch up with its segments.
const maxPublishDelay = 2 * time.Second

func (m *Machine) publicationIsDue() bool {
	s := m.stream
	late := m.now.Sub(s.publish.due)
	return s.at.Total.Rows > s.publish.checked && late >= 0 && (len(s.pending()) == 0 || late >= min(maxPublishDelay, m.job.Run.Publish.Interval()/2))
}

func (m *Machine) beginPublication() {
	s, p := m.stream, &m.stream.publish
	if s.rows() == 0 { // only at the end
		m.endStream()
		return
	}
	s.at.closeWindow(m.now, &s.drift)
	p.began, p.due, p.stage = m.now, m.now.Add(m.job.Run.Publish.Interval()), testingModel
	for _, node := range m.ranges.nodes() {
		m.send(node, Order{Poll: true})
	}
	if m.job.Data.Test == nil {
		m.checkRequirements(decided(m.job, plan.SetTrain, s.at.recent()))
	}
}

// checkRequirements decides whether the model is published. A job that has reached its end always publishes.
func (m *Machine) checkRequirements(scores *metric.Summary) {
	s, p := m.stream, &m.stream.publish
	if m.isEndless() {
		m.announceWarnings()
	}
	before := p.refusal
	p.stage, p.withhold, p.refusal = checkpointing, false, ""
	p.candidate = artifact.StreamVersion{Began: s.Lineage, Rows: s.rows(), Metrics: metricsOf(scores)}
	err := m.job.Run.Publish.Requirements().Check(p.candidate.Metrics)
	if err == nil || s.at.Total.Rows == 0 && p.test == nil { // the weights of a rollback, which no row has scored yet
		m.checkAdaptation()
		return
	}
	if p.refusal = err.Error(); p.final && m.checkpoints.stop == "" && s.failure == nil {
		return
	}
	if p.withhold = true; s.at.Total.Rows > p.checked {
		p.withheld++
	}
	if p.checked = s.at.Total.Rows; before == "" {
		m.emitPublication(fmt.Sprintf("the model of %d rows is not published, nor are later ones until they pass: %s", s.rows(), p.refusal), p.candidate.Metrics)
	}
	if !p.final {
		p.stage = notPublishing
	}
}

func (m *Machine) emitPublication(text string, metrics map[string]float64) {
	p := &m.stream.publish
	if p.events++; p.events == maxPublishEvents {
		text += "; further publications are shown only in the status"
	}
	if p.events <= maxPublishEvents {
		m.emit(Event{Kind: "publish", Round: m.stream.at.Round, Message: text, Metrics: metrics})
	}
}

// checkpointAndStage has the model written when a checkpoint has it, and every range has counted each row once.
func (m *Machine) checkpointAndStage() {
	s, p, b := m.stream, &m.stream.publish, &m.checkpoints
	saved := m.checkpointStream(true)
	if !saved && b.failed != "" && b.running == nil && b.last.After(p.began) {
		m.publicationFailed(fmt.Errorf("checkpoint: %s", b.failed))
		return
	}
	if !saved || m.ranges.moving != nil || s.at.Round > 0 && !m.settled() || m.ranges.anyPromoting() {
		return
	}
	if i := slices.IndexFunc(m.ranges.status, func(r RangeStatus) bool { return r.Rows != s.at.Total.Rows }); i >= 0 {
		m.fail(fmt.Errorf("range %d counted %d rows instead of %d: this is a bug in Parley", i, m.ranges.status[i].Rows, s.at.Total.Rows))
		return
	}
	if p.withhold {
		p.stage = notPublishing
		m.endStream()
		return
	}
	m.result.sums = m.streamSummaries()
	m.result.threshold = choice.ApplyThreshold(m.job, m.result.sums)
	p.stage, p.rows = staging, s.at.Total.Rows
	p.request = m.ask(m.ranges.servers[0], StreamOrder{Order: streamjob.Order{Stage: true}, Save: &SaveModelOrder{Servers: m.ranges.addresses(), Metrics: m.result.metrics()}})
}

// streamSummaries returns the progressive scores of all rows as those of the training data, and those of data.test.
func (m *Machine) streamSummaries() map[plan.Set]*metric.Summary {
	var total streamjob.Scored
	_ = addScores(&total, &m.stream.at.Total) // a copy
	sums := map[plan.Set]*metric.Summary{plan.SetTrain: total.Summary}
	if test := m.stream.publish.test; test != nil {
		sums[plan.SetTest] = test
	}
	return sums
}

// publicationAdvanced takes the response to the order of a stage.
func (m *Machine) publicationAdvanced(from *member, r StreamResponse) {
	p := &m.stream.publish
	switch {
	case r.Err != nil && p.stage == testingModel && !isTransient(r.Err):
		m.fail(m.errorAt(from.Node, r.Err))
	case r.Err != nil:
		m.publicationFailed(m.errorAt(from.Node, r.Err))
	case p.stage == testingModel:
		p.test = decided(m.job, plan.SetTest, r.Scored.Summary)
		m.checkRequirements(p.test)
	case p.stage == staging:
		result := m.Result()
		p.candidate.Published = m.now.UTC().Round(time.Millisecond)
		result.Stream.Versions = append(slices.Clip(p.versions), p.candidate)
		install := &streamjob.Install{Checkpoint: m.checkpoints.newest().Dir}
		p.stage, p.request = installing, m.ask(from.Node, StreamOrder{Order: streamjob.Order{Install: install}, Result: &result})
	default:
		m.published(r.Version)
	}
}

func (m *Machine) published(version int) {
	p := &m.stream.publish
	p.stage, p.checked, p.failures, p.failed = notPublishing, p.rows, 0, ""
	if last := p.newest(); version > 0 && (version != last.Version || p.candidate.Rows != last.Rows) {
		v := p.candidate
		v.Version = version
		p.versions = artifact.AddVersion(p.versions, v, m.job.Run.Publish.Keep)
		of := "progressive"
		if p.test != nil {
			of = "test"
		}
		name := m.job.Model.RowLoss().Metrics[0]
		m.emitPublication(fmt.Sprintf("version %d is published: %d rows, %s %s %.4f", version, v.Rows, of, name, v.Metrics[name]), v.Metrics)
		if v.Adapted {
			p.adapted++
		}
		if v.Adapted && !last.Adapted {
			m.emit(Event{Kind: "publish", Round: m.stream.at.Round, Message: "warning: " + p.adaptation})
		}
	}
	if p.final {
		m.endStream()
	}
}

// publicationFailed has the publication tried again, while training goes on. A job that ends gives up after a few tries.
func (m *Machine) publicationFailed(err error) {
	p := &m.stream.publish
	err = fmt.Errorf("publish the model: %w", err)
	if p.failures++; p.final && p.failures >= m.limits.Tries || param.KindOf(err) == param.Denied {
		m.fail(err)
		return
	}
	if p.failed == "" {
		m.emit(Event{Kind: "failure", Message: fmt.Sprintf("%v; the job continues, and will retry", err)})
	}
	p.abandon()
	p.failed, p.retry = err.Error(), m.now.Add(min(pollEvery<<min(p.failures-1, 8), m.job.Run.Publish.Interval()))
	if p.final {
		p.retry = m.now.Add(pollEvery)
	}
}

// endStream ends a job whose checkpoint and last publication are done.
func (m *Machine) endStream() {
	switch s := m.stream; {
	case m.checkpoints.stop != "":
		m.stop(m.checkpoints.stop)
	case s.failure != nil:
		m.fail(s.failure)
	case s.rows() == 0:
		m.fail(param.Errorf(param.Invalid, "data.train: all %d rows of the stream are bad, so nothing was learned: see quarantine.jsonl in the output", s.at.Total.Bad))
	default:
		m.enter(Evaluating)
		m.enter(Saving)
		metrics := m.result.metrics()
		for _, set := range []plan.Set{plan.SetTrain, plan.SetTest} {
			if metrics[set] != nil {
				m.emit(Event{Kind: "evaluation", Epoch: 1, Set: set, Metrics: metrics[set], Message: describeMetrics(set, metrics[set])})
			}
		}
		m.askToSave()
	}
}
