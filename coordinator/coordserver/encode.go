package coordserver

// This file converts the orders of a coordinator.Machine to protocol buffers, and adds what the machine leaves out: the
// job file, the job's secret and the manifests. jobDriver.releaseOrdersLocked calls jobRecord.encode under the lock.
// Whatever may take long is left to a function fill, which outbox.go calls without the lock, and which therefore must
// not read the record or the machine.
//
// coordinator/order.go says what each order means. These terms recur here:
//
//   - The spec is the job as canonical JSON. The machine's job has the automatic settings filled in, whereas
//     jobRecord.job is as it was submitted. The pass is the job's secret, which its nodes show to each other.
//   - A manifest of data (plan.Manifest) describes the training or the test data, with the fitted transform and its
//     dictionaries. It is packed as compressed JSON, once for all nodes (packedManifests). A checkpoint's manifest is
//     another thing: it lists that checkpoint's files.
//   - A unit is a piece of work for a trainer, usually a fixed group of shards. A key is the index of a parameter.
//   - A seed (plan.Seed) says from which weights new ranges start. It has nothing to do with random numbers.
//   - With data.refit a job has two fits: it trains with a holdout, and then again on all rows.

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
	// The report counts the nodes that have had work, so an order to drop the job does not count.
	if o.End == nil {
		r.orderedNodes[o.To] = true
	}
	m = &parleyv1.CoordinatorMessage{}
	id := string(r.id)
	switch {
	case o.Scan != nil, o.Fit != nil, o.Prepare != nil:
		fill = r.encodeDataOrder(m, o)
	case o.Create != nil:
		c := r.encodeCreate(o.Create)
		if seed := r.machine.Seed(); seed != nil && c.From == nil {
			c.Seed = rpc.Pack(seed)
		}
		m.Body = &parleyv1.CoordinatorMessage_Create{Create: c}
		fill = r.fillCreate(c)
	case o.Probe != nil, o.Recall != nil, o.Snapshot != nil, o.Commit != nil:
		fill = r.encodeCheckpointOrder(m, o)
	case o.Evaluate != nil:
		m.Body = &parleyv1.CoordinatorMessage_Evaluate{Evaluate: &parleyv1.Evaluate{
			Job:   id,
			Units: buffer.Map(o.Evaluate, rpc.Unit),
		}}
	// Poll asks a node for its progress now, instead of with its next heartbeat.
	case o.Poll:
		m.Body = &parleyv1.CoordinatorMessage_Poll{Poll: &parleyv1.Poll{}}
	case o.Save != nil:
		s := new(parleyv1.Save)
		m.Body = &parleyv1.CoordinatorMessage_Save{Save: s}
		fill = r.encodeSave(s, o.Save)
	case o.Stream != nil:
		s := &parleyv1.StreamOrder{Job: id}
		m.Body = &parleyv1.CoordinatorMessage_Stream{Stream: s}
		fill = r.encodeStreamOrder(s, o.Stream)
	// End has a node drop the job. With Again the job starts over, and with Disowned it goes on without this node. The
	// server that gets DonePlan, the hash of the plan, marks the checkpoints as those of a finished job.
	case o.End != nil:
		m.Body = &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{
			Job:      id,
			Reason:   o.End.Reason,
			Again:    o.End.Again,
			Disowned: o.End.Disowned,
			DonePlan: o.End.DonePlan,

			ReleaseStaged: r.leavesStagedRows(),
		}}
	default:
		r.encodePlacement(m, o)
	}
	return m, fill
}

