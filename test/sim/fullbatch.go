package sim

import (
	"time"

	"parley/internal/linalg"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/method/linear/newton"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// fullBatchDriver drives a trainer's workers under newton with conjugate gradients. It minimizes the sum over keys k of
// (k+1)/2·(x-k)². Each worker's gradient has noise that depends on all pulled values.
type fullBatchDriver struct {
	node     *trainerNode
	group    *trainer.FullBatchGroup
	pulls    map[*exchange.Request]bool // that the round waits for
	ranges   *trainer.Partitioner
	released []*parleyv1.Assignment // each worker leaves when it has reached Until
	ticks    uint64
	busy     map[param.Worker]time.Duration // as the workers report it; no simulated time passes for it
}

func newFullBatchDriver(t *trainerNode) *fullBatchDriver {
	w := t.world
	ranges := trainer.NewPartitioner(w.planned.Ranges)
	return &fullBatchDriver{node: t, ranges: ranges, busy: map[param.Worker]time.Duration{}, group: trainer.NewFullBatchGroup(w.planned, ranges, w.program().Pulled())}
}

func (w *World) program() optim.FullBatch {
	j := w.config.Job
	return panics.Must(newton.New(newton.Settings{L2: j.Model.L2, Tolerance: j.Run.Tolerance, Solver: j.Run.Solver}))
}

func (c *fullBatchDriver) assign(list []*parleyv1.Assignment) {
	for _, a := range list {
		c.group.Join(trainer.GroupMember{ID: a.Worker, Term: a.Term, Round: a.Round, Until: a.Until})
		c.busy[a.Worker] = 0
	}
	c.begin()
}

func (c *fullBatchDriver) release(list []*parleyv1.Assignment) {
	c.released = append(c.released, list...)
	if list[0].Until == 0 {
		c.begin()
	}
}

func (c *fullBatchDriver) revoke(floor param.Term) {
	for w := range c.node.world.config.Job.Run.Workers {
		if m := c.group.Member(param.Worker(w)); m != nil && m.Term < floor {
			c.group.Drop(m.ID)
		}
	}
	c.begin()
}

func (c *fullBatchDriver) begin() {
	for _, a := range c.released {
		if m := c.group.Member(a.Worker); m != nil && m.Term == a.Term && m.Round >= a.Until {
			m.Leaves = true
		}
	}
	for _, m := range c.group.RemoveLeavers() {
		c.end(m, &parleyv1.WorkerEnd{Released: true})
	}
	c.pulls = map[*exchange.Request]bool{}
	requests := c.group.Begin(func(round param.Round, last bool) *trainer.ColumnPartition {
		if last || round%2 == 1 {
			return c.ranges.None()
		}
		return c.ranges.Partition(nil)
	})
	for _, r := range requests {
		c.pulls[r] = true
	}
	c.node.send(c, requests)
}

func (c *fullBatchDriver) end(m *trainer.GroupMember, e *parleyv1.WorkerEnd) {
	c.group.Drop(m.ID)
	e.Worker, e.Term, e.Round = m.ID, m.Term, m.Round
	c.node.tell(e)
}

func (c *fullBatchDriver) awaits(r *exchange.Request) bool {
	return c.node.alive && c.node.group == c && (r.Push || c.pulls[r])
}

func (c *fullBatchDriver) receive(r *exchange.Request, a ps.PullResponse) {
	switch {
	case a.Err != nil:
		failed, again := c.group.Rejected(r)
		if failed != nil {
			c.end(failed, &parleyv1.WorkerEnd{Fault: parleyv1.FaultOf(a.Err)})
		} else if again {
			c.node.world.Faults.Apart++
		}
		if again {
			c.begin()
		}
	case r.Push:
		c.group.Pushed(r)
		if c.group.HasLeavers() {
			c.begin()
		}
	case c.group.SkipPast(r, a.Values):
		c.begin()
	case c.group.Pulled(r, a.Values):
		c.compute()
	}
}

// compute does the round, and begins the next.
func (c *fullBatchDriver) compute() {
	members, over := c.group.Present()
	totals := linalg.NewTreeSum(c.node.world.program().Terms())
	var task param.FullBatchTask
	for id := range c.node.world.planned.Ranges {
		if attachment := linalg.FromWords(nil, c.group.Front().Attachment(param.RangeID(id))); !over {
			task, _ = param.TaskIn(int(attachment[0]))
			over = task == param.Over
			if err := totals.Merge(attachment[2:]); err != nil {
				panic(err)
			}
		}
	}
	if len(members) > 1 && !over && c.node.draw(c.ticks<<32, 1, 1, 1, 0) == 0 { // as when a worker is released in mid-round
		members = members[:len(members)/2]
		c.node.world.Faults.Partial++
	}
	for _, m := range members {
		if over {
			c.end(m, &parleyv1.WorkerEnd{})
			continue
		}
		if c.node.world.config.Uneven != 0 {
			const roundsAtOneSpeed = 8
			c.busy[m.ID] += time.Duration(c.node.draw(1+uint64(m.Round)/roundsAtOneSpeed, 1, 1, 5) * float64(len(members)) * float64(time.Second))
		}
		c.group.Add(m, c.contribution(m, task, totals.Total()))
	}
	c.ticks++
	if !over {
		c.node.send(c, c.group.Push())
	}
	c.begin()
}

func (c *fullBatchDriver) contribution(m *trainer.GroupMember, task param.FullBatchTask, totals []float64) *trainer.Contribution {
	w := c.node.world
	off := 0.0
	if w.disowned(m.ID, m.Term) { // what it does now must not count
		off = 1
	}
	if m.Round%2 == 1 {
		totals = append([]float64{totals[0] + off}, totals[1:]...)
		return c.group.Contribution(nil, totals)
	}
	x, share := c.group.Front().State(), 1/float64(w.config.Job.Run.Workers)
	all, loss := digest(x), off
	x = x[:w.planned.Keys] // the trial point, or the direction of a Hessian product
	gradient := make([]float32, len(x))
	for k, v := range x {
		d := float64(v) - float64(k)
		if task == param.Product {
			d = float64(v)
		}
		noise := float64(hash(uint64(m.ID), uint64(m.Round), uint64(k), all)%1000) * 1e-9
		loss += float64(k+1) / 2 * d * d * share
		gradient[k] = float32(float64(k+1)*d*share + noise + off)
	}
	if task == param.Diagonal {
		for k := range x {
			gradient = append(gradient, float32(float64(k+1)*share))
		}
	}
	p := w.planned
	rows := int64(0)
	for _, id := range p.Pass(m.ID) {
		rows += p.TrainRowsOf(id)
	}
	contribution := c.group.Contribution(gradient, []float64{loss, share})
	contribution.Rows, contribution.Loss = rows, loss
	return contribution
}

func (c *fullBatchDriver) status() (out []*parleyv1.WorkerStatus) {
	for w := range c.node.world.config.Job.Run.Workers {
		if m := c.group.Member(param.Worker(w)); m != nil {
			out = append(out, &parleyv1.WorkerStatus{Worker: m.ID, Term: m.Term, Round: m.Round, Waiting: !c.group.Front().Complete(), Ticks: c.ticks,
				Busy: c.busy[m.ID]})
		}
	}
	return out
}
