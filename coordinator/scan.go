package coordinator

// This file runs the phase Scanning, which users see as profiling, for training and scoring jobs
// (docs/adr/0010-scan-and-fit.md). Their workflows call advance. One trainer, the scanner, lists the files. Unless it
// returns the manifests at once, all trainers then scan the listing's splits as work units, and a scanner assembles the
// manifests from their results.
//
// A manifest describes a dataset: its files, splits, rows and columns. A listing is a manifest that has little more
// than the files and their splits. A work unit is here a run of splits that one trainer scans, and the readers are the
// trainers that the job's limits allow for that. Units of scanning, fitting and scoring all travel in an order Fit
// (fitOrder) and come back as a FitResponse, whose field Fit has the encoded result. So this file also has the function
// that applies a FitResponse in all three phases.

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// dataScan has the trainers find the rows of a dataset.
type dataScan struct {
	*jobContext
	// units has the splits while all trainers scan them.
	units *workUnitSet
	// scanner is the trainer that lists the data or assembles its manifests, or "" if none does. The Machine clears it
	// when that node is lost.
	scanner param.NodeID
	// shared has the listings that all trainers scan, with their results so far. It is nil before and after that.
	shared *Listings
}

// active returns the scanner if it is at work, or "".
func (c *dataScan) active() param.NodeID {
	if c.phase != Scanning {
		return ""
	}
	return c.scanner
}

// await reports whether there is a member for each role. If not, the job goes back to Waiting.
func (c *dataScan) await(roles ...func(*member) bool) bool {
	missing := slices.ContainsFunc(roles, func(role func(*member) bool) bool { return !c.members.any(role) })
	if missing && c.phase == Scanning {
		c.scanner = ""
		c.enter(Waiting)
	}
	return !missing
}

// advance asks a trainer for the manifests, and again if it is lost. If it responds with listings, all trainers scan
// their units, and then one assembles the results.
func (c *dataScan) advance(p *Placement) {
	if c.scanner != "" {
		return
	}
	// The phase begins, or begins anew if the scanner was lost before it had returned a listing.
	if c.phase != Scanning || c.shared == nil {
		c.enter(Scanning)
	}
	// The scanner is one of the trainers that the job prefers, within its limit on their number.
	trainers := limitNodes(p.bounds.Trainers, c.members.filter(couldTrain), nil, p.trainerRank)
	if c.shared != nil {
		trainers = p.readers()
		// distribute sends the units that have no trainer, and returns true only once all units are done.
		if !c.units.distribute(trainers, fitOrder) {
			return
		}
	}
	c.scanner = p.pick(trainers)
	// An empty order has the scanner list the files. One with the results of the units has it assemble the manifests.
	o := NewOrder(new(parleyv1.Scan))
	if c.shared != nil {
		o.Listings = *c.shared
	}
	c.sendOrder(c.scanner, o)
}

// share has all trainers scan the units of listings. A node's capacity is the number and the speed of its cores.
func (c *dataScan) share(train, test *plan.Manifest, readers []param.NodeID) {
	capacities := buffer.Map(readers, c.members.capacityOf)
	if len(readers) > 1 && areEqual(capacities) {
		train.Splits = joinParts(train, len(readers)*int(math.Ceil(capacities[0].cores)))
	}
	share := func(set plan.Set, listing *plan.Manifest) *SharedScan {
		if listing == nil {
			return nil
		}
		// push queues a unit. Its weight estimates its work, by which the units are divided among the trainers.
		for i := range listing.ScanUnits() {
			c.units.push(set, i, listing.ScanWeight(i))
		}
		return &SharedScan{Listing: listing, Results: make([][]byte, listing.ScanUnits())}
	}
	c.scanner = ""
	c.shared = &Listings{Train: share(plan.SetScanTrain, train), Test: share(plan.SetScanTest, test)}
}

// joinParts returns the splits of a listing, with fewer parts of the files that are divided by rows if so many equal
// cores would finish those sooner. The trainer that has listed the files knows no others, and has chosen parts of a
// fixed size. If the cores cannot share these evenly, some wait, and later have to fetch rows for their workers. A
// split is part number Part of the Parts of its file, and ByRows says that these are equal ranges of a Parquet file's
// rows. The splits change only if all are of that kind.
func joinParts(listing *plan.Manifest, cores int) []plan.Split {
	// partCost is the extra time of a part, as a share of the time of its whole file, since each part decodes the
	// dictionaries of its row group again.
	const partCost = 0.04
	most := 1
	for _, s := range listing.Splits {
		most = max(most, s.Parts)
		if !s.ByRows {
			return listing.Splits
		}
	}
	best, least := listing.Splits, math.Inf(1)
	// Each candidate divides the largest file into so many parts, and the others in proportion, rounded up.
	for parts := 1; parts <= most; parts++ {
		var splits []plan.Split
		for _, s := range listing.Splits {
			s.Parts = (s.Parts*parts + most - 1) / most
			if s.Part < s.Parts {
				splits = append(splits, s)
			}
		}
		// Each core reads one split in each turn, which takes 1/parts of the time of the largest file, plus partCost.
		turns := (len(splits) + cores - 1) / cores
		if took := float64(turns) * (1/float64(parts) + partCost); took < least {
			best, least = splits, took
		}
	}
	return best
}