// encodeDataOrder is encode for the orders by which trainers read the data before training.
func (r *jobRecord) encodeDataOrder(m *parleyv1.CoordinatorMessage, o coordinator.Order) (fill func()) {
	id := string(r.id)
	spec := r.machine.Job().Canonical
	switch {
	case o.Scan != nil:
		s := &parleyv1.Scan{Job: id, Spec: spec(), Pass: r.pass}
		m.Body = &parleyv1.CoordinatorMessage_Scan{Scan: s}
		fill = func() {
			s.Train = encodeSharedScan(o.Scan.Train)
			s.Test = encodeSharedScan(o.Scan.Test)
		}
	case o.Fit != nil:
		f := &parleyv1.Fit{
			Job:      id,
			Spec:     spec(),
			Units:    buffer.Map(o.Fit, rpc.Unit),
			Pass:     r.pass,
			Trainers: r.machine.Placement().TrainerAddresses(),
		}
		// The trainer may merge the results of several units into one response. Results has the input of each unit, if
		// these take one. A scoring job has a Task instead, whose Results are set only for planning its next pass.
		f.Merge = true
		f.Results = o.Inputs
		if o.Task != nil {
			f.State = o.Task.State
			f.Results = o.Task.Results
		}
		// Scans returns the manifests by which the units are read. Those for training exist only after the fit.
		packed := r.packedOf(r.machine.Scans())
		m.Body = &parleyv1.CoordinatorMessage_Fit{Fit: f}
		fill = func() { f.Train, f.Test = packed.manifests() }
	case o.Prepare != nil:
		p := &parleyv1.Prepare{
			Job:      id,
			Spec:     spec(),
			Ranges:   o.Prepare.Servers,
			Pass:     r.pass,
			Trainers: r.machine.Placement().TrainerAddresses(),
		}
		packed := r.packedForTraining()
		m.Body = &parleyv1.CoordinatorMessage_Prepare{Prepare: p}
		fill = func() {
			p.Train, p.Test = packed.manifests()
			packed.stored() // cache it now, since it will be needed under the lock
		}
	}
	return fill
}

// encodeCheckpointOrder is encode for the orders that find and write checkpoints.
func (r *jobRecord) encodeCheckpointOrder(m *parleyv1.CoordinatorMessage, o coordinator.Order) (fill func()) {
	id := string(r.id)
	switch {
	// A probe tests a server's access to the checkpoint location. With Write the server writes a probe file there, and
	// otherwise it looks for that file. Restart has a stream job ignore the checkpoints of earlier jobs.
	case o.Probe != nil:
		m.Body = &parleyv1.CoordinatorMessage_Probe{Probe: &parleyv1.Probe{
			Job:     id,
			Spec:    r.machine.Job().Canonical(),
			Write:   o.Probe.Write,
			Find:    o.Probe.Find,
			Restart: o.Probe.Restart,
		}}
		// Find asks for the existing checkpoints, each of which names the hash of the plan that it was written under.
		if p := r.machine.Plan(); o.Probe.Find && p != nil {
			fill = func() { p.Hash() } // cache the hash now, since the machine will need it under the lock
		}
	case o.Recall != nil:
		recall := &parleyv1.Recall{Job: id, Spec: r.machine.Job().Canonical(), File: uint32(o.Recall.File)}
		if o.Recall.From != nil {
			recall.From = encodeCheckpointName(*o.Recall.From)
		}
		m.Body = &parleyv1.CoordinatorMessage_Recall{Recall: recall}
	// Snapshot has a server write its ranges for a checkpoint, possibly only their changes since the checkpoint in the
	// directory Last. Commit then completes the checkpoint by writing its manifest.
	case o.Snapshot != nil:
		m.Body = &parleyv1.CoordinatorMessage_Snapshot{Snapshot: &parleyv1.Snapshot{
			Job:    id,
			Name:   encodeCheckpointName(o.Snapshot.Checkpoint),
			Ranges: rpc.Numbers[uint32](o.Ranges),
			Last:   o.Snapshot.Last,
		}}
	case o.Commit != nil:
		c := &parleyv1.Commit{
			Job:  id,
			Name: encodeCheckpointName(o.Commit.Checkpoint),
			Keep: uint32(r.job.Run.Checkpoint.Keep),
			Pass: r.pass,
		}
		manifest := r.packCheckpoint(o.Commit)
		packed := r.packedForTraining()
		m.Body = &parleyv1.CoordinatorMessage_Commit{Commit: c}
		fill = func() {
			c.Manifest = manifest()
			if o.Commit.Stream == nil { // a stream's manifest has all that it has fitted
				c.Fitted = buffer.Map(packed.fitted(), encodeFittedFile)
			}
		}
	}
	return fill
}

