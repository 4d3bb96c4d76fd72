package coordinator

import (
	"cmp"
	"encoding/json"
	"fmt"

	"parley/internal/choice"
	"parley/internal/compat"
	"parley/internal/datastats"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// jobData holds the manifests and the plan of a job, from Preparing on.
type jobData struct {
	train, test *plan.Manifest // test is nil where the job has none
	plan        *plan.Plan
	forgotten   int64 // rows that were quarantined, kept for the status when the manifests have gone
}

// Plan is nil before the data was read.
func (d *jobData) Plan() *plan.Plan { return d.plan }

// Manifest is that of the training data, nil before it was read.
func (d *jobData) Manifest() *plan.Manifest { return d.train }

// TestManifest is that of the test data, nil where the job has none.
func (d *jobData) TestManifest() *plan.Manifest { return d.test }

// quarantined returns how many rows were quarantined.
func (d *jobData) quarantined() int64 {
	n := d.forgotten
	for _, m := range []*plan.Manifest{d.train, d.test} {
		if m != nil {
			n += int64(len(m.Bad))
		}
	}
	return n
}

// forget lets go of what the status of a job that is over does not need.
func (d *jobData) forget() {
	*d = jobData{forgotten: d.quarantined(), plan: d.plan}
	if d.plan != nil {
		d.plan = &plan.Plan{Rounds: d.plan.Rounds, PerEpoch: d.plan.PerEpoch}
	}
}

// scan asks a trainer for the manifests as soon as there are a trainer and a server, and again when that
// trainer was lost. If it responds with listings, all trainers scan their units, and then one is asked
// to assemble the results. When there is no trainer or no server any more, the job waits as it did at first.
func (m *Machine) scan() {
	if !m.members.any(isTrainer) || !m.members.any(isServer) && m.job.Task == nil {
		if m.phase == Scanning {
			m.scanner = ""
			m.enter(Waiting)
		}
		return
	}
	if m.stream != nil {
		m.openStream()
		return
	}
	if m.scanner != "" {
		return
	}
	if m.phase != Scanning || m.sharedScan == nil {
		m.enter(Scanning)
	}
	trainers := m.members.filter(isTrainer)
	if m.sharedScan != nil {
		if trainers = m.readers(); !m.units.distribute(trainers, fitOrder) {
			return
		}
	}
	m.scanner = Place(m.id, trainers, make([]param.NodeID, 1), m.otherWorkers)[0]
	m.send(m.scanner, Order{Scan: cmp.Or(m.sharedScan, &ScanOrder{})})
}

// shareScan has all trainers scan the units of listings.
func (m *Machine) shareScan(train, test *plan.Manifest) {
	share := func(set plan.Set, listing *plan.Manifest) *SharedScan {
		if listing == nil {
			return nil
		}
		for i := range listing.ScanUnits() {
			m.units.push(set, i, listing.ScanWeight(i))
		}
		return &SharedScan{Listing: listing, Results: make([][]byte, listing.ScanUnits())}
	}
	m.scanner, m.sharedScan = "", &ScanOrder{Train: share(plan.SetScanTrain, train), Test: share(plan.SetScanTest, test)}
}

// SharesScan reports whether the data has been listed, and its manifests are not yet assembled.
func (m *Machine) SharesScan() bool { return m.sharedScan != nil }

// keepScanResult keeps what a trainer has found in a unit of a listing.
func (m *Machine) keepScanResult(u plan.Unit, result []byte) {
	if u.Set == plan.SetScanTest {
		m.sharedScan.Test.Results[u.Number] = result
	} else {
		m.sharedScan.Train.Results[u.Number] = result
	}
}

// readers returns the trainers that scan and fit.
func (m *Machine) readers() []param.NodeID {
	return limitNodes(m.bounds.Trainers, m.members.filter(canFit), m.loads(), m.otherWorkers)
}

// TrainerAddresses returns where the trainers are that may be asked for rows.
func (m *Machine) TrainerAddresses() (addresses []string) {
	for _, node := range m.readers() {
		addresses = append(addresses, m.members.find(node).Bind)
	}
	return addresses
}

// checkStart ends a job for which no server or no trainer has come. It waits longer while nodes are being upgraded
// or restarted.
func (m *Machine) checkStart() {
	if m.phase != Waiting {
		return
	}
	if m.upgradeHint() != "" {
		m.upgrading = true
	}
	limit := m.limits.Start
	_, begun := m.times[Scanning]
	restarted := m.incarnation > 0
	if m.isEndless() && (begun || restarted) {
		return
	}
	if m.upgrading || restarted {
		limit = m.limits.Trainer
	}
	if m.now.Sub(m.times[Waiting]) > limit {
		_, why := m.waitsFor()
		m.fail(fmt.Errorf("gave up after %v: %s", limit, why))
	}
}

// apply begins with what was found in the data, or has all rows read first. An error ends
// the job: the data is what the user gave, and another node would see the same.
func (s ScanResponse) apply(m *Machine, from *member) {
	if m.phase != Scanning || from.Node != m.scanner {
		return
	}
	if err := s.check(); err != nil {
		m.fail(m.errorAt(from.Node, err))
		return
	}
	if m.sharedScan == nil {
		m.pin(s.Train, s.Test)
	}
	m.units.reset()
	m.sharedScan = nil
	switch {
	case s.Listed:
		m.shareScan(s.Train, s.Test)
	case m.job.Data.Split != nil:
		m.startSplitting(s.Train, s.Test)
	case m.job.Task != nil:
		m.startTask(s.Train, s.Test)
	case s.Fit:
		m.startFitting(s.Train, s.Test)
	default:
		m.planJob(s.Train, s.Test)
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

// pin has the job keep to the versions of tables that were scanned, whatever is written to them
// meanwhile.
func (m *Machine) pin(train, test *plan.Manifest) {
	if tables := plan.TablesOf(train, test); tables != nil {
		m.job = tables.Pin(m.job)
	}
}

// planJob plans the job over its final manifests.
func (m *Machine) planJob(train, test *plan.Manifest) {
	if err := checkTransform(train, !m.job.Has(compat.SplitScan)); err != nil {
		m.fail(err)
		return
	}
	if train.Unsampled {
		m.startSampling(train, test)
		return
	}
	if train.Rows > quickPlanRows {
		m.planInBackground(train, test)
		return
	}
	m.startPreparing(train, test, nil)
}

// quickPlanRows is the size of the data up to which a plan is made in one step of the machine. Counting the
// rows that are held out takes a few nanoseconds for each.
const quickPlanRows = 1 << 24

// planInBackground has the first plan of a large dataset made by a task, as the last step of fitting.
func (m *Machine) planInBackground(train, test *plan.Manifest) {
	m.conclude(train, test)
	shaped, _ := choice.Shape(m.hooks, m.job, train)
	var first *plan.Plan
	m.tasks = append(m.tasks, BackgroundTask{machine: m, Do: func() error {
		first = plan.New(shaped, train)
		return nil
	}, then: func() {
		m.fitting = nil
		m.startPreparing(train, test, first)
	}})
}

// startPreparing completes the job and its plan. like is as for shape.
func (m *Machine) startPreparing(train, test *plan.Manifest, like *plan.Plan) {
	made := m.shape(train, like)
	if err := checkData(m.hooks, made, test); err != nil {
		m.fail(err)
		return
	}
	m.jobData = jobData{train: train, test: test, plan: m.complete(made)}
	m.emit(Event{Kind: "profile", Node: m.scanner, Message: m.describeData(train), Tables: plan.TablesOf(train, test)})
	if test != nil && test.Filtered > 0 {
		m.emit(Event{Kind: "decision", Message: fmt.Sprintf("data.test.where excludes %d rows, and keeps %d", test.Filtered, test.Rows)})
	}
	m.emitDecisions(train.Decisions)
	for _, set := range []*plan.Manifest{train, test} {
		if set != nil && set.Absurd() != "" {
			m.emit(Event{Kind: "decision", Message: set.Absurd()})
		}
	}
	for _, d := range m.chosen {
		m.emit(Event{Kind: "decision", Message: d.String()})
	}
	m.emitAll(m.searchFrom(nil))
	m.partition(len(m.jobData.plan.Ranges), m.job.Run.Workers, m.workers.minTerm)
	m.enter(Preparing)
}

// maxTransform bounds the bytes of a job's dictionaries. Every trainer gets them in one order, and the
// order to save the model has their names twice: for legacy jobs, in base64.
const maxTransform, maxLegacyTransform = 500_000_000, 300_000_000

// checkTransform rejects dictionaries before training that could not be saved after it.
func checkTransform(train *plan.Manifest, legacy bool) error {
	limit := maxTransform
	if legacy {
		limit = maxLegacyTransform
	}
	if len(train.Transform) <= limit {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: the dictionaries of categories and terms take %d MB for %d columns, and the limit is %d MB: hash the features (data.hash.bits), or keep fewer of them (data.features[].min_count, data.text.max_terms)",
		train.Files[0].Path, len(train.Transform)/1e6, train.Columns, limit/1_000_000)
}

// maxDecisionEvents is how many decisions are told one by one.
const maxDecisionEvents = 20

// emitDecisions tells what was decided about columns that are not plain, and which are ignored.
func (m *Machine) emitDecisions(all []json.RawMessage) {
	used, ignored := feature.Grouped(datastats.DecisionsOf(all))
	for _, group := range [][]feature.Decision{used, ignored} {
		for _, d := range group[:min(len(group), maxDecisionEvents)] {
			m.emit(Event{Kind: "decision", Message: d.String()})
		}
		if more := len(group) - maxDecisionEvents; more > 0 {
			m.emit(Event{Kind: "decision", Message: fmt.Sprintf("and %d more column decisions: report.json lists all of them", more)})
		}
	}
}

// describeData tells the size of the data.
func (d *jobContext) describeData(m *plan.Manifest) string {
	text := fmt.Sprintf("%d rows, %d columns", m.Rows, m.Columns)
	if m.Nonzeros > 0 {
		text += fmt.Sprintf(", %d nonzeros", m.Nonzeros)
	}
	if m.Filtered > 0 {
		text += fmt.Sprintf(", without %d rows that where excludes", m.Filtered)
	}
	if d.job.IsStream() {
		return "the head of the stream, which fixes the features and their scales: " + text
	}
	if m.Table != nil {
		text += ", " + m.Table.String()
	}
	return text
}