// SharesScan reports whether the data has been listed, and its manifests are not yet assembled.
func (m *Machine) SharesScan() bool { return m.scan.shared != nil }

// keep stores the result of a unit of the scan, for the trainer that assembles the manifests.
func (c *dataScan) keep(u plan.Unit, result []byte) {
	if u.Set == plan.SetScanTest {
		c.shared.Test.Results[u.Number] = result
	} else {
		c.shared.Train.Results[u.Number] = result
	}
}

// applyScanned shares a listing, or passes the manifests to the workflow. An error fails the job, since another node
// would read the same data.
func applyScanned(m *Machine, from *member, s ScanResponse) {
	if from.Node != m.scan.active() {
		return
	}
	if err := s.check(); err != nil {
		m.fail(m.errorAt(from.Node, err))
		return
	}
	// The first response says which version of each table, such as one of Delta Lake, was listed. Pin has the job read
	// that version from now on.
	if tables := plan.TablesOf(s.Train, s.Test); tables != nil && m.scan.shared == nil {
		// submitted is the job as the user gave it, and job also has the defaults that were chosen for it.
		m.job = tables.Pin(m.job)
		m.submitted = tables.Pin(m.submitted) // later writes to the tables do not affect the job
	}
	// For a user's own model, the scanner has started the user's program, which has described the model (Module). With
	// that description in the job, other trainers can read the data without waiting for the program to start.
	if program := s.Train.Program; program != nil {
		m.job = m.job.WithModule(program.Module, program.CodeSHA256)
	}
	m.units.reset()
	m.scan.shared = nil
	// Listed says that Train and Test are only listings, whose splits have yet to be scanned.
	if s.Listed {
		m.scan.share(s.Train, s.Test, m.placement.readers())
	} else {
		m.flow.handle(from, s)
	}
}

// check returns the error of the response, or one if it is malformed.
func (s ScanResponse) check() error {
	switch {
	case s.Err != nil:
		return s.Err
	case !s.Listed:
		return checkManifests(s.Train, s.Test)
	case s.Train == nil || !s.Train.ValidSplits() || s.Test != nil && !s.Test.ValidSplits():
		return param.Errorf(param.Invalid, "malformed listing")
	}
	return nil
}

// Scans returns the manifests to read the units by, while the job is scanning, fitting or scoring.
func (m *Machine) Scans() (train, test *plan.Manifest) {
	if s := m.scan.shared; s != nil && s.Test != nil {
		return s.Train.Listing, s.Test.Listing
	} else if s != nil {
		return s.Train.Listing, nil
	}
	if r, ok := m.flow.(dataReader); ok {
		return r.manifests()
	}
	return nil, nil
}

// applyFitted finishes the units that a trainer has read, or has one distributed again after a transient error. The
// results of the scan are kept here, and those of other units go to the workflow.
func applyFitted(m *Machine, from *member, f FitResponse) {
	// The response is obsolete if its sender no longer has the unit, or if the job has left the phase of such units.
	u := m.units.findHeld(f.Unit, from.Node)
	if u == nil || m.phase != Fitting && m.phase != Scoring && !u.Set.IsScan() {
		return
	}
	if f.Err != nil { // the error names the dataset
		// failed returns nil if the unit is to be tried again.
		if err := m.units.failed(u, f.Err); err != nil {
			m.fail(err)
		}
		return
	}
	// The meter times the trainers to find slow ones (readspeeds.go). One that took results from its cache would make
	// the others seem slow, so this pass is not measured.
	if f.Cached {
		m.units.meter = nil
	}
	m.units.finish(u)
	// A trainer may merge the statistics of several of its units into one response, which finishes them all.
	for _, merged := range f.Merged {
		other := m.units.findHeld(merged, from.Node)
		if other == nil || other.Set != u.Set { // a trainer loses the units of an order together
			m.fail(m.errorAt(from.Node, param.Errorf(param.Invalid, "its statistics include unit %d, "+
				"which it does not hold", merged.Number)))
			return
		}
		m.units.finish(other)
	}
	if u.Set.IsScan() {
		m.scan.keep(u.Unit, f.Fit)
	} else {
		m.flow.handle(from, f)
	}
}