// encodePlacement is encode for the orders that move ranges and workers. They leave nothing to fill. Route tells a
// trainer where the ranges are, and Yield has a server hand one over. Copy starts or stops replication, and Promote
// puts replicas in the place of lost ranges.
func (r *jobRecord) encodePlacement(m *parleyv1.CoordinatorMessage, o coordinator.Order) {
	id := string(r.id)
	spec := r.machine.Job().Canonical
	switch {
	// Floor is the lowest valid term since the last rollback. The trainer ends its workers that have lower ones.
	case o.Route != nil:
		m.Body = &parleyv1.CoordinatorMessage_Route{Route: &parleyv1.Route{
			Job:    id,
			Ranges: o.Route.Servers,
			Floor:  uint64(o.Route.Floor),
		}}
	case o.Yield != nil:
		m.Body = &parleyv1.CoordinatorMessage_Yield{Yield: &parleyv1.Yield{
			Job:   id,
			Spec:  spec(),
			Range: uint32(o.Yield.Range),
			To:    o.Yield.To,
		}}
	// View tells a replica from earlier ones of its range. Whole says that the range has just moved to this server, and
	// has served no worker there yet. Forget has the server that holds the replica delete it.
	case o.Copy != nil:
		m.Body = &parleyv1.CoordinatorMessage_Copy{Copy: &parleyv1.CopyOrder{
			Job:    id,
			Spec:   spec(),
			Range:  uint32(o.Copy.Range),
			Ranges: uint32(len(r.machine.Plan().Ranges)),
			To:     o.Copy.To,
			View:   uint32(o.Copy.View),
			Whole:  o.Copy.Whole,
			Forget: o.Copy.Forget,
		}}
	case o.Promote != nil:
		p := &parleyv1.Promote{
			Job:    id,
			Copies: rpc.Numbers[uint32](o.Promote.Copies),
			Terms:  rpc.Numbers[uint64](o.Promote.Terms),
		}
		m.Body = &parleyv1.CoordinatorMessage_Promote{Promote: p}
	case o.Fence != nil:
		f := &parleyv1.FenceOrder{Job: id, Ranges: rpc.Numbers[uint32](o.Ranges)}
		for _, x := range o.Fence {
			f.Fences = append(f.Fences, &parleyv1.Fence{Worker: uint32(x.Worker), Term: uint64(x.Term)})
		}
		m.Body = &parleyv1.CoordinatorMessage_Fence{Fence: f}
	case o.Assign != nil:
		m.Body = &parleyv1.CoordinatorMessage_Assign{Assign: &parleyv1.Assign{
			Job:     id,
			Workers: buffer.Map(o.Assign, encodeAssignment),
		}}
	// Release has running workers end before the round Until.
	case o.Release != nil:
		m.Body = &parleyv1.CoordinatorMessage_Release{Release: &parleyv1.Release{
			Job:     id,
			Workers: buffer.Map(o.Release, encodeAssignment),
		}}
	}
}

// encodeSave sets the fields of an order to write the model. fill is as for encode. Ahead lets the node begin while the
// evaluation still runs. With Compare or MeasureOnly the model is only measured, and not kept.
func (r *jobRecord) encodeSave(s *parleyv1.Save, o *coordinator.SaveModelOrder) (fill func()) {
	s.Job = string(r.id)
	s.Ranges = o.Servers
	s.Trainers = o.Trainers
	s.Pass = r.pass
	s.Ahead = o.Ahead
	s.Era = uint64(o.Era)
	if o.Compare {
		s.Compare = r.machine.Job().Canonical()
	}
	model := r.packModel(o.Metrics, o.MeasureOnly)
	packed := r.packedForTraining()
	if o.Home { // the coordinator's own node gets the other files from ModelFiles
		return func() { s.Model = model() }
	}
	return func() {
		s.Model = model()
		s.Files = packed.packedFiles()
	}
}

// encodeStreamOrder sets the fields of a stream job's order. fill is as for encode. An order to install a published
// model also carries the report that goes with it.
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

// encodeAssignment converts the assignment of a worker to a trainer.
func encodeAssignment(a coordinator.Assignment) *parleyv1.Assignment {
	return &parleyv1.Assignment{
		Worker: uint32(a.Worker),
		Term:   uint64(a.Term),
		Round:  uint64(a.Round),
		Until:  uint64(a.Until),
	}
}

