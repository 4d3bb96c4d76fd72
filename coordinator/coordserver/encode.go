package coordserver

// This file completes the orders of a coordinator.Machine, by adding what the machine leaves out: the job file, the
// job's secret, the manifests and what follows from the plan. jobDriver.releaseOrdersLocked calls jobRecord.complete
// under the lock. Whatever may take long is left to a function fill, which outbox.go calls without the lock, and which
// therefore must not read the record or the machine.
//
// proto/parley/v1/control.proto says what each order means, and explains the terms. These recur here too:
//
//   - The machine's job has the automatic settings filled in, whereas jobRecord.job is as it was submitted.
//   - The manifests of the training and the test data have the fitted transform and its dictionaries. They are packed
//     once for all nodes (packedManifests).
//   - A seed (plan.Seed) says from which weights new ranges start. It has nothing to do with random numbers.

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

// complete adds the small fields to the message of an order. fill, unless nil, must be called before the message is
// sent. It adds the large fields, such as manifests, and runs without the server's lock.
func (r *jobRecord) complete(o coordinator.Order) (fill func()) {
	// The report counts the nodes that have had work, so an order to drop the job does not count.
	if o.Message.GetEnd() == nil {
		r.orderedNodes[o.To] = true
	}
	body := o.Message.Content()
	parleyv1.SetJob(body, r.id)
	switch m := body.(type) {
	case *parleyv1.Scan:
		return r.completeScan(m, o.Listings)
	case *parleyv1.Fit:
		return r.completeFit(m)
	case *parleyv1.Prepare:
		return r.completePrepare(m)
	case *parleyv1.Create:
		return r.completeCreate(m)
	case *parleyv1.Commit:
		return r.completeCommit(m, o.Checkpoint)
	case *parleyv1.Save:
		return r.completeSave(m, o.Model)
	case *parleyv1.StreamOrder:
		return r.completeStreamOrder(m, o)
	case *parleyv1.Probe:
		m.Spec = r.machine.Job().Canonical()
		// Find asks for the existing checkpoints, each of which names the hash of the plan that it was written under.
		if p := r.machine.Plan(); m.Find && p != nil {
			return func() { p.Hash() } // cache the hash now, since the machine will need it under the lock
		}
	case *parleyv1.Recall:
		m.Spec = r.machine.Job().Canonical()
	case *parleyv1.Yield:
		m.Spec = r.machine.Job().Canonical()
	case *parleyv1.CopyOrder:
		m.Spec = r.machine.Job().Canonical()
		m.Ranges = uint32(len(r.machine.Plan().Ranges))
	case *parleyv1.End:
		m.ReleaseStaged = r.leavesStagedRows()
	}
	return nil
}

func (r *jobRecord) completeScan(m *parleyv1.Scan, listings coordinator.Listings) (fill func()) {
	m.Spec = r.machine.Job().Canonical()
	m.Pass = r.pass
	return func() {
		m.Train = encodeSharedScan(listings.Train)
		m.Test = encodeSharedScan(listings.Test)
	}
}

func (r *jobRecord) completeFit(m *parleyv1.Fit) (fill func()) {
	m.Spec = r.machine.Job().Canonical()
	m.Pass = r.pass
	m.Trainers = r.machine.Placement().TrainerAddresses()
	m.Merge = true
	// Scans returns the manifests by which the units are read. Those for training exist only after the fit.
	packed := r.packedOf(r.machine.Scans())
	return func() { m.Train, m.Test = packed.manifests() }
}

func (r *jobRecord) completePrepare(m *parleyv1.Prepare) (fill func()) {
	m.Spec = r.machine.Job().Canonical()
	m.Pass = r.pass
	m.Trainers = r.machine.Placement().TrainerAddresses()
	packed := r.packedForTraining()
	return func() {
		m.Train, m.Test = packed.manifests()
		packed.stored() // cache it now, since it will be needed under the lock
	}
}

func (r *jobRecord) completeCommit(m *parleyv1.Commit, contents *coordinator.CheckpointContents) (fill func()) {
	m.Keep = uint32(r.job.Run.Checkpoint.Keep)
	m.Pass = r.pass
	manifest := r.packCheckpoint(m.GetName().GetVersion(), contents)
	packed := r.packedForTraining()
	return func() {
		m.Manifest = manifest()
		if contents.Stream == nil { // a stream's manifest has all that it has fitted
			m.Fitted = buffer.Map(packed.fitted(), encodeFittedFile)
		}
	}
}

func (r *jobRecord) completeSave(m *parleyv1.Save, request coordinator.ModelRequest) (fill func()) {
	m.Pass = r.pass
	if m.Compare {
		m.Spec = r.machine.Job().Canonical()
	}
	model := r.packModel(request.Metrics, request.MeasureOnly)
	packed := r.packedForTraining()
	if request.Home { // the coordinator's own node gets the other files from ModelFiles
		return func() { m.Model = model() }
	}
	return func() {
		m.Model = model()
		m.Files = packed.packedFiles()
	}
}

// completeStreamOrder also gives an order to install a published model the report that goes with it.
func (r *jobRecord) completeStreamOrder(m *parleyv1.StreamOrder, o coordinator.Order) (fill func()) {
	if o.Stream.Fit != nil || o.Stream.Install != nil {
		m.Spec = r.spec
	}
	if o.Stream.Install != nil {
		o.Stream.Install.Report = mustMarshal(report.New(r.job, r.hooks, *o.Result, r.version, len(r.orderedNodes)))
	}
	m.Order = mustMarshal(o.Stream)
	if m.Save == nil {
		return nil
	}
	m.Save.Job = m.Job
	return r.completeSave(m.Save, o.Model)
}

// completeCreate describes the ranges, of which the machine has given only the IDs.
func (r *jobRecord) completeCreate(m *parleyv1.Create) (fill func()) {
	p := r.machine.Plan()
	m.Spec = r.machine.Job().Canonical()
	m.Pass = r.pass
	m.PerTally = p.PerEpoch
	m.Penalized = p.Penalized()
	m.Wide = p.Wide()
	m.Keys = p.Keys
	m.Layers = rpc.Numbers[uint64](p.Layers)
	used, _ := p.UsedKeys()
	// used estimates how many parameters of the whole model belong to columns that occur in the data. A server can
	// derive its share of them only if they are evenly spread, as with hashed columns or a table, or if it has all
	// ranges.
	if p.Hashed() || !p.Train.Sparse || len(m.Ranges) == len(p.Ranges) {
		m.Used = uint64(used)
	}
	for _, x := range m.Ranges {
		planned := p.Ranges[x.Range]
		x.Lo, x.Hi = planned.Lo, planned.Hi
		x.Dense = planned.Dense
		x.Width = uint32(planned.Width)
	}
	if seed := r.machine.Seed(); seed != nil && m.From == nil {
		m.Seed = rpc.Pack(seed)
	}
	return r.fillCreate(m)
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
func (r *jobRecord) packCheckpoint(version param.Version, o *coordinator.CheckpointContents) func() []byte {
	p := r.machine.Plan()
	epoch, _ := p.Position(param.Round(version))
	m := checkpoint.Manifest{
		Job:      r.id,
		Name:     r.job.Name,
		Spec:     r.machine.Job().Public().Canonical(),
		DataHash: p.Train.SHA256,
		Version:  version,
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

// encodeSharedScan converts a data set's listing and the results of its scan. It returns nil for nil.
func encodeSharedScan(s *coordinator.SharedScan) *parleyv1.SharedScan {
	if s == nil {
		return nil
	}
	return &parleyv1.SharedScan{Listing: rpc.Pack(s.Listing), Results: s.Results}
}
