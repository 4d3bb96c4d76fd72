package coordserver

import (
	"encoding/json"
	"time"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
)

// encode converts an order to a message. fill, unless nil, must be called before the message is sent. It adds the large
// fields, such as manifests, and runs without the server's lock.
func (r *jobRecord) encode(o coordinator.Order) (m *parleyv1.CoordinatorMessage, fill func()) {
	if o.End == nil {
		r.orderedNodes[o.To] = true
	}
	m = &parleyv1.CoordinatorMessage{}
	id, spec := string(r.id), r.machine.Job().Canonical
	switch {
	case o.Scan != nil:
		s := &parleyv1.Scan{Job: id, Spec: spec(), Pass: r.pass}
		m.Body, fill = &parleyv1.CoordinatorMessage_Scan{Scan: s}, func() { s.Train, s.Test = encodeSharedScan(o.Scan.Train), encodeSharedScan(o.Scan.Test) }
	case o.Fit != nil:
		f := &parleyv1.Fit{Job: id, Spec: spec(), Units: buffer.Map(o.Fit, rpc.Unit), Pass: r.pass,
			Trainers: r.machine.Placement().TrainerAddresses()}
		f.Merge, f.Results = true, o.Inputs
		if o.Task != nil {
			f.State, f.Results = o.Task.State, o.Task.Results
		}
		packed := r.packedOf(r.machine.Scans())
		m.Body, fill = &parleyv1.CoordinatorMessage_Fit{Fit: f}, func() { f.Train, f.Test = packed.manifests() }
	case o.Prepare != nil:
		p := &parleyv1.Prepare{Job: id, Spec: spec(), Ranges: o.Prepare.Servers, Pass: r.pass,
			Trainers: r.machine.Placement().TrainerAddresses()}
		packed := r.packedForTraining()
		m.Body, fill = &parleyv1.CoordinatorMessage_Prepare{Prepare: p}, func() {
			p.Train, p.Test = packed.manifests()
			packed.stored() // cache it now, since it will be needed under the lock
		}
	case o.Create != nil:
		c := r.encodeCreate(o.Create)
		if seed := r.machine.Seed(); seed != nil && c.From == nil {
			c.Seed = rpc.Pack(seed)
		}
		m.Body, fill = &parleyv1.CoordinatorMessage_Create{Create: c}, r.fillCreate(c)
	case o.Probe != nil:
		m.Body = &parleyv1.CoordinatorMessage_Probe{Probe: &parleyv1.Probe{Job: id, Spec: spec(), Write: o.Probe.Write, Find: o.Probe.Find, Restart: o.Probe.Restart}}
		if p := r.machine.Plan(); o.Probe.Find && p != nil {
			fill = func() { p.Hash() } // cache the hash now, since the machine will need it under the lock
		}
	case o.Snapshot != nil:
		m.Body = &parleyv1.CoordinatorMessage_Snapshot{Snapshot: &parleyv1.Snapshot{Job: id,
			Name: encodeCheckpointName(o.Snapshot.Checkpoint), Ranges: rpc.Numbers[uint32](o.Ranges), Last: o.Snapshot.Last}}
	case o.Commit != nil:
		c := &parleyv1.Commit{Job: id, Name: encodeCheckpointName(o.Commit.Checkpoint), Keep: uint32(r.job.Run.Checkpoint.Keep)}
		manifest := r.packCheckpoint(o.Commit)
		m.Body, fill = &parleyv1.CoordinatorMessage_Commit{Commit: c}, func() { c.Manifest = manifest() }
	case o.Evaluate != nil:
		m.Body = &parleyv1.CoordinatorMessage_Evaluate{Evaluate: &parleyv1.Evaluate{Job: id, Units: buffer.Map(o.Evaluate, rpc.Unit)}}
	case o.Poll:
		m.Body = &parleyv1.CoordinatorMessage_Poll{Poll: &parleyv1.Poll{}}
	case o.Save != nil:
		s := new(parleyv1.Save)
		m.Body, fill = &parleyv1.CoordinatorMessage_Save{Save: s}, r.encodeSave(s, o.Save)
	case o.Stream != nil:
		s := &parleyv1.StreamOrder{Job: id}
		m.Body, fill = &parleyv1.CoordinatorMessage_Stream{Stream: s}, r.encodeStreamOrder(s, o.Stream)
	case o.End != nil:
		m.Body = &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: id, Reason: o.End.Reason, Again: o.End.Again,
			Disowned: o.End.Disowned, DonePlan: o.End.DonePlan}}
	default:
		r.encodePlacement(m, o)
	}
	return m, fill
}