// encodeCreate describes ranges to a server, which knows nothing of data or plans. fillCreate adds the large fields.
// Terms below Floor are rejected, PerTally is the number of rounds in an epoch, and the keys below Penalized are
// regularized. Wide says that the model is too large for dense storage.
func (r *jobRecord) encodeCreate(o *coordinator.CreateRangesOrder) *parleyv1.Create {
	p := r.machine.Plan()
	c := &parleyv1.Create{
		Job:       string(r.id),
		Spec:      r.machine.Job().Canonical(),
		Era:       uint64(o.Era),
		Floor:     uint64(o.Floor),
		PerTally:  uint64(p.PerEpoch),
		Penalized: uint64(p.Penalized()),
		Pass:      r.pass,
		Wide:      p.Wide(),
		Keys:      uint64(p.Keys),
	}
	used, _ := p.UsedKeys()
	// used estimates how many parameters of the whole model belong to columns that occur in the data. A server can
	// derive its share of them only if they are evenly spread, as with hashed columns or a table, or if it has all
	// ranges.
	if p.Hashed() || !p.Train.Sparse || len(o.Ranges) == len(p.Ranges) {
		c.Used = uint64(used)
	}
	// Layers has the sizes of a network's layers, and is empty for other models.
	c.Layers = rpc.Numbers[uint64](p.Layers)
	if o.From != nil {
		c.From = encodeCheckpointName(*o.From)
	}
	// A range has the keys [Lo, Hi), in groups of Width that travel together. If it is Dense, each round updates all.
	for _, id := range o.Ranges {
		r := p.Ranges[id]
		c.Ranges = append(c.Ranges, &parleyv1.Range{
			Range: uint32(id),
			Lo:    uint64(r.Lo),
			Hi:    uint64(r.Hi),
			Dense: r.Dense,
			Width: uint32(r.Width),
		})
	}
	return c
}

// fillCreate returns the fill function of an order to create ranges, or nil if it needs none. The function adds either
// the initial weights of an additive model or a user's model, or the factors of the penalty, and then whatever
// fillColumns adds. The factors express a penalty that was given for raw columns in the standardized units that
// training uses.
func (r *jobRecord) fillCreate(c *parleyv1.Create) func() {
	p := r.machine.Plan()
	addColumns := r.fillColumns(c)
	var packed *packedManifests
	continuesUserModel := addColumns != nil && p.Train.Probe != nil
	if continuesUserModel { // it has no columns, and the manifest has the ids of its tables
		addColumns = nil
		packed = r.packedForTraining()
	}
	// Ranges that start from a checkpoint, or from the machine's seed, need no initial weights. HasTerms marks an
	// additive model, and only a user's model has a Probe.
	hasInitialWeights := (p.Job.Method().HasTerms || p.Train.Probe != nil) &&
		c.GetFrom() == nil && r.machine.Seed() == nil
	if !p.Job.HasPenaltyFactors() && !hasInitialWeights {
		return addColumns
	}
	return func() {
		if hasInitialWeights {
			spans := buffer.Map(c.GetRanges(), func(r *parleyv1.Range) param.Span {
				return p.Ranges[r.GetRange()].Span
			})
			seed := plan.Seed{Weights: p.Train.Start().Within(spans)}
			if continuesUserModel {
				manifest, _ := packed.manifests()
				seed.Earlier = &plan.EarlierSeed{Manifest: manifest}
			}
			c.Seed = rpc.Pack(seed)
		} else if penalty := p.Scaling.Penalty(p.Keys); penalty != nil {
			c.Penalty = rpc.Pack(penalty)
		}
		if addColumns != nil {
			addColumns()
		}
	}
}

// fillColumns returns a function that describes the model's columns to the servers, so that they can match them with
// those of an earlier model: model.init or model.start_from. It returns nil if they read neither, or start from a
// checkpoint.
func (r *jobRecord) fillColumns(c *parleyv1.Create) (fill func()) {
	p := r.machine.Plan()
	startsFrom := p.Reuse().ServersReadEarlier()
	if c.GetFrom() != nil || r.machine.Job().Model.Init == "" && !startsFrom {
		return nil
	}
	model := r.packModel(nil, false)
	packed := r.packedForTraining()
	// For model.init the servers get this job's model.json and the names of its columns. For model.start_from they get
	// the manifest in place of the names, since its transform has them.
	if !startsFrom {
		return func() {
			c.Columns = model()
			c.Vocabulary = packed.vocabulary()
		}
	}
	return func() {
		manifest, _ := packed.manifests()
		c.Columns = model()
		// If the job may not start at the earlier parameters, als still uses the earlier vectors to align its final
		// basis.
		earlier := &plan.EarlierSeed{Manifest: manifest, AlignOnly: p.Reuse().WhyNotParameters() != ""}
		c.Seed = rpc.Pack(plan.Seed{Earlier: earlier})
	}
}

