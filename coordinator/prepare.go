package coordinator

// This file brings servers and trainers into a job. Servers probe the checkpoint location and create their ranges, and
// trainers open the data. The Machine runs these steps in the phases Preparing and Recovering, and also during
// training, for nodes that join. The file also has the timeout of a job whose first nodes do not come.
//
// A trainer goes from unasked to asked with an order Prepare, and then becomes prepared or excluded. It is outdated if
// it has opened the job with the settings of an earlier trial of a hyperparameter search. A server's storage is
// storageUnknown until it is probed, and a job without checkpoints (offReason is set) probes none. ranges.createSent
// says that the servers of this era have been told to create their ranges, and ranges.ready that all have done so.
//
// reopen lets a stream job that has been running wait out an outage of its storage. Its retries method reports whether
// an error is to be retried, and backsOff that the next attempt must wait. For other jobs both are false.

import (
	"fmt"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// prepareServers probes the servers' access to the checkpoint location, and then has them create the ranges.
func (m *Machine) prepareServers() {
	if m.reopen.backsOff() {
		return
	}
	if m.checkpoints.offReason == "" {
		// In a probe, one server writes a file to the location, and the others look for it. renewProbeFile has it
		// written again if no server finds that of an earlier coordinator. wantedServers are those that are not probed
		// yet, within the job's limit on its nodes.
		m.checkpoints.renewProbeFile()
		m.checkpoints.probe(m.placement.wantedServers())
	}
	if m.ranges.createSent || !m.checkpoints.probesDone() {
		return
	}
	// The pool is the servers that may hold ranges: they are not leaving, and have passed the probe if there is one.
	if nodes := m.placement.serverPool(); len(nodes) > 0 { // else checkServers has the deadline
		// These servers get the order, even if only to drop old ranges. One that was never probed has none, unless the
		// job needs no probes, or the server had state of the job when this coordinator took over.
		mayHaveRanges := func(x *member) bool {
			return m.checkpoints.offReason != "" || x.storage != storageUnknown || x.hadState
		}
		// Training ends at the round of the kept copy once early stopping returns to its best epoch.
		if on := m.keptOn(m.flow.progress().target); on != nil {
			m.ranges.create(on, &Checkpoint{Version: m.checkpoints.kept.version}, mayHaveRanges)
			return
		}
		// placeOn leaves each range on its former server as far as balance allows.
		m.ranges.create(m.ranges.placeOn(nodes), m.checkpoints.newest(), mayHaveRanges)
	}
}

// prepareTrainers has the trainers open the data once the ranges are placed.
func (m *Machine) prepareTrainers() {
	if !m.ranges.createSent || m.reopen.backsOff() {
		return
	}
	ask := func(x *member) {
		x.trainer = asked
		x.outdated = false
		m.send(x.Node, &parleyv1.Prepare{Ranges: m.ranges.addresses()})
	}
	// Prepare these trainers even if they are not needed, so that none keeps the job of an earlier trial.
	for _, x := range m.members {
		if x.outdated && x.trainer == unasked {
			ask(x)
		}
	}
	// These are the unasked trainers, within the job's limit on its nodes.
	for _, x := range m.placement.wantedTrainers() {
		ask(x)
	}
}

// trainWhenPrepared begins the rounds when the ranges exist and every trainer that was asked has answered.
func (m *Machine) trainWhenPrepared() {
	waits := m.members.any(func(x *member) bool { return x.trainer == asked })
	if m.ranges.ready() && !waits && len(m.placement.trainers()) > 0 {
		// The job asks for replicas, but has no second server for them. It trains without.
		if m.placement.lacksServers() {
			m.emit(Event{Kind: "checkpoint", Message: noReplicasWarning})
		}
		m.startTraining()
	}
}

// applyPrepared records that a trainer has opened the data. An error fails the job before training, and later only
// excludes that trainer.
func applyPrepared(m *Machine, from *member, p *parleyv1.Prepared) {
	err := p.Fault.Err()
	if from.trainer != asked {
		return
	}
	if from.outdated { // it has opened the job of an earlier trial
		from.trainer = unasked
		return
	}
	from.trainer = prepared
	if err == nil {
		return
	}
	if param.IsUnavailable(err) && m.reopen.retries(from.Node, err) {
		from.trainer = unasked
		return
	}
	err = m.errorAt(from.Node, err)
	from.trainer = excluded
	if m.phase == Preparing {
		m.fail(err)
		return
	}
	m.logf("failure", from.Node, "%v; it gets no workers", err)
}

// checkStart ends a job for which no server or no trainer has come. It waits longer after a restart of the coordinator.
func (m *waitTracker) checkStart() {
	if m.phase != Waiting {
		return
	}
	// limits.Start is the wait for a job's first nodes, and limits.Trainer the wait for a replacement of its last
	// trainer or server. m.times has when each phase began, and Scanning is the phase profiling.
	limit := m.limits.Start
	_, begun := m.times[Scanning]
	// incarnation counts the job's earlier coordinators. An endless job is a stream that runs until it is stopped.
	restarted := m.incarnation > 0
	// Such a job, once it has run, waits for nodes without a limit.
	if m.isEndless() && (begun || restarted) {
		return
	}
	if restarted {
		limit = m.limits.Trainer
	}
	if m.now.Sub(m.times[Waiting]) > limit {
		m.giveUp(limit)
	}
}

// giveUp fails a job that has waited too long for its first nodes.
func (m *waitTracker) giveUp(waited time.Duration) {
	_, why := m.waitsFor(nil) // deadlines are not checked during a takeover
	m.fail(fmt.Errorf("gave up after %v: %s", waited, why))
}

// trainWhenRestored resumes training when all ranges are restored.
func (m *Machine) trainWhenRestored() {
	if m.ranges.ready() {
		m.recovery.countRepeated(m.ranges.version())
		m.emit(Event{
			Kind:    "restore",
			Round:   param.Round(m.ranges.version()),
			Message: fmt.Sprintf("the ranges are restored to round %d", m.ranges.version()),
		})
		m.startTraining()
	}
}

// startTraining enters the phase Training. If the ranges have been made anew, it tells the trainers where they are.
func (p *jobParts) startTraining() {
	p.enter(Training)
	// The interval until the next checkpoint counts from now.
	p.checkpoints.start()
	if p.ranges.era > 0 {
		p.ranges.route()
	}
}

// applyCreated records that a server has created its ranges. If its part of the checkpoint is corrupt or missing, all
// ranges fall back to the previous checkpoint. A transient error has the same checkpoint read again.
func applyCreated(m *Machine, from *member, c *parleyv1.Created) {
	err := c.Fault.Err()
	if !m.ranges.createSent || c.Era != m.ranges.era || m.phase != Preparing && m.phase != Recovering {
		return
	}
	checkpoint := m.checkpoints.newest()
	switch {
	case err == nil:
		m.ranges.created[from.Node] = true
		return
	case m.ranges.from != nil && m.ranges.from.InMemory():
		m.checkpoints.keptFailed(m.ranges.from.Version)
		m.logf("restore", from.Node, "the best epoch is trained again: %v", m.errorAt(from.Node, err))
	case checkpoint == nil, param.KindOf(err) == param.Full: // an older checkpoint would not fit either
		m.fail(m.errorAt(from.Node, fmt.Errorf("create the parameter ranges: %w", err)))
		return
	// An error is transient unless it is of the data, the model or the memory, where it would recur.
	case isTransient(err) && m.reopen.retries(from.Node, err):
	case isTransient(err) && m.checkpoints.retries < m.limits.Tries:
		m.checkpoints.retries++
		m.logf("failure", from.Node, "checkpoint of round %d: %v; retrying",
			checkpoint.Version, m.errorAt(from.Node, err))
	default:
		m.logf("failure", from.Node, "the checkpoint of round %d cannot be used: %v; falling back to the previous one",
			checkpoint.Version, m.errorAt(from.Node, err))
		m.checkpoints.complete = m.checkpoints.complete[:len(m.checkpoints.complete)-1]
		m.checkpoints.retries = 0
		// checkpointAtRestart is above 0 if the job had a checkpoint when the whole cluster was restarted. The list of
		// checkpoints may then be from a backup, and newer ones may exist. So the job fails rather than train from the
		// start. A stream (required) handles the lack of checkpoints in the rollback.
		if m.checkpoints.newest() == nil && m.recovery.checkpointAtRestart > 0 && !m.checkpoints.required {
			m.fail(fmt.Errorf("the cluster was restarted, and its earlier checkpoints are missing: "+
				"parley job resume %s looks for others", m.id))
			return
		}
	}
	// The rollback begins a new era, in which prepareServers has the ranges created from the newest checkpoint left.
	m.recovery.rollback()
}
