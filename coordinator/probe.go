package coordinator

import (
	"fmt"

	"parley/internal/param"
)

// storageAccess says whether a parameter server can access the checkpoint location.
type storageAccess int

const (
	storageUnknown storageAccess = iota
	storageProbing               // Probe is on its way
	storageVisible
	storageInvisible
)

// probe has servers tell whether they see the location of checkpoints: the first one
// writes a file there, the others read it.
func (b *checkpointer) probe(servers []*member) {
	for _, x := range servers {
		if !b.probeWritten && b.writer != "" {
			continue
		}
		x.storage = storageProbing
		write := !b.probeWritten
		if write {
			b.writer = x.Node
		}
		b.send(x.Node, Order{Probe: &ProbeStorageOrder{Write: write, Find: write && b.searchesCheckpoints()}})
	}
}

// searchesCheckpoints reports whether the writer of the probe file looks for checkpoints to resume from.
func (b *checkpointer) searchesCheckpoints() bool { return b.resume && !b.stale }

// probeFileInDoubt reports whether the probe file is that of an earlier coordinator, and no server has found it.
// It is gone if the job has ended since, and the coordinator was restored from a backup.
func (b *checkpointer) probeFileInDoubt() bool {
	return b.stale && b.probeWritten && b.writer == "" && !b.members.any(func(x *member) bool { return x.storage == storageVisible })
}

// reprobe has the servers probed again that have not found the file, and reports whether there are any.
func (b *checkpointer) reprobe() (some bool) {
	for _, x := range b.members {
		if x.storage == storageInvisible {
			x.storage, some = storageUnknown, true
		}
	}
	return some
}

// renew has the probe file written again when all servers have missed that of an earlier coordinator.
func (b *checkpointer) renew() {
	if b.probeFileInDoubt() && b.probesDone() && b.reprobe() {
		b.probeWritten = false
	}
}

// probesDone reports whether all servers that were asked have told what they see.
func (b *checkpointer) probesDone() bool {
	return b.off != "" || !b.members.any(func(x *member) bool { return x.storage == storageProbing })
}

// disable turns checkpoints off for this job.
func (b *checkpointer) disable(why string) {
	b.off, b.running = why, nil
	b.emit(Event{Kind: "checkpoint", Message: fmt.Sprintf("there are no checkpoints: %s: if a parameter server fails, the job restarts from the beginning", why)})
}

// apply notes whether a server sees the location of checkpoints, and what is there.
func (p ProbeStorageResponse) apply(m *Machine, from *member) {
	if from.storage != storageProbing {
		return
	}
	b := &m.checkpoints
	writes := b.writer == from.Node && !b.probeWritten
	switch {
	case m.stream != nil && writes:
		m.streamProbed(from, p)
	case p.Err == nil && writes:
		from.storage, b.probeWritten = storageVisible, true
		if b.searchesCheckpoints() {
			m.chooseCheckpoints(p)
		}
	case p.Err == nil:
		if b.probeFileInDoubt() { // the file is there, so the others are at fault, and an event has to say so
			b.reprobe()
		}
		from.storage = storageVisible
	case len(m.serverPool()) == 0 && m.retriesReopening(from.Node, p.Err):
		from.storage = storageUnknown
	case b.probeFileInDoubt():
		from.storage = storageInvisible
	case writes && (b.resume || b.stale):
		m.fail(m.errorAt(from.Node, fmt.Errorf("run.checkpoint.to: %w", p.Err)))
	case m.phase == Preparing && m.stream == nil: // a stream needs its checkpoints
		from.storage = storageInvisible
		b.disable(m.errorAt(from.Node, p.Err).Error())
	default: // it came later
		from.storage = storageInvisible
		m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("%v; it gets no ranges, since it could not restore them", m.errorAt(from.Node, p.Err))})
	}
}

// chooseCheckpoints takes the checkpoints that a job is resumed from: those of the same plan.
func (m *Machine) chooseCheckpoints(p ProbeStorageResponse) {
	for _, d := range p.Damaged {
		m.emit(Event{Kind: "failure", Message: "skipping a corrupt checkpoint: " + d})
	}
	b, others := &m.checkpoints, 0
	for _, f := range p.Found {
		if at := m.planAfter(f.Scores); f.PlanHash != at.Hash() || at.Job.Run.Validation != nil {
			if !f.Optional {
				others++
			}
			continue
		}
		m.emitAll(m.searchFrom(f.Scores))
		b.done = append(b.done, f.Checkpoint)
		m.stopping.restore(f.Scores, f.Version)
		m.ranges.epochs, _ = m.jobData.plan.Position(param.Round(f.Version)) // those before have been told
	}
	switch {
	case len(b.done) > 0:
	case others > 0:
		m.fail(param.Errorf(param.Invalid, "no checkpoint to resume from in %s: the %d found belong to a different plan, because the data or settings have changed; use parley train to start from scratch", m.job.Run.Checkpoint.To, others))
		return
	case len(p.Damaged) > 0:
		m.fail(param.Errorf(param.Invalid, "no checkpoint to resume from in %s: all are corrupt; use parley train to start from scratch", m.job.Run.Checkpoint.To))
		return
	default:
		m.emit(Event{Kind: "resume", Message: "there is no checkpoint yet: the job starts from scratch"})
		return
	}
	b.from = b.newest().Version
	at := param.Round(b.from)
	m.emit(Event{Kind: "resume", Round: at, Message: fmt.Sprintf("the job resumes from the checkpoint of round %d", at)})
}