// encodePlacement is encode for the orders that move ranges and workers. They leave nothing to fill.
func (r *jobRecord) encodePlacement(m *parleyv1.CoordinatorMessage, o coordinator.Order) {
	id, spec := string(r.id), r.machine.Job().Canonical
	switch {
	case o.Route != nil:
		m.Body = &parleyv1.CoordinatorMessage_Route{Route: &parleyv1.Route{Job: id, Ranges: o.Route.Servers, Floor: uint64(o.Route.Floor)}}
	case o.Yield != nil:
		m.Body = &parleyv1.CoordinatorMessage_Yield{Yield: &parleyv1.Yield{Job: id, Spec: spec(), Range: uint32(o.Yield.Range), To: o.Yield.To}}
	case o.Copy != nil:
		m.Body = &parleyv1.CoordinatorMessage_Copy{Copy: &parleyv1.CopyOrder{Job: id, Spec: spec(),
			Range: uint32(o.Copy.Range), Ranges: uint32(len(r.machine.Plan().Ranges)), To: o.Copy.To,
			View: uint32(o.Copy.View), Whole: o.Copy.Whole, Forget: o.Copy.Forget}}
	case o.Promote != nil:
		p := &parleyv1.Promote{Job: id, Copies: rpc.Numbers[uint32](o.Promote.Copies),
			Terms: rpc.Numbers[uint64](o.Promote.Terms)}
		m.Body = &parleyv1.CoordinatorMessage_Promote{Promote: p}
	case o.Fence != nil:
		f := &parleyv1.FenceOrder{Job: id, Ranges: rpc.Numbers[uint32](o.Ranges)}
		for _, x := range o.Fence {
			f.Fences = append(f.Fences, &parleyv1.Fence{Worker: uint32(x.Worker), Term: uint64(x.Term)})
		}
		m.Body = &parleyv1.CoordinatorMessage_Fence{Fence: f}
	case o.Assign != nil:
		m.Body = &parleyv1.CoordinatorMessage_Assign{Assign: &parleyv1.Assign{Job: id, Workers: buffer.Map(o.Assign, encodeAssignment)}}
	case o.Release != nil:
		m.Body = &parleyv1.CoordinatorMessage_Release{Release: &parleyv1.Release{Job: id, Workers: buffer.Map(o.Release, encodeAssignment)}}
	}
}

// save sets the fields of an order to write the model. fill is as for encode.
func (r *jobRecord) encodeSave(s *parleyv1.Save, o *coordinator.SaveModelOrder) (fill func()) {
	s.Job, s.Ranges, s.Trainers, s.Pass = string(r.id), o.Servers, o.Trainers, r.pass
	s.Ahead, s.Era = o.Ahead, uint64(o.Era)
	if o.Compare {
		s.Compare = r.machine.Job().Canonical()
	}
	model, packed := r.packModel(o.Metrics, o.MeasureOnly), r.packedForTraining()
	if o.Home {
		return func() { s.Model = model() }
	}
	return func() { s.Model, s.Files = model(), packed.packedFiles() }
}

// streamOrder sets the fields of a stream job's order. fill is as for encode.
func (r *jobRecord) encodeStreamOrder(s *parleyv1.StreamOrder, o *coordinator.StreamOrder) (fill func()) {
	if o.Fit != nil || o.Install != nil {
		s.Spec = r.spec
	}
	if o.Install != nil {
		o.Install.Report = mustMarshal(report.New(r.job, r.hooks, *o.Result, r.version, len(r.orderedNodes)))
	}
	s.Order = mustMarshal(o.Order)
	if o.Save == nil {
		return nil
	}
	s.Save = new(parleyv1.Save)
	return r.encodeSave(s.Save, o.Save)
}

func encodeAssignment(a coordinator.Assignment) *parleyv1.Assignment {
	return &parleyv1.Assignment{Worker: uint32(a.Worker), Term: uint64(a.Term), Round: uint64(a.Round), Until: uint64(a.Until)}
}

// create describes ranges to a server, which knows nothing of data or plans.
func (r *jobRecord) encodeCreate(o *coordinator.CreateRangesOrder) *parleyv1.Create {
	p := r.machine.Plan()
	c := &parleyv1.Create{Job: string(r.id), Spec: r.machine.Job().Canonical(), Era: uint64(o.Era),
		Floor: uint64(o.Floor), PerTally: uint64(p.PerEpoch), Penalized: uint64(p.Penalized()), Pass: r.pass, Wide: p.Wide(), Keys: uint64(p.Keys)}
	used, _ := p.UsedKeys()
	if p.Hashed() || !p.Train.Sparse || len(o.Ranges) == len(p.Ranges) { // else the server cannot tell its share
		c.Used = uint64(used)
	}
	c.Layers = rpc.Numbers[uint64](p.Layers)
	if o.From != nil {
		c.From = encodeCheckpointName(*o.From)
	}
	for _, id := range o.Ranges {
		r := p.Ranges[id]
		c.Ranges = append(c.Ranges, &parleyv1.Range{Range: uint32(id), Lo: uint64(r.Lo), Hi: uint64(r.Hi), Dense: r.Dense, Width: uint32(r.Width)})
	}
	return c
}

