package gossip

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"parley/internal/process/clock"
)

// aloneRetryInterval caps RejoinEvery for a node without peers, which may have started before them or their DNS records.
const aloneRetryInterval = time.Second

// rejoin joins the seeds that are not members, at once and then periodically. memberlist stops contacting dead nodes
// after 30 s, so without this a longer network partition would never heal.
func (c *Cluster) rejoin(ctx context.Context, list *memberlist.Memberlist) {
	complained := false
	for {
		missing := c.missingSeeds(c.cfg.Seeds(ctx))
		joined, err := list.Join(missing) // the transport ends it when the node is shut down
		c.asked.Store(true)
		if ctx.Err() != nil {
			return
		}
		pause := c.cfg.RejoinEvery
		knowsNobody := len(c.Members()) <= 1
		if knowsNobody {
			pause = min(pause, aloneRetryInterval)
		}
		alone := len(missing) > 0 && joined == 0 && knowsNobody
		if alone && !complained {
			c.cfg.Logger.Warn("no seed node responds; retrying: are they running, and in the same cluster?", "seeds", missing, "every", c.cfg.RejoinEvery, "error", err)
		}
		complained = alone
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// missingSeeds returns the seeds that are not members by address. Host names are
// never recognised: they are joined again and again, which costs one exchange of
// states each and does no harm.
func (c *Cluster) missingSeeds(seeds []string) []string {
	known := []string{c.Addr()}
	for _, m := range c.Members() {
		known = append(known, m.Gossip)
	}
	return slices.DeleteFunc(slices.Clone(seeds), func(s string) bool { return slices.Contains(known, s) })
}
