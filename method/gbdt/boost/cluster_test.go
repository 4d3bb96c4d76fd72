package boost

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/gbdt"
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
	plan   *plan.Plan
	rows   trainer.ShardLoader
	memory trainer.MemoryGuard

	mu     sync.Mutex
	ranges []*ps.Range
	pulls  []func(ps.PullResponse) // by ticket
}

func newCluster(t *testing.T, p *plan.Plan, rows trainer.ShardLoader) *cluster {
	c := &cluster{plan: p, rows: rows}
	for id, r := range p.Ranges {
		spec := ps.Spec{ID: param.RangeID(id), Span: r.Span, Width: r.Width, Workers: p.Job.Run.Workers, PerTally: p.PerEpoch,
			Method: Method{Job: p.Job}.Server(r.Span)}
		check(t, spec.Validate())
		c.ranges = append(c.ranges, ps.NewRange(spec))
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

func (c *cluster) Resumption(_ context.Context, id param.RangeID) ([]float32, error) {
	return c.resumption(id)
}

func (c *cluster) resumption(id param.RangeID) ([]float32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ranges[id].Resumption(), nil
}

func (c *cluster) result(id param.RangeID) ([]float32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ranges[id].Result(), nil
}

func (c *cluster) newModel() *gbdt.Model {
	labels := c.plan.Train.LabelValues()
	return &gbdt.Model{Loss: c.plan.Job.Model.Objective(labels), Labels: labels, Columns: c.plan.Train.Columns,
		Offset: c.plan.Job.Data.Offset != nil}
}

// run starts so many new trainers at the version of the ranges, and stops them before the round until. It reports
// whether the training has ended.
func (c *cluster) run(t *testing.T, trainers int, until param.Round) (done bool, err error) {
	p, start := c.plan, param.Round(c.ranges[0].Version())
	outcomes := make(chan trainer.Outcome, p.Job.Run.Workers)
	hosts := make([]*trainer.Host, trainers)
	for i := range hosts {
		hosts[i] = trainer.NewHost(trainer.Config{Plan: p, Train: c.rows, Model: c.newModel(), Servers: c, Memory: c.memory,
			TempDir: t.TempDir(), FullBatch: Method{Job: p.Job}.Worker, Report: func(o trainer.Outcome) { outcomes <- o }})
		defer hosts[i].Close()
	}
	for w := range p.Job.Run.Workers {
		hosts[w*trainers/p.Job.Run.Workers].Assign(t.Context(), param.Worker(w), 1, start, until)
	}
	for range p.Job.Run.Workers {
		o := <-outcomes
		if o.Err != nil {
			return true, o.Err
		}
		done = o.Round < until || o.Round == p.Rounds
	}
	return done, nil
}

// restart replaces each range by a copy: from a snapshot, or from the handover with which it would move to another server.
func (c *cluster) restart(t *testing.T, moves bool) {
	for i, old := range c.ranges {
		var err error
		if moves {
			c.ranges[i], err = ps.Adopt(old.Spec(), old.Handover())
		} else {
			c.ranges[i], err = ps.Restore(old.Spec(), old.Snapshot())
		}
		check(t, err)
	}
}

// trained is the result of a job.
type trained struct {
	*gbdt.Model
	tail     []float32
	measured []float64
	booster  *booster
}

// train runs the remaining rounds on one trainer, and assembles the model.
func (c *cluster) train(t *testing.T) *trained {
	t.Helper()
	_, err := c.run(t, 1, c.plan.Rounds)
	check(t, err)
	return c.assemble(t)
}

func (c *cluster) assemble(t *testing.T) *trained {
	t.Helper()
	tail, measured, err := Hooks{}.Assemble(c.result, len(c.ranges))
	check(t, err)
	model, err := c.newModel().Compile(tail)
	check(t, err)
	h, tallied, err := readTraining(c.resumption, len(c.ranges))
	b, replayErr := replay(h.log, tallied)
	check(t, cmp.Or(err, replayErr))
	return &trained{model.(*gbdt.Model), tail, measured, b}
}