// fillCreate returns a function that packs the large fields of an order without the lock, or nil.
func (r *jobRecord) fillCreate(c *parleyv1.Create) func() {
	p, columns := r.machine.Plan(), r.fillColumns(c)
	starts := (p.Job.Method().HasTerms || p.Train.Probe != nil) && c.GetFrom() == nil && r.machine.Seed() == nil
	if !p.Job.HasPenaltyFactors() && !starts {
		return columns
	}
	return func() {
		if starts {
			spans := buffer.Map(c.GetRanges(), func(r *parleyv1.Range) param.Span { return p.Ranges[r.GetRange()].Span })
			c.Seed = rpc.Pack(plan.Seed{Weights: p.Train.Start().Within(spans)})
		} else if penalty := p.Scaling.Penalty(p.Keys); penalty != nil {
			c.Penalty = rpc.Pack(penalty)
		}
		if columns != nil {
			columns()
		}
	}
}

// columns returns a function that adds the model's columns, or nil unless the servers read an earlier model.
func (r *jobRecord) fillColumns(c *parleyv1.Create) (fill func()) {
	p := r.machine.Plan()
	shortcut := p.Reuse().ServersReadEarlier()
	if c.GetFrom() != nil || r.machine.Job().Model.Init == "" && !shortcut {
		return nil
	}
	model, packed := r.packModel(nil, false), r.packedForTraining()
	if !shortcut {
		return func() { c.Columns, c.Vocabulary = model(), packed.vocabulary() }
	}
	return func() {
		manifest, _ := packed.manifests()
		c.Columns = model()
		c.Seed = rpc.Pack(plan.Seed{Earlier: &plan.EarlierSeed{Manifest: manifest, AlignOnly: p.Reuse().WhyNotParameters() != ""}})
	}
}

// packModel returns a function that packs model.json without the lock.
func (r *jobRecord) packModel(metrics map[plan.Set]map[string]float64, measureOnly bool) func() []byte {
	model, p := report.Model(r.job, r.hooks, r.machine, r.version, metrics), r.machine.Plan()
	return func() []byte {
		model.PlanSHA256, model.MeasureOnly = p.Hash(), measureOnly
		return rpc.Pack(model)
	}
}

// checkpoint returns a function that encodes a checkpoint's manifest without the lock.
func (r *jobRecord) packCheckpoint(o *coordinator.CommitCheckpointOrder) func() []byte {
	p := r.machine.Plan()
	epoch, _ := p.Position(param.Round(o.Version))
	m := checkpoint.Manifest{Job: r.id, Name: r.job.Name, Spec: r.machine.Job().Public().Canonical(), DataHash: p.Train.SHA256,
		Version: o.Version, Epoch: epoch, Rounds: p.Rounds, Keys: p.Keys, Created: time.Now().UTC(), Run: string(r.id)}
	extra := checkpointExtra{Scores: o.Scores, FirstFit: o.FirstFit}
	if r.job.Data.Refits() {
		extra.Submitted = r.job.Public().Canonical()
	}
	if len(o.Scores) > 0 || r.job.Data.Refits() {
		m.Extra = mustMarshal(extra)
	}
	if o.Stream != nil { // parley resume needs the job as it was submitted
		m.Spec = r.job.Public().Canonical()
	}
	for _, text := range o.Parts {
		var part checkpoint.Part
		json.Unmarshal(text, &part) // written by a server; Commit rejects an invalid part
		m.Parts = append(m.Parts, part)
	}
	packed := r.packedForTraining()
	return func() []byte {
		m.PlanHash = p.Hash()
		if o.Stream != nil {
			head, _ := packed.manifests()
			m.Extra = mustMarshal(streamjob.CheckpointExtra{Stream: o.Stream, Head: head})
		}
		return mustMarshal(m)
	}
}

// checkpointExtra is the coordinator's part of a checkpoint manifest.
type checkpointExtra struct {
	Scores []coordinator.Score `json:"scores,omitempty"` // of the epochs of run.stop, or of the trials of a search
	// Submitted is the job as it was submitted, if it has two fits. The manifest's own job describes only one of them.
	Submitted json.RawMessage       `json:"submitted,omitempty"`
	FirstFit  *coordinator.FirstFit `json:"first_fit,omitempty"`
	streamjob.CheckpointExtra
}

// mustMarshal is for values that always have a JSON encoding. Metrics encode NaN as null.
func mustMarshal(x any) []byte { return panics.Must(json.Marshal(x)) }

func encodeCheckpointName(c coordinator.Checkpoint) *parleyv1.CheckpointName {
	return &parleyv1.CheckpointName{Dir: c.Dir, Version: uint64(c.Version)}
}

func encodeTiming(t coordinator.Timing) *parleyv1.Timing {
	m := &parleyv1.Timing{PerEpoch: uint64(t.PerEpoch)}
	if t.Utilization != nil {
		m.Utilization = mustMarshal(t.Utilization)
	}
	for _, w := range t.Workers {
		m.Workers = append(m.Workers, &parleyv1.WorkerTiming{Worker: uint32(w.Worker), Node: string(w.Node), Spent: rpc.Spent(w.Spent)})
	}
	return m
}

func encodeSharedScan(s *coordinator.SharedScan) *parleyv1.SharedScan {
	if s == nil {
		return nil
	}
	return &parleyv1.SharedScan{Listing: rpc.Pack(s.Listing), Results: s.Results}
}
