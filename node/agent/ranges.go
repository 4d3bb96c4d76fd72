package agent

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
)

// jobRanges is a parameter server's work for one job. It creates, restores, moves and replicates the job's ranges.
type jobRanges struct {
	*jobScope
	storage *jobStorage
	// transform returns that of an unpacked manifest, or nil if it has none. pass is the job's access secret.
	transform func(m *plan.Manifest, pass string) (*feature.Transform, error)

	creating sync.Mutex // held while ranges are made
	era      int64      // of those that were made last

	transfers *semaphore.Weighted // of new replicas
	moving    atomic.Int32        // the transfers that a move waits for. The coordinator's timeouts pause meanwhile
	mu        sync.Mutex
	replicas  replicaClients
}

// create makes ranges, in place of those that are here.
func (w *jobRanges) create(m *parleyv1.Create) {
	w.group.Go(func() {
		w.creating.Lock() // in the order of eras
		defer w.creating.Unlock()
		err := w.makeRanges(m)
		w.send(&parleyv1.Created{Era: m.GetEra(), Fault: parleyv1.FaultOf(err)})
	})
}

func (w *jobRanges) makeRanges(m *parleyv1.Create) error {
	if m.GetEra() < w.era {
		return param.Errorf(param.Stale, "ranges of era %d: this node has those of %d", m.GetEra(), w.era)
	}
	w.era = m.GetEra()
	if err := w.storage.checkCheckpointPermission(m.GetSpec()); err != nil {
		return err
	}
	specs, err := rangeSpecs(m)
	if err != nil {
		return err
	}
	var ranges []*ps.Range
	if isInMemory(m.GetFrom()) {
		ranges, err = w.restoreKept(specs, m.GetFrom().GetVersion())
		if err != nil {
			return err
		}
	} else if m.GetFrom() != nil && len(specs) > 0 {
		store, err := w.storage.openStore(m.GetSpec())
		if err != nil {
			return err
		}
		if ranges, err = w.restore(store, m, specs); err != nil {
			return err
		}
	} else {
		release, err := w.reserveNew(specs, m)
		if err != nil {
			return err
		}
		defer release()
		ranges = buffer.Map(specs, ps.NewRange)
		if err := w.applyWarmStart(m, ranges); err != nil {
			return err
		}
		if err := w.applySeed(m, ranges); err != nil {
			return err
		}
	}
	for _, r := range ranges {
		r.SetTerms(m.GetFloor())
	}
	w.stopping.Lock() // nobody would drop the ranges of a job that has ended meanwhile
	defer w.stopping.Unlock()
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	w.agent.config.Ranges.Protect(w.id, m.GetPass())
	return w.agent.config.Ranges.Create(w.id, int(m.GetEra()), ranges)
}

// specsOf returns the specifications of an order's ranges.
func specsOf(m *parleyv1.Create) ([]ps.Spec, error) {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return nil, err
	}
	var penalty *scaling.Penalty
	if len(m.GetPenalty()) > 0 {
		if err := rpc.Unpack(m.GetPenalty(), &penalty); err != nil {
			return nil, err
		}
	}
	j.Model.L1 = penalty.L1(j.Model.L1)
	training, err := method.New(method.Settings{Job: j, Layers: layersOf(m), PerEpoch: m.GetPerTally(), Penalized: m.GetPenalized()})
	if err != nil {
		return nil, err
	}
	var specs []ps.Spec
	initial := initializerOf(j, m)
	for _, r := range m.GetRanges() {
		spec := ps.Spec{ID: r.GetRange(), Span: param.Span{Lo: r.GetLo(), Hi: r.GetHi()}, Width: int(r.GetWidth()),
			Workers: j.Run.Workers, Penalized: m.GetPenalized(), Penalty: penalty, PerTally: m.GetPerTally(),
			Dense: r.GetDense(), Wide: m.GetWide(), Initial: initial, Mode: modes[job.ConsistencyOf(j)], Staleness: param.Round(j.Run.Staleness)}
		spec.Relays = j.Method().Relays
		if !spec.Dense {
			spec.Admission = ps.AdmissionPolicy{MinCount: uint32(j.Model.MinCount), TTL: param.Round(j.Model.TTL)}
		}
		spec.Method = training.Server(spec.Span)
		if rule, ok := spec.Method.(optim.Rule); ok && !spec.Dense && plan.DefersL2(j, spec.Penalized) {
			spec.Method = optim.DeferL2(rule)
		}
		if err := spec.Validate(); err != nil {
			return nil, err
		}
		specs = append(specs, spec)
	}
	return specs, nil
}

// modes are the modes of a range by run.consistency.
var modes = map[string]ps.ConsistencyMode{"bsp": ps.BSP, "ssp": ps.SSP, "asp": ps.ASP}

func (w *jobRanges) fence(m *parleyv1.FenceOrder) {
	answer := new(parleyv1.Fenced)
	var workers []param.Worker
	var terms []param.Term
	for _, f := range m.GetFences() {
		workers, terms = append(workers, f.GetWorker()), append(terms, f.GetTerm())
	}
	w.agent.config.Ranges.Fence(w.id, m.GetRanges(), workers, terms, func(next []param.Round, err error) {
		answer.Fault = parleyv1.FaultOf(err)
		for i, n := range next {
			answer.Fences = append(answer.Fences, &parleyv1.Fence{Worker: workers[i], Term: terms[i], Next: n})
		}
		w.send(answer)
	})
}

// ensureMemory returns an error unless new ranges of so many bytes fit into the server. The ranges that they
// replace are dropped first if there is no room for both. The caller holds w.creating.
func (w *jobRanges) ensureMemory(bytes int64) error {
	server := w.agent.config.Ranges
	if server.CheckMemory(w.id, bytes) == nil {
		return nil
	}
	if err := server.Create(w.id, int(w.era), nil); err != nil {
		return err
	}
	return server.CheckMemory(w.id, bytes)
}

// reserveNew reserves memory for ranges that start without a checkpoint. It also fails if there would be no memory for
// the ranges to grow to the fraction of all keys that the data is known to use.
func (w *jobRanges) reserveNew(specs []ps.Spec, m *parleyv1.Create) (release func(), err error) {
	used := float64(m.GetUsed()) / float64(max(1, m.GetKeys()))
	if w.agent.config.Embedded { // the trainers check the footprint of the whole process, and can say what it needs
		used = 0
	}
	if err := w.ensureMemory(grownBytes(specs, used)); err != nil {
		room := w.agent.config.Memory.Measure().Limit / 3 // the rest is for a checkpoint's copy, and for a trainer
		if param.KindOf(err) == param.Full && grownBytes(specs, used) > room {
			ranges := math.Round(float64(m.GetKeys()) / float64(specs[0].Span.Len()))
			err = fmt.Errorf("%w. To keep the model, %s", err, moreMachines(grownBytes(specs[:1], used), int64(ranges), room))
		}
		return nil, err
	}
	return w.agent.config.Ranges.Reserve(w.ctx, w.id, grownBytes(specs, 0))
}

// grownBytes returns the memory of some ranges once the data has used a fraction of their keys.
func grownBytes(specs []ps.Spec, used float64) (bytes int64) {
	for _, spec := range specs {
		grown := int64(0)
		if spec.Admission.MinCount <= 1 && spec.Admission.TTL == 0 {
			grown = int64(used * float64(spec.FullBytes()))
		}
		bytes += max(spec.Bytes(), grown)
	}
	return bytes
}
