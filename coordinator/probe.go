package coordinator

// This file finds out which servers can access the checkpoint location. One server writes a probe file there, and the
// others look for it, which also shows that they see the same storage. Machine.prepareServers starts the probes. A job
// with checkpoints places ranges only on servers that have passed.
//
// Of the checkpointer's fields, probeWriter is the server that was asked to write the file, and probeWritten says that
// the file is taken to exist. probeInherited says that an earlier coordinator had it written. resume says that the job
// is to begin with a checkpoint from the location, and required that it cannot run without checkpoints, like a stream.
// Setting offReason turns checkpoints off.

import parleyv1 "parley/proto/parley/v1"

// storageAccess says whether a parameter server can access the checkpoint location.
type storageAccess int

const (
	storageUnknown   storageAccess = iota // it has not been probed
	storageProbing                        // an order Probe is pending
	storageVisible                        // it has written or found the probe file
	storageInvisible                      // it has failed to
)

// probe tests the servers' access to the checkpoint location: one writes a file, and the others read it.
func (b *checkpointer) probe(servers []*member) {
	for _, x := range servers {
		if !b.probeWritten && b.probeWriter != "" { // the others wait until the file exists
			continue
		}
		x.storage = storageProbing
		write := !b.probeWritten
		if write {
			b.probeWriter = x.Node
		}
		b.send(x.Node, &parleyv1.Probe{Write: write, Find: write && b.searchesCheckpoints()})
	}
}

// searchesCheckpoints reports whether the writer of the probe file looks for checkpoints to resume from.
func (b *checkpointer) searchesCheckpoints() bool { return b.resume && !b.probeInherited }

// probeFileInDoubt reports whether the probe file was written under an earlier coordinator, and no server has found it
// yet. The file may really be gone: it is removed when the job ends, and this coordinator may have been restored from
// an older backup.
func (b *checkpointer) probeFileInDoubt() bool {
	return b.probeInherited && b.probeWritten && b.probeWriter == "" && !b.members.any(func(x *member) bool {
		return x.storage == storageVisible
	})
}

// reprobe marks the servers that did not find the probe file to be probed again, and reports whether there are any.
func (b *checkpointer) reprobe() (some bool) {
	for _, x := range b.members {
		if x.storage == storageInvisible {
			x.storage = storageUnknown
			some = true
		}
	}
	return some
}

// renewProbeFile has the probe file written again when all servers have missed that of an earlier coordinator.
func (b *checkpointer) renewProbeFile() {
	if b.probeFileInDoubt() && b.probesDone() && b.reprobe() {
		b.probeWritten = false
	}
}

// probesDone reports whether no probe is pending, or the job needs none.
func (b *checkpointer) probesDone() bool {
	return b.offReason != "" || !b.members.any(func(x *member) bool { return x.storage == storageProbing })
}

// applyProbed records whether a server can access the location. The response of the server that writes the probe file
// goes to the workflow, since it may list checkpoints to resume from.
func applyProbed(m *Machine, from *member, p ProbeStorageResponse) {
	if from.storage != storageProbing {
		return
	}
	b := m.checkpoints
	switch {
	case b.probeWriter == from.Node && !b.probeWritten:
		// The workflow then also updates the server's storage and probeWritten.
		m.flow.handle(from, p)
	case p.Err == nil:
		// The file exists after all. Probe the servers that missed it again, so that their failure is logged.
		if b.probeFileInDoubt() {
			b.reprobe()
		}
		from.storage = storageVisible
	// No server has access. A stream job that has been running takes that for an outage, and probes again. The pool is
	// the servers that may get ranges. retries is false for other jobs, and once the outage has lasted too long.
	case len(m.placement.serverPool()) == 0 && m.reopen.retries(from.Node, p.Err):
		from.storage = storageUnknown
	// The file may be gone, so this is not logged. If all servers miss it, renewProbeFile has it written again.
	case b.probeFileInDoubt():
		from.storage = storageInvisible
	default:
		b.exclude(from, p.Err)
	}
}

// exclude handles a server that cannot access the checkpoint location. Before training, that turns checkpoints off
// if the job can do without them. Otherwise the server gets no ranges.
func (b *checkpointer) exclude(x *member, err error) {
	x.storage = storageInvisible
	err = b.errorAt(x.Node, err)
	if b.phase != Preparing || b.required {
		b.logf("failure", x.Node, "%v; it gets no ranges, since it could not restore them", err)
		return
	}
	if b.offReason != "" { // another server has turned them off already
		return
	}
	b.offReason = err.Error()
	// running is the checkpoint in progress, which is abandoned.
	b.running = nil
	risk := "if a parameter server fails, the job restarts from the beginning, unless you set run.replicas=2"
	if b.job.Run.Replicas > 1 {
		risk = "if a parameter server and its replica fail together, the job restarts from the beginning"
	}
	b.logf("checkpoint", "", "there are no checkpoints: %v: %s", err, risk)
}
