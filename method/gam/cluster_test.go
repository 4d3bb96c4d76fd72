package gam

import (
	"context"
	"slices"
	"sync"
	"testing"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/models"
	"parley/ps"
	"parley/trainer"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster runs a job on real hosts and ranges, and passes their messages in memory.
type cluster struct {
	trainer.ServerClient
	plan *plan.Plan
	rows trainer.ShardLoader
	// storesNothing makes the trainers load their rows again in each pass.
	storesNothing bool

	mu     sync.Mutex
	ranges []*ps.Range
	pulls  []func(ps.PullResponse) // by ticket
}

func newCluster(t *testing.T, p *plan.Plan, rows trainer.ShardLoader) *cluster {
	c, j := &cluster{plan: p, rows: rows}, p.Job
	for id, r := range p.Ranges {
		spec := ps.Spec{ID: param.RangeID(id), Span: r.Span, Width: r.Width, Workers: j.Run.Workers, PerTally: p.PerEpoch,
			Penalized: p.Penalized(), Dense: r.Dense, Relays: true, Method: New(j).Server(r.Span)}
		check(t, spec.Validate())
		c.ranges = append(c.ranges, ps.NewRange(spec))
		offsets, weights, err := p.Train.Additive.Start.Within([]param.Span{r.Span}).Decode(r.Span)
		check(t, err)
		check(t, c.ranges[id].SetColumns(offsets, weights))
	}
	return c
}

func (c *cluster) Send(_ context.Context, requests []*exchange.Request, reply func(exchange.Reply)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range requests {
		var responses []ps.PullResponse
		if r.Push {
			var err error
			responses, err = c.ranges[r.Range].Push(ps.Push{Worker: r.Worker, Term: r.Term, Others: r.Others, Round: r.Round,
				Offsets: r.Offsets, Change: slices.Clone(r.Change), Rows: r.Rows, Loss: r.Loss})
			go reply(exchange.Reply{Request: r, Err: err})
		} else {
			c.pulls = append(c.pulls, func(x ps.PullResponse) { reply(exchange.Reply{Request: r, Values: x.Values, Err: x.Err}) })
			pull := ps.Pull{Worker: r.Worker, Term: r.Term, Round: r.Round, Offsets: r.Offsets}
			responses = c.ranges[r.Range].Pull(pull, ps.PullTicket(len(c.pulls)-1))
		}
		for _, x := range responses {
			if !x.Superseded {
				go c.pulls[x.Ticket](x)
			}
		}
	}
}

// run starts so many new trainers at the version of the ranges, and stops them before the round until. It reports
// whether the solver has converged.
func (c *cluster) run(t *testing.T, trainers int, until param.Round) (converged bool) {
	p, start := c.plan, param.Round(c.ranges[0].Version())
	outcomes := make(chan trainer.Outcome, p.Job.Run.Workers)
	hosts := make([]*trainer.Host, trainers)
	for i := range hosts {
		model, err := models.ForPlan(p, nil)
		check(t, err)
		m := New(p.Job)
		hosts[i] = trainer.NewHost(trainer.Config{Plan: p, Train: c.rows, Model: model, Servers: c, Pulled: m.Pulled(),
			FullBatch: m.Worker, Report: func(o trainer.Outcome) { outcomes <- o }})
		defer hosts[i].Close()
		if c.storesNothing {
			hosts[i].Store().Close()
		}
	}
	for w := range p.Job.Run.Workers {
		hosts[w*trainers/p.Job.Run.Workers].Assign(t.Context(), param.Worker(w), 1, start, until)
	}
	for range p.Job.Run.Workers {
		o := <-outcomes
		check(t, o.Err)
		converged = o.Round < min(until, p.Rounds)
	}
	return converged
}

// restart restores each range from its snapshot.
func (c *cluster) restart(t *testing.T) {
	for i, old := range c.ranges {
		var err error
		c.ranges[i], err = ps.Restore(old.Spec(), old.Snapshot())
		check(t, err)
	}
}

// model returns the accepted point.
func (c *cluster) model() (weights []float32) {
	for _, r := range c.ranges {
		weights = r.Weights(weights)
	}
	return weights
}
