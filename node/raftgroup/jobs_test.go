package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"parley/internal/testing/eventqueue"
	"parley/test/sim"
)

// simJobs is a simulated cluster that trains, whose coordinators are the members of the Raft group.
type simJobs struct {
	*simGroup
	cluster *sim.World
	states  map[string][]byte // that were proposed
	waiting map[string]func() // for a majority
	term    uint64            // the highest in which a member has led
}

// Commit implements sim.CoordinatorGroup.
func (j *simJobs) Commit(member int, state []byte, done func()) {
	s := j.seats[member]
	if s.leading == 0 {
		return // the coordinator ends
	}
	text := s.say()
	if text == "" { // it is busy
		j.After(100*time.Millisecond, func() { j.Commit(member, state, done) })
		return
	}
	j.states[text], j.waiting[text] = state, done
	j.After(0, s.turn)
}

// told takes note that a member has applied what it has proposed.
func (j *simJobs) told(text string, err error) {
	if j == nil || j.waiting[text] == nil {
		return
	}
	if done := j.waiting[text]; err == nil {
		j.After(0, done)
	}
	delete(j.waiting, text)
}

// lead has a member's coordinator begin with what the member knows, or end. A member that has stood still may begin when
// the next one leads already. No node goes to it then, since gossip tells of a higher term.
func (j *simJobs) lead(s *simMember, leads bool) {
	if j == nil || leads && s.leading < j.term {
		return
	}
	j.term = max(j.term, s.leading)
	var state []byte
	if s.known > 0 {
		state = j.states[j.decided[s.known-1]]
	}
	j.cluster.Lead(s.name, leads, state)
}

// TestJobs: while coordinators lose power, disks and each other, and servers and trainers come and go, a job ends with the
// parameters of an undisturbed run.
func TestJobs(t *testing.T) {
	j, m, err := sim.Small("run={epochs: 40, batch: 16, workers: 5, ranges: 3, replicas: 2, checkpoint: {every: 1s}}")
	if err != nil {
		t.Fatal(err)
	}
	want, _, err := sim.Run(eventqueue.New(0), sim.Config{Job: j, Manifest: m, Servers: 1, Trainers: 1, Delay: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	var total faultCounts
	promoted, runs := 0, 0
	eventqueue.Each(t, 40, func(a *eventqueue.Queue) error {
		cryptotest.SetGlobalRandom(t, a.Seed)
		var w *simGroup
		config := sim.Config{Job: j, Manifest: m, Servers: 3, Trainers: 3, Drop: 0.05, Repeat: 0.1, Delay: 60 * time.Millisecond, Span: span,
			Kills: 2, Stops: 1, Joins: 1, ServerKills: 2, ServerStops: 1, ServerJoins: 1, Drains: 1, Cuts: 2, Stalls: 1, Jumps: 1, Full: 0.1,
			Council: func(cluster *sim.World) sim.CoordinatorGroup {
				w = newWorld(cluster.Queue)
				w.jobs = &simJobs{simGroup: w, cluster: cluster, states: map[string][]byte{}, waiting: map[string]func(){}}
				w.plot()
				return w.jobs
			}}
		got, happened, err := sim.Run(a, config)
		total.add(w.faults)
		runs++
		promoted += happened.Promoted
		if err == nil && !slices.Equal(got, want) {
			err = errors.New("other parameters")
		}
		if err = errors.Join(err, w.wrong); err != nil {
			err = fmt.Errorf("%w\n%s", err, w.describe())
		}
		return err
	})
	t.Logf("%d faults of coordinators, %d copies took over: %+v", total.all(), promoted, total)
	if total.Leaders < runs || total.PowerCuts == 0 || promoted == 0 {
		t.Error("some fault never happened")
	}
}