// packModel returns a function that packs model.json without the lock.
func (r *jobRecord) packModel(metrics map[plan.Set]map[string]float64, measureOnly bool) func() []byte {
	model := report.Model(r.job, r.hooks, r.machine, r.version, metrics)
	p := r.machine.Plan()
	return func() []byte {
		model.PlanSHA256 = p.Hash()
		model.MeasureOnly = measureOnly
		return rpc.Pack(model)
	}
}

// packCheckpoint returns a function that encodes a checkpoint's manifest without the lock. The manifest lists the parts
// that the servers have written, and has what parley resume needs to continue the job.
func (r *jobRecord) packCheckpoint(o *coordinator.CommitCheckpointOrder) func() []byte {
	p := r.machine.Plan()
	epoch, _ := p.Position(param.Round(o.Version))
	m := checkpoint.Manifest{
		Job:      r.id,
		Name:     r.job.Name,
		Spec:     r.machine.Job().Public().Canonical(),
		DataHash: p.Train.SHA256,
		Version:  o.Version,
		Epoch:    epoch,
		Rounds:   p.Rounds,
		Keys:     p.Keys,
		Created:  time.Now().UTC(),
		Run:      string(r.id),
	}
	submitted := r.job.Public().Canonical()
	extra := checkpointExtra{Scores: o.Scores, FirstFit: o.FirstFit, FittedFor: submitted}
	if r.job.Data.Refits() {
		extra.Submitted = submitted
	}
	m.Extra = mustMarshal(extra)
	if o.Stream != nil { // parley resume needs the job as it was submitted
		m.Spec = submitted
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

// checkpointExtra is the coordinator's part of a checkpoint manifest. decodeProbed reads it back.
type checkpointExtra struct {
	// Scores are those of the epochs of run.stop, or of the trials of a search.
	Scores []coordinator.Score `json:"scores,omitempty"`
	// Submitted is the job as it was submitted, if it has two fits. The manifest's own job describes only one of them.
	Submitted json.RawMessage `json:"submitted,omitempty"`
	// FittedFor is the job as it was submitted, by which a resumed job recognizes its fitted data.
	FittedFor json.RawMessage `json:"fitted_for,omitempty"`
	// FirstFit is the result of the first fit of data.refit. It is nil except in the second one.
	FirstFit *coordinator.FirstFit `json:"first_fit,omitempty"`
	// CheckpointExtra is set only for a stream job.
	streamjob.CheckpointExtra
}

// mustMarshal is for values that always have a JSON encoding. Metrics encode NaN as null.
func mustMarshal(x any) []byte { return panics.Must(json.Marshal(x)) }

// encodeCheckpointName converts the name of a checkpoint.
func encodeCheckpointName(c coordinator.Checkpoint) *parleyv1.CheckpointName {
	return &parleyv1.CheckpointName{Dir: c.Dir, Version: uint64(c.Version)}
}

// encodeTiming converts a job's timing for its status.
func encodeTiming(t coordinator.Timing) *parleyv1.Timing {
	m := &parleyv1.Timing{PerEpoch: uint64(t.PerEpoch)}
	if t.Utilization != nil {
		m.Utilization = mustMarshal(t.Utilization)
	}
	for _, w := range t.Workers {
		m.Workers = append(m.Workers, &parleyv1.WorkerTiming{
			Worker: uint32(w.Worker),
			Node:   string(w.Node),
			Spent:  rpc.Spent(w.Spent),
		})
	}
	return m
}

// encodeSharedScan converts a data set's listing and the results of its scan. It returns nil for nil.
func encodeSharedScan(s *coordinator.SharedScan) *parleyv1.SharedScan {
	if s == nil {
		return nil
	}
	return &parleyv1.SharedScan{Listing: rpc.Pack(s.Listing), Results: s.Results}
}
