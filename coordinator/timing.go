package coordinator

// This file reports how the workers of a job have spent their time, and finds one that delays the others. The driver
// passes it on to users. It affects no placement.
//
// A worker's round has five steps (param.WorkerTime). Read lasts until its rows are there, Compute until it has its
// contribution, and Push until all ranges have that. Wait then lasts until the first range answers from the next
// version, which needs the other workers' contributions, and Pull until all ranges have answered. The search for a
// straggler rests on rounds being barriers. With ssp or asp, workers wait less or not at all for each other, so it says
// little.

import (
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
)

// Timing is the breakdown of the time that a job's workers and nodes have spent.
type Timing struct {
	// PerEpoch is the number of rounds in an epoch, and 0 before the job has a plan.
	PerEpoch param.Round
	// Workers are in the order of their numbers.
	Workers []WorkerTiming
	// Utilization says how busy the nodes' cores and links were, and what has limited the job's speed. It is nil if no
	// node has been measured, and for streams.
	Utilization *artifact.Utilization `json:",omitempty"`
}

// WorkerTiming is the breakdown of one worker's time, over all its trainers.
type WorkerTiming struct {
	// Worker is its number.
	Worker param.Worker
	// Node is where it is, or was last.
	Node param.NodeID
	// Spent has its rounds, and its time for each step of them.
	Spent param.WorkerTime
}

// Timing returns the workers' times as last reported, since the last restart of the coordinator.
func (m *Machine) Timing() Timing {
	// A machine that Ended has made for a job that is over has no workers, but only their stored times.
	if m.finished.timing != nil {
		return *m.finished.timing
	}
	t := Timing{}
	if m.data.plan != nil {
		t.PerEpoch = m.data.plan.PerEpoch
	}
	for _, w := range m.workers.all {
		t.Workers = append(t.Workers, WorkerTiming{w.id, w.lastHost, w.total()})
	}
	t.Utilization = m.usage.utilization(t.Workers)
	return t
}

// Straggler is a worker that the others wait for.
type Straggler struct {
	WorkerTiming
	// Waited is the mean delay per round that it causes each other worker.
	Waited time.Duration
	// Share is Waited as a fraction of a round.
	Share float64
	// Excess is the step on which it spends the most time beyond the others: "read", "compute", "push" or "pull". It is
	// "" if there is no such step.
	Excess string
}

// stragglerShare is the smallest Straggler.Share that is reported. Removing a smaller delay would hardly shorten the
// job.
const stragglerShare = 0.05

// Straggler returns the worker that waits least, and so delays the others. It is nil if that costs them less than 5% of
// a round, as when the slowest worker changes from round to round.
func (t Timing) Straggler() *Straggler {
	var x *WorkerTiming
	for i := range t.Workers {
		if w := &t.Workers[i]; w.Spent.Rounds > 0 && (x == nil || w.wait() < x.wait()) {
			x = w
		}
	}
	var others param.WorkerTime
	for i := range t.Workers {
		if w := &t.Workers[i]; w != x {
			others.Add(w.Spent)
		}
	}
	if x == nil || others.Rounds == 0 {
		return nil
	}
	perRound := func(d time.Duration) float64 { return float64(d) / float64(others.Rounds) }
	s := &Straggler{WorkerTiming: *x, Waited: time.Duration(perRound(others.Wait) - x.wait())}
	s.Share = float64(s.Waited) / max(1, perRound(others.Total()))
	if s.Share < stragglerShare {
		return nil
	}
	most := 0.0
	for _, c := range []struct {
		name       string
		of, others time.Duration
	}{{"read", x.Spent.Read, others.Read}, {"compute", x.Spent.Compute, others.Compute},
		{"push", x.Spent.Push, others.Push},
		{"pull", x.Spent.Pull, others.Pull}} {
		if more := float64(c.of)/float64(x.Spent.Rounds) - perRound(c.others); more > most {
			s.Excess, most = c.name, more
		}
	}
	return s
}

// wait is how long a worker waits in a round, in nanoseconds.
func (w *WorkerTiming) wait() float64 { return float64(w.Spent.Wait) / float64(w.Spent.Rounds) }
