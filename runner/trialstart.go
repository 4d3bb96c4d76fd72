package runner

// This file decides when the trials of a trialPool start, and on how many nodes.

import (
	"cmp"
	"context"
	"slices"

	"parley/coordinator"
	"parley/node/client"
)

// runUntil starts trials as places become free, until a channel is closed or ctx ends.
func (p *trialPool) runUntil(ctx context.Context, needed []*trial, closed <-chan struct{}) {
	for ctx.Err() == nil {
		select {
		case <-closed:
			return
		default:
		}
		if len(needed) > 0 && len(p.expected) > 0 {
			p.room.learnEarly(needed[0])
		}
		for p.startNext(ctx, needed) {
		}
		p.widen(ctx, false)
		select {
		case <-closed:
		case <-p.changed:
		case <-ctx.Done():
		}
	}
}

// active returns the trials that run or are in the coordinator's queue.
func (p *trialPool) active() (trials []*trial) {
	for _, t := range p.trials {
		if t.isRunning() {
			trials = append(trials, t)
		}
	}
	return trials
}

// startNext starts the first waiting trial if it has a place, and reports whether it did. The free trainers are divided
// among all trials that can start now.
//
// Nothing starts while a trial is in the coordinator's queue, so that the jobs of others find at most one ahead of
// them. Nothing starts after a trial that has to be repeated, since it might fail likewise.
func (p *trialPool) startNext(ctx context.Context, needed []*trial) bool {
	all, active := slices.Concat(needed, p.trialsOf(p.expected)), p.active()
	next := slices.IndexFunc(all, func(t *trial) bool { return !t.isStarted() })
	if next < 0 || slices.ContainsFunc(active, (*trial).isQueued) || ctx.Err() != nil ||
		slices.ContainsFunc(all[:next], (*trial).needsRepeat) {
		return false
	}
	free, places, least := p.room.trainers, p.room.places(), p.room.leastTrainers()
	for _, t := range active {
		if t.thin {
			continue
		}
		free -= t.trainers
		if slices.Contains(needed, t) { // an expected trial never keeps a needed one waiting
			places--
		}
	}
	hasSpare := p.isRemote() && free >= least || !p.isRemote() && p.room.places() > 1
	if places <= 0 || next >= len(needed) && !hasSpare {
		return false
	}
	trainers := least
	if !p.narrow {
		sharing := min(places, len(slices.DeleteFunc(slices.Clone(all[next:]), (*trial).isStarted)))
		trainers = max(least, (free+sharing-1)/sharing)
	}
	p.start(ctx, all[next], trainers)
	if all[next].isQueued() {
		p.widen(ctx, true)
	}
	return true
}

// widen gives idle trainers to the trials that run. limited says that the coordinator has just refused to run another.
// The new trainers have to read the data first, so that pays only if a trial gets twice as many, and is not nearly
// done.
func (p *trialPool) widen(ctx context.Context, limited bool) {
	const leastSeconds = 60
	if p.narrow {
		return
	}
	active, running, free := p.active(), 0, p.room.trainers
	for _, t := range active {
		if !t.isQueued() && !t.thin {
			running, free = running+1, free-t.trainers
		}
	}
	part := p.room.trainers / max(1, running)
	for _, t := range active {
		s := t.status.Load()
		isLong := s.GetPhase() == string(coordinator.Training) && cmp.Or(s.GetLeft(), s.GetSeconds()) > leastSeconds
		if part >= 2*t.trainers && (limited || free > 0 && isLong) {
			t.trainers = part
			servers, trainers := p.room.limits(t, part)
			_ = p.cluster.Scale(ctx, t.id, servers, trainers) // it may have ended, and otherwise only takes longer
		}
	}
}

// start submits a trial for a number of trainers, and follows it in the background.
func (p *trialPool) start(ctx context.Context, t *trial, trainers int) {
	t.trainers = trainers
	t.shared = trainers < p.room.trainers
	for _, other := range p.active() {
		t.shared, other.shared = true, true
	}
	cl, err := p.submit(ctx, t) // its uploads are pinned for as long as this context lasts, and other trials need them
	ctx, t.stop = context.WithCancelCause(ctx)
	if err != nil {
		t.result.Err = err
		close(t.ended)
		return
	}
	p.running.Go(func() {
		defer t.changed()
		defer close(t.ended)
		defer cl.Close()
		t.result.Err = errAbandoned // in case of a panic, which the pool continues when it is closed
		t.result.Report, t.result.Err = t.follow(ctx, cl, p.keepsModels)
	})
}

// submit submits the job of a trial, and returns a client of its own to follow it with.
func (p *trialPool) submit(ctx context.Context, t *trial) (_ *client.Client, err error) {
	j := new(*t.job)
	if j.Publishes() { // only the final model is published
		j.Run.Publish = nil
	}
	if t.trainers < p.room.trainers {
		j.Run.MaxServers, j.Run.MaxTrainers = p.room.limits(t, t.trainers)
	}
	if err := p.warm.Apply(j); err != nil {
		return nil, err
	}
	if err := p.code.pin(j); err != nil {
		return nil, err
	}
	if err := p.cluster.prepare(ctx, j); err != nil {
		return nil, err
	}
	if t.id, err = p.cluster.Submit(ctx, j, false); err != nil {
		return nil, err
	}
	if p.isRemote() {
		p.survey(ctx, t)
	}
	return p.cluster.Clone()
}

// survey asks the coordinator for the nodes, and whether a trial is queued.
func (p *trialPool) survey(ctx context.Context, t *trial) {
	reply, err := p.cluster.Status(ctx, t.id)
	if err != nil { // following the trial reports a cluster that does not answer
		return
	}
	whole := t.trainers >= p.room.trainers
	p.room.useMembers(reply.GetMembers())
	t.status.Store(reply.GetJobs()[0])
	if whole {
		t.trainers = p.room.trainers
	}
}
