package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

func (w *World) rule() optim.Rule {
	j := w.config.Job
	return panics.Must(optim.New(optim.Settings{Kind: j.Optimizer.Kind, Rate: j.Optimizer.Rate, L2: j.Model.L2, Workers: j.Run.Workers}))
}

func (w *World) spec(id param.RangeID) ps.Spec {
	p := w.planned
	spec := ps.Spec{ID: id, Span: p.Ranges[id].Span, Width: p.Ranges[id].Width, Workers: w.config.Job.Run.Workers, Penalized: p.Bias(), PerTally: p.PerEpoch}
	if w.config.Job.Method().FullBatch() {
		spec.Method, spec.Relays = ps.OptimizerMethod{FullBatch: w.program()}, true
	} else {
		spec.Method = w.rule()
	}
	return spec
}

// trainerNode is a node that hosts workers.
type trainerNode struct {
	*node
	workers map[param.Worker]*workerDriver
	group   *fullBatchDriver // of a full-batch method
	routes  []string         // by range
	step    *streamStep
	engaged bool // it has had an order of the job
}

func (w *World) addTrainer() {
	name := param.NodeID(fmt.Sprintf("trainer-%d", len(w.names)))
	t := &trainerNode{node: &node{world: w, name: name, alive: true}, workers: map[param.Worker]*workerDriver{}}
	w.names = append(w.names, name)
	w.trainers[name] = t
	w.nodes = append(w.nodes, t.node)
	t.role = t
	t.register()
	t.heartbeat()
}

func (t *trainerNode) member() coordinator.Member {
	return coordinator.Member{Node: t.name, Bind: string(t.name), Trainer: true, Cores: t.draw(0, 1, 1, 2, 4)}
}

// draw picks one of values by a hash of the seed, the node and key. It returns 1 unless Config.Uneven is set.
func (t *trainerNode) draw(key uint64, values ...float64) float64 {
	if t.world.config.Uneven == 0 {
		return 1
	}
	return values[hash(t.world.config.Uneven, uint64(slices.Index(t.world.names, t.name)), key)%uint64(len(values))]
}

func (t *trainerNode) holds() *parleyv1.Holding {
	if !t.engaged {
		return nil
	}
	return &parleyv1.Holding{Prepared: t.routes != nil, Workers: t.status()}
}

func (t *trainerNode) disowned() {
	clear(t.workers)
	t.group, t.routes, t.step = nil, nil, nil
	t.engaged = false
}

// rejoin is what happens when a node hears that its lease is over: all of its
// work is dropped, and it registers anew.
func (t *trainerNode) rejoin() {
	t.cut, t.session = false, nil
	t.endJob()
	t.register()
}

// heartbeat tells where workers and ranges are, four times a second.
func (t *trainerNode) heartbeat() {
	if !t.alive {
		return
	}
	t.tell(&parleyv1.JobProgress{Workers: t.status()})
	t.world.After(t.world.period(250*time.Millisecond), t.heartbeat)
}

func (t *trainerNode) status() (out []*parleyv1.WorkerStatus) {
	if t.group != nil {
		return t.group.status()
	}
	for _, id := range slices.Sorted(maps.Keys(t.workers)) {
		h := t.workers[id]
		out = append(out, &parleyv1.WorkerStatus{Worker: id, Term: h.worker.Term, Round: h.worker.Round(), Waiting: !h.worker.Complete(), Ticks: h.ticks})
	}
	return out
}

func (t *trainerNode) execute(o coordinator.Order) {
	w := t.world
	t.engaged = true
	switch m := o.Message.Content().(type) {
	case *parleyv1.StreamOrder:
		t.streamOrder(o.Stream)
	case *parleyv1.Fit: // only tasks have such orders here
		t.runTask(m)
	case *parleyv1.Scan:
		t.tell(coordinator.ScanResponse{Train: w.config.Manifest})
	case *parleyv1.Prepare:
		err := w.storageError()
		if err == nil {
			t.routes = m.Ranges
		}
		t.tell(&parleyv1.Prepared{Fault: parleyv1.FaultOf(err)})
	case *parleyv1.Route:
		if t.routes == nil {
			return
		}
		t.routes = m.Ranges
		maps.DeleteFunc(t.workers, func(_ param.Worker, h *workerDriver) bool { return h.worker.Term < m.Floor })
		if t.group != nil {
			t.group.revoke(m.Floor)
		}
	case *parleyv1.Assign:
		t.assign(m.Workers)
	case *parleyv1.Release:
		t.release(m.Workers)
	case *parleyv1.Evaluate:
		for _, u := range m.Units {
			t.tell(coordinator.EvaluateResponse{Unit: u.Value(), Summary: t.world.evaluate()})
		}
	}
}

func (t *trainerNode) assign(list []*parleyv1.Assignment) {
	w := t.world
	if w.config.Job.Method().FullBatch() {
		if t.group == nil {
			t.group = newFullBatchDriver(t)
		}
		t.group.assign(list)
		return
	}
	for _, a := range list {
		h := &workerDriver{node: t, step: t.step, until: a.Until, worker: trainer.NewWorker(a.Worker, a.Term,
			a.Round, trainer.NewPartitioner(w.planned.Ranges), w.rule().Pulled())}
		t.workers[a.Worker] = h
		h.begin()
	}
}

func (t *trainerNode) release(list []*parleyv1.Assignment) {
	if t.group != nil {
		t.group.release(list)
		return
	}
	for _, a := range list {
		if h := t.workers[a.Worker]; h != nil && h.worker.Term == a.Term {
			h.release, h.leaveAt = true, a.Until
		}
	}
}
