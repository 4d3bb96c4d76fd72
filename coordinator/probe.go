package coordinator

import (
	"fmt"

	"parley/internal/param"
)

// sight is whether a server sees the location of checkpoints.
type sight int

const (
	unproven sight = iota
	proving        // Probe is on its way
	sees
	blind
)

// probe has servers tell whether they see the location of checkpoints: the first one
// writes a file there, the others read it.
func (b *backup) probe(servers []*member) {
	for _, x := range servers {
		if !b.token && b.writer != "" {
			continue
		}
		x.sight = proving
		write := !b.token
		if write {
			b.writer = x.Node
		}
		b.send(x.Node, Order{Probe: &Probe{Write: write, Find: write && b.finds()}})
	}
}

// finds reports whether the writer of the probe file looks for checkpoints to resume from.
func (b *backup) finds() bool { return b.resume && !b.stale }

// doubted reports whether the probe file is that of an earlier coordinator, and no server has found it.
// It is gone if the job has ended since, and the coordinator was restored from a backup.
func (b *backup) doubted() bool {
	return b.stale && b.token && b.writer == "" && !b.members.any(func(x *member) bool { return x.sight == sees })
}

// askAgain has the servers probed again that have not found the file, and reports whether there are any.
func (b *backup) askAgain() (some bool) {
	for _, x := range b.members {
		if x.sight == blind {
			x.sight, some = unproven, true
		}
	}
	return some
}

// renew has the probe file written again when all servers have missed that of an earlier coordinator.
func (b *backup) renew() {
	if b.doubted() && b.proven() && b.askAgain() {
		b.token = false
	}
}

// proven reports whether all servers that were asked have told what they see.
func (b *backup) proven() bool {
	return b.off != "" || !b.members.any(func(x *member) bool { return x.sight == proving })
}

// none goes on without checkpoints.
func (b *backup) none(why string) {
	b.off, b.running = why, nil
	b.note(Event{Kind: "checkpoint", Message: fmt.Sprintf("there are no checkpoints: %s: the death of a parameter server would send the job back to its start", why)})
}

// take notes whether a server sees the location of checkpoints, and what is there.
func (p Probed) take(m *Machine, from *member) {
	if from.sight != proving {
		return
	}
	b := &m.backup
	writes := b.writer == from.Node && !b.token
	switch {
	case p.Err == nil && writes:
		from.sight, b.token = sees, true
		if b.finds() {
			m.choose(p)
		}
	case p.Err == nil:
		if b.doubted() { // the file is there, so the others are at fault, and an event has to say so
			b.askAgain()
		}
		from.sight = sees
	case b.doubted():
		from.sight = blind
	case writes && (b.resume || b.stale):
		m.fail(m.at(from.Node, fmt.Errorf("run.checkpoint.to: %w", p.Err)))
	case m.phase == Preparing:
		from.sight = blind
		b.none(m.at(from.Node, p.Err).Error())
	default: // it came later
		from.sight = blind
		m.note(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("%v; it gets no ranges, since it could not restore them", m.at(from.Node, p.Err))})
	}
}

// choose takes the checkpoints that a job is resumed from: those of the same plan.
func (m *Machine) choose(p Probed) {
	for _, d := range p.Damaged {
		m.note(Event{Kind: "failure", Message: "a checkpoint is damaged and not used: " + d})
	}
	b, others := &m.backup, 0
	for _, f := range p.Found {
		if at := m.planAfter(f.Scores); f.PlanHash != at.Hash() || at.Job.Run.Validation != nil {
			if !f.Optional {
				others++
			}
			continue
		}
		m.tell(m.searchFrom(f.Scores))
		b.done = append(b.done, f.Checkpoint)
		m.judge.restore(f.Scores, f.Version)
		m.ranges.epochs, _ = m.data.plan.Position(param.Round(f.Version)) // those before have been told
	}
	switch {
	case len(b.done) > 0:
	case others > 0:
		m.fail(param.Errorf(param.Invalid, "no checkpoint to resume from in %s: the %d there are of another plan: data or settings have changed since; parley train starts anew", m.job.Run.Checkpoint.To, others))
		return
	case len(p.Damaged) > 0:
		m.fail(param.Errorf(param.Invalid, "no checkpoint to resume from in %s: all are damaged; parley train starts anew", m.job.Run.Checkpoint.To))
		return
	default:
		m.note(Event{Kind: "resume", Message: "there is no checkpoint yet: the job begins anew"})
		return
	}
	b.from = b.newest().Version
	at := param.Round(b.from)
	m.note(Event{Kind: "resume", Round: at, Message: fmt.Sprintf("the job goes on from the checkpoint of round %d", at)})
}
