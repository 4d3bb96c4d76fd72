package rafthost

import (
	"context"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"

	"parley/coordinator/coordserver"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/storage/diskspace"
	"parley/node/client"
	"parley/node/raftgroup"
	parleyv1 "parley/proto/parley/v1"
)

// Every Raft member keeps the models of all finished jobs. It looks for missing ones after a job ends, and retries
// failed copies with exponential backoff.
const (
	modelSyncInterval = time.Second
	firstRetryDelay   = 15 * time.Second
	maxRetryDelay     = 10 * time.Minute
)

// syncModels copies models from the other coordinators until ctx ends.
func (h *Host) syncModels(ctx context.Context) {
	pauses := backoff.ExponentialBackOff{InitialInterval: firstRetryDelay, Multiplier: 2, MaxInterval: maxRetryDelay}
	var again time.Time // when it is tried again; zero: nothing is missing
	for ctx.Err() == nil {
		clock.Sleep(ctx, modelSyncInterval)
		if !h.jobEnded.Swap(false) && (again.IsZero() || time.Now().Before(again)) {
			continue
		}
		if h.copyModels(ctx) {
			pauses.Reset()
			again = time.Time{}
			continue
		}
		again = time.Now().Add(pauses.NextBackOff())
	}
}

// copyModels copies the models that are not here, and reports whether it could.
func (h *Host) copyModels(ctx context.Context) (all bool) {
	models := h.agent.Models()
	lacks := func(id param.JobID) bool { return !models.Has(string(id)) && models.EvictedTo(string(id)) == "" }
	all = true
	for id, at := range coordserver.Models(h.config.JobsDir, lacks) {
		err := h.copyModel(ctx, id, at)
		if output := coordserver.DeliveredTo(h.config.JobsDir, id); output != "" && (param.KindOf(err) == param.Invalid || diskspace.IsFull(err)) {
			models.MarkEvicted(string(id), output) // it has given way on the other coordinator, or has to here
		} else if err != nil && ctx.Err() == nil {
			h.config.Logger.Warn("cannot replicate a model to this coordinator; retrying", "job", id, "error", err)
			all = false
		}
	}
	return all
}

// copyModel copies the model of a job from the node at an address, or from the leader if that is empty.
func (h *Host) copyModel(ctx context.Context, id param.JobID, from string) error {
	dir, err := h.agent.Models().Of(string(id))
	if err != nil {
		return err
	}
	cl, err := client.Connect(ctx, h.config.Network, h.config.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	h.copying.Lock()
	defer h.copying.Unlock()
	_, err = cl.Fetch(ctx, string(id), from, dir, true)
	return err
}

// dropModel deletes the model of a removed job. The leader's own request reaches only connected nodes.
func (h *Host) dropModel(job string) {
	h.tasks.Go(func() error { h.agent.Forget(job); return nil })
}

// replicateTimeout bounds the time in which other coordinators copy a new model.
const replicateTimeout = 10 * time.Minute

// ReplicateModel returns once a majority of the coordinators has the model that this node has just written. The job
// counts as done only then, so no single failure loses a finished model. If the others cannot copy it, the job still
// ends, and they retry later.
func (h *Host) ReplicateModel(ctx context.Context, job param.JobID) {
	var asking sync.WaitGroup
	defer asking.Wait()
	within, cancel := context.WithTimeout(ctx, replicateTimeout)
	defer cancel()
	members := h.Voters()
	answers := make(chan error, len(members)) // senders never block
	for _, id := range members {
		asking.Go(func() { answers <- h.requestCopy(within, id, job) })
	}
	var failed error
	for lacking, left := len(members)/2+1, len(members); lacking > 0; left-- {
		if left == 0 {
			h.config.Logger.Warn("a model is not yet replicated to a majority of the coordinators", "job", job, "error", failed)
			return
		}
		if err := <-answers; err != nil {
			failed = err
		} else {
			lacking--
		}
	}
}

func (h *Host) requestCopy(ctx context.Context, id raftgroup.ID, job param.JobID) error {
	if id == h.ID() {
		return nil
	}
	conn, err := h.dial(id)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = parleyv1.NewCouncilClient(conn).Keep(ctx, &parleyv1.KeepRequest{Job: string(job), From: uint64(h.ID()), To: uint64(id)})
	return err
}
