package agent

import (
	"encoding/json"

	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/process/memory"
	"parley/internal/storage/diskspace"
	"parley/internal/storage/scratch"
)

// A job keeps its scratch files, such as mapped dictionaries, until it has saved its model, and both are on the disk of
// the data directory. It must never wait for the space that they take. So a job whose scratch files are already in the
// way is refused before it trains, and later ones leave room for the model. A node with spare directories needs neither.

// leastModelBytes estimates the size of the saved model of a plan. Parts of unknown size count as empty, so that no job
// is refused for a guess.
func leastModelBytes(p *plan.Plan) int64 {
	about := p.Job.Model.About()
	bytes := int64(len(p.Train.Transform) + p.Train.Lists.JSONBytes())
	if !about.VariableSize && (!p.MaySaveSparse() || p.Job.Model.L1 == 0) { // otherwise most parameters may end at 0
		bytes += p.SavedBytes()
	}
	if p.Train.Lists != nil && about.HasFeatures() {
		perName := meanColumnNameBytes(p) + len("=\n")
		for _, l := range p.Train.Lists.Lists { // the vocabulary has a line for each category
			bytes += int64(l.Bytes + l.Names*perName)
		}
	}
	return bytes
}

// meanColumnNameBytes returns the mean length of the names of the data's columns, as far as the plan has them.
func meanColumnNameBytes(p *plan.Plan) int {
	bytes, names := 0, 0
	for _, f := range p.Job.Data.Features {
		for _, name := range f.Columns() {
			bytes += len(name)
			names++
		}
	}
	for _, text := range p.Train.Decisions {
		var d coltype.Decision
		if json.Unmarshal(text, &d) == nil {
			bytes += len(d.Column)
			names++
		}
	}
	return bytes / max(1, names)
}

// storedDictionaryBytes returns the size of the copy of a plan's dictionaries that a standing coordinator keeps with the
// job's state, from shortly after the planning until the job ends.
func (a *Agent) storedDictionaryBytes(p *plan.Plan) (bytes int64) {
	if a.config.Embedded {
		return 0
	}
	for _, part := range p.Train.Parts() {
		bytes += int64(part.Size)
	}
	return bytes
}

// ExpectModels has scratch files leave room for the models of these plans, and no longer for any others.
func (a *Agent) ExpectModels(plans []*plan.Plan) {
	a.models.expected.Store(int64(len(plans)))
	var bytes, stored int64
	for _, p := range plans {
		bytes += leastModelBytes(p)
		stored += a.storedDictionaryBytes(p)
	}
	a.models.dictionaryBytes.Store(stored)
	if len(a.models.Spares) > 0 || bytes <= memory.Negligible {
		bytes = 0
	}
	diskspace.Expect(a.config.DataDir, bytes)
}

// reserveRoom has scratch files leave room for the model of a new plan. It returns an error if the disk is too small for
// the model, or if only the job's scratch files keep it from fitting.
func (a *Agent) reserveRoom(p *plan.Plan) error {
	bytes, known := leastModelBytes(p), a.config.Resources()
	if bytes <= memory.Negligible || len(a.models.Spares) > 0 || known.GetDisk() == 0 {
		return nil
	}
	if known.GetDisk() < bytes {
		return param.Errorf(param.Full, "the model takes %d MB, but is saved in %s, on a disk of %d MB: "+
			"%s on a larger disk", bytes/1e6, a.config.DataDir, known.GetDisk()/1e6, a.diskRemedy())
	}
	// The measurement may be older than the scratch files. A new one could block the coordinator, so it is the exception.
	stored := a.storedDictionaryBytes(p)
	if held := scratch.HeldBytes() + stored; held > 0 && known.GetDiskFree()-held < bytes && a.hasOneJob(0) {
		disk, err := diskspace.Of(a.config.DataDir)
		disk.Free = max(0, disk.Free-stored)
		if err == nil && disk.Free < bytes && isInTheWay(held, bytes, disk.Free+disk.Evictable(), disk.Size) {
			return a.scratchError(held, bytes, disk)
		}
	}
	diskspace.ExpectAtLeast(a.config.DataDir, bytes+stored)
	return nil
}

// isInTheWay reports whether scratch files are why a model does not fit on a disk: it would fit without them, or it
// could not fit beside them whatever else were deleted.
func isInTheWay(scratchBytes, modelBytes, free, size int64) bool {
	return free < modelBytes && (modelBytes <= free+scratchBytes || size-scratchBytes < modelBytes)
}

// checkWaitCanEnd returns an error if a model cannot be saved beside its job's scratch files even on an otherwise empty
// disk. That happens only if it is larger than leastModelBytes.
func (a *Agent) checkWaitCanEnd(modelBytes int64) error {
	held := scratch.HeldBytes() + a.models.dictionaryBytes.Load()
	disk, err := diskspace.Of(a.config.DataDir)
	if err != nil || modelBytes <= disk.Size-held || !a.hasOneJob(1) {
		return nil
	}
	return a.scratchError(held, modelBytes, disk)
}

// hasOneJob reports whether all scratch files of the node are one job's. They are not attributed to jobs, and other jobs
// free theirs when they end. ownPlans is 1 if ExpectModels has had that job's plan, and otherwise 0.
func (a *Agent) hasOneJob(ownPlans int64) bool {
	return len(a.runners()) <= 1 && a.models.expected.Load() <= ownPlans
}

func (a *Agent) scratchError(held, modelBytes int64, disk diskspace.Usage) error {
	return param.Errorf(param.Full, "the model takes %v, but is saved in %s, where the job's own scratch files take %v "+
		"and leave %v of %v free: %s on a disk with room for both, or add memory", diskspace.Size(modelBytes),
		a.config.DataDir, diskspace.Size(held), diskspace.Size(disk.Free), diskspace.Size(disk.Size), a.diskRemedy())
}

// diskRemedy begins the advice to move the data directory.
func (a *Agent) diskRemedy() string {
	if a.config.Embedded {
		return "set TMPDIR to a directory"
	}
	return "give the coordinator a --data-dir"
}
