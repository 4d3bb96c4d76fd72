package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"parley/internal/net/dial"
	"parley/internal/process/clock"
)

const (
	// aloneRetryInterval caps RejoinEvery for a node without peers, which may have started before them or their DNS
	// records.
	aloneRetryInterval = time.Second
	// aloneWarnInterval is how often a node repeats that it cannot join its seeds.
	aloneWarnInterval = 30 * time.Second
)

// rejoin joins the seeds that are not members, at once and then periodically. memberlist stops contacting dead nodes
// after 30 s, so without this a longer network partition would never heal.
func (c *Cluster) rejoin(ctx context.Context, list *memberlist.Memberlist) {
	var warned time.Time // zero unless the last round has left this node alone
	for {
		seeds, seedsErr := c.cfg.Seeds(ctx)
		c.transport.detours.setSeeds(seeds)
		missing := c.missingSeeds(seeds)
		joinErr := join(list, missing)
		if ctx.Err() != nil {
			return
		}
		alone := len(c.Members()) <= 1
		failure := cmp.Or(joinErr, seedsErr)
		c.failure.Store(&failure)
		// A seed that has told its gossip address is running, so its cluster exists although gossip cannot reach it.
		if !alone || joinErr == nil {
			c.settled.Store(true)
		}
		switch {
		case !alone && !warned.IsZero():
			c.cfg.Logger.Info("joined the cluster", "members", len(c.Members()))
			warned = time.Time{}
		case alone && failure != nil && time.Since(warned) >= aloneWarnInterval:
			c.cfg.Logger.Warn("cannot join the cluster: this node is alone, and keeps trying", "error", failure)
			warned = time.Now()
		case failure != nil:
			c.cfg.Logger.Debug("cannot join a seed node", "error", failure)
		}
		pause := c.cfg.RejoinEvery
		if alone {
			pause = min(pause, aloneRetryInterval)
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// join exchanges the member lists with some seeds, side by side. The transport ends it when the node is shut down.
func join(list *memberlist.Memberlist, seeds []string) error {
	errs := make([]error, len(seeds))
	var group sync.WaitGroup
	for i, seed := range seeds {
		group.Go(func() {
			_, err := list.Join([]string{seed})
			errs[i] = cmp.Or(errors.Unwrap(err), err) // memberlist returns a list of several lines
		})
	}
	group.Wait()
	if err := dial.Join(errs...); err != nil {
		return fmt.Errorf("gossip needs its own port open, for TCP and UDP: %w", err)
	}
	return nil
}

// JoinFailure returns why the last attempt to join the seeds has failed. It returns nil once this node has met another.
func (c *Cluster) JoinFailure() error {
	failure := c.failure.Load()
	if failure == nil || c.members.metOthers() {
		return nil
	}
	return *failure
}

// missingSeeds returns the gossip addresses of the seeds that are not members.
func (c *Cluster) missingSeeds(seeds []Seed) (missing []string) {
	known := []string{c.Addr()}
	for _, m := range c.Members() {
		known = append(known, m.Gossip)
	}
	for _, s := range seeds {
		if !slices.Contains(known, s.Gossip) && !slices.Contains(missing, s.Gossip) {
			missing = append(missing, s.Gossip)
		}
	}
	return missing
}
