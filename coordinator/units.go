package coordinator

// This file distributes work on the data that is not training: scanning, fitting, evaluating and scoring. A phase adds
// its units to the workUnitSet, and calls distribute until all are done. A unit whose trainer is lost goes to another
// under a new term, so a late result of the first is ignored.
//
// A plan.Unit is identified by its Set and its Number within that. A set says which data is read and what for: the rows
// to fit or evaluate (train, holdout, test), the splits to scan, or the sample, among others. A manifest describes a
// dataset and lists its shards. It has holders if each split is decoded by one trainer, from which the others fetch its
// rows. A node's capacity is the number of its cores and their relative speed. The result of evaluating a unit is a
// metric.Summary: sums over its rows, and a histogram of the predicted Scores, whose Images are its bins.

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// workUnit is a part of the data that one trainer reads: splits to scan, or data shards to fit features
// or to evaluate.
type workUnit struct {
	plan.Unit
	// node reads the unit, or has read it. It is "" while the unit is unassigned.
	node param.NodeID
	// done says that its result has arrived.
	done bool
	// summary is the result of an evaluation that is done.
	summary *metric.Summary
	// address is that of the trainer that has evaluated it.
	address string
	// failures counts the errors of trainers that have tried it.
	failures int
	// size is in bytes or rows, or 0 if it is unknown. Only its ratio to that of other units matters.
	size int64
	// contiguous says that it should go to the same trainer as its neighbors.
	contiguous bool
	// preferred is the trainer that has the rows in its cache, if any.
	preferred param.NodeID
}

// workUnitSet holds the work units of a phase and distributes them over the trainers. There may be 100,000
// units, so the work for a response must not depend on their number.
type workUnitSet struct {
	*jobContext
	// list has all units. Those of one set are consecutive, and in the order of their numbers.
	list []*workUnit
	// first says where the units of a set begin in list.
	first map[plan.Set]int
	// unassigned is the number of unassigned units.
	unassigned int
	// reading counts the units that each node is reading. A node without any has no entry.
	reading map[param.NodeID]int
	// scores has the sum of the histograms of each set's evaluated units.
	scores map[plan.Set]*metric.HistogramSum
	// meter times each trainer on the current units, so that slow ones get smaller shares later. It is nil unless all
	// units were dealt at once, since only then can the times be compared.
	meter *readMeter

	// batchSize is the number of units that were added or reopened since all were last done, which are called a batch.
	batchSize int
	// batchSet is the set of the batch's first unit.
	batchSet plan.Set
}

// reset forgets all units, so that results which still arrive are ignored.
func (us *workUnitSet) reset() { *us = workUnitSet{jobContext: us.jobContext} }

// push appends the next unit of a set. If it has a size, it is dealt together with its neighbors.
func (us *workUnitSet) push(set plan.Set, number int, size int64) *workUnit {
	if us.list == nil {
		us.first = map[plan.Set]int{}
		us.reading = map[param.NodeID]int{}
		us.scores = map[plan.Set]*metric.HistogramSum{}
	}
	if number == 0 {
		us.first[set] = len(us.list)
		us.scores[set] = new(metric.HistogramSum)
	}
	us.list = append(us.list, &workUnit{Unit: plan.Unit{Set: set, Number: number}, size: size, contiguous: size > 0})
	us.addToBatch(set)
	return us.list[len(us.list)-1]
}

// addToBatch counts a unit that has to be read.
func (us *workUnitSet) addToBatch(set plan.Set) {
	if us.allDone() {
		us.batchSize = 0
		us.batchSet = set
	}
	us.batchSize++
	us.unassigned++
}

// progress returns the share of the current batch that is done, or nil if it has too few units to tell.
func (us *workUnitSet) progress() *float64 {
	if us.batchSize <= 2 {
		return nil
	}
	return new(1 - float64(len(us.list)-us.finished())/float64(us.batchSize))
}

// add appends the units of a dataset.
func (us *workUnitSet) add(set plan.Set, m *plan.Manifest) {
	us.addUnits(set, m, plan.Units(len(m.Shards)), plan.Unit.Shards)
}

// addFit appends the units in which the features of a dataset are fitted. They divide the shards in a way of their own
// (Manifest.FitUnits).
func (us *workUnitSet) addFit(set plan.Set, m *plan.Manifest) {
	us.addUnits(set, m, m.FitUnits(), plan.Unit.FitShards)
}

// addUnits appends n units, whose sizes follow from their shards. They are contiguous if trainers get rows from each
// other.
func (us *workUnitSet) addUnits(set plan.Set, m *plan.Manifest, n int,
	shardsOf func(plan.Unit, *plan.Manifest) []plan.Shard) {
	hasHolders := m.HasHolders()
	for i := range n {
		// ShardRows is the number of rows in a shard of a dataset of that size.
		us.push(set, i, int64(len(shardsOf(plan.Unit{Number: i}, m)))*plan.ShardRows(m.Rows)).contiguous = hasHolders
	}
}

// place returns a node for each of the units. The contiguous ones of a set are dealt in runs, whose sizes
// follow the capacities of the nodes. Scanning, fitting, a full-batch method and evaluating test data then give a
// trainer nearly the same rows, which it need not fetch.
func (us *workUnitSet) place(units []*workUnit, nodes []param.NodeID) []param.NodeID {
	capacityOf := us.members.capacityOf
	// The placer spreads the units by capacity and by the load of other jobs. That stands for those that are neither
	// contiguous nor preferred somewhere.
	by := placer{job: us.id, others: us.otherWorkers, capacity: capacityOf}
	placed := by.place(nodes, make([]param.NodeID, len(units)))
	// The runs follow a fixed order of the nodes, so that each phase gives a node the same part of the data.
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b param.NodeID) int {
		return compareForRuns(a, capacityOf(a), b, capacityOf(b))
	})
	ends := make([]float64, len(nodes)) // the capacity of each node and of those before it
	sum := 0.0
	for i, node := range nodes {
		sum += float64(capacityOf(node).cores * capacityOf(node).speed)
		ends[i] = sum
	}
	total := map[plan.Set]int64{}
	before := map[plan.Set]int64{}
	for _, u := range units {
		total[u.Set] += u.size
	}
	for i, u := range units {
		if u.contiguous && len(nodes) > 0 {
			// The rows are laid along the capacities of the nodes, and a unit goes to the node at its middle.
			middle := float64(before[u.Set]+u.size/2) * sum / float64(total[u.Set])
			placed[i] = nodes[sort.Search(len(nodes)-1, func(n int) bool { return ends[n] > middle })]
			before[u.Set] += u.size
		}
		if u.preferred != "" && u.failures == 0 && slices.Contains(nodes, u.preferred) {
			placed[i] = u.preferred
		}
	}
	return placed
}

// distribute assigns the unassigned units to nodes under new terms, and reports whether all units are done. order makes
// the order for one node's units.
func (us *workUnitSet) distribute(nodes []param.NodeID, order func([]plan.Unit) Order) (done bool) {
	if us.unassigned == 0 || len(nodes) == 0 {
		return us.allDone()
	}
	open := slices.DeleteFunc(slices.Clone(us.list), func(u *workUnit) bool { return u.node != "" })
	isWhole := len(open) == len(us.list) // all trainers begin at the same time
	dealt := map[param.NodeID][]plan.Unit{}
	for i, node := range us.place(open, nodes) {
		open[i].node = node
		open[i].Term++
		us.reading[node]++
		dealt[node] = append(dealt[node], open[i].Unit)
	}
	us.unassigned = 0
	us.meter = nil
	if isWhole {
		us.meter = newReadMeter(us.jobContext, open)
	}
	for _, node := range nodes {
		if len(dealt[node]) > 0 {
			us.sendOrder(node, order(dealt[node]))
		}
	}
	return false
}

// allDone reports whether no unit is unassigned or being read.
func (us *workUnitSet) allDone() bool { return us.unassigned == 0 && len(us.reading) == 0 }

// finished returns the number of units that are done.
func (us *workUnitSet) finished() int {
	n := len(us.list) - us.unassigned
	for _, units := range us.reading {
		n -= units
	}
	return n
}

// reopen has the units of some sets read once more, under new terms. All units must be done.
func (us *workUnitSet) reopen(sets ...plan.Set) {
	for _, u := range us.list {
		if slices.Contains(sets, u.Set) {
			u.node = ""
			u.done = false
			us.addToBatch(u.Set)
		}
	}
}

// findHeld returns the unit that a node reads under a term, nil if it is done or another's.
func (us *workUnitSet) findHeld(u plan.Unit, by param.NodeID) *workUnit {
	if i := us.first[u.Set] + u.Number; i >= 0 && i < len(us.list) {
		if x := us.list[i]; x.Unit == u && x.node == by && !x.done {
			return x
		}
	}
	return nil
}

// finish notes that a held unit has been read.
func (us *workUnitSet) finish(u *workUnit) {
	us.release(u)
	u.done = true
	// This trainer has most rows of a small dataset now, so a job that runs on one node prefers it.
	if u.Number == 0 && (u.Set == plan.SetScanTrain || u.Set == plan.SetSample) {
		us.firstReader = u.node
	}
	if us.meter != nil && us.on(u.node) == 0 {
		us.meter.finish(u.node)
		if us.allDone() {
			us.meter.updateSpeeds()
		}
	}
}

// release takes a unit off the count of its node.
func (us *workUnitSet) release(u *workUnit) {
	us.reading[u.node]--
	if us.reading[u.node] == 0 {
		delete(us.reading, u.node)
	}
}

// takeBack has a held unit distributed again.
func (us *workUnitSet) takeBack(u *workUnit) {
	us.release(u)
	u.node = ""
	us.unassigned++
}

// evaluated finishes a unit with its summary. It adds the unit's histogram of predicted scores to a sum, which is safe
// because counts can be added in any order. Keeping the histograms of all units would take gigabytes, and merging them
// at the end would take seconds.
func (us *workUnitSet) evaluated(u *workUnit, s *metric.Summary) {
	us.finish(u)
	u.summary = s
	// Merging into an empty summary tests whether s is well-formed. If it is not, merge reports the error later. Bits
	// is how many leading bits of a score name its bin, and must be the same in both.
	if len(s.Scores.Images) == 0 || (&metric.Summary{Bits: s.Bits}).Merge(s) != nil {
		return
	}
	us.scores[u.Set].Add(s.Scores)
	s.Scores = metric.Histogram{}
}

// failed reassigns a unit after a transient error. Otherwise it returns the error that fails the job.
func (us *workUnitSet) failed(u *workUnit, err error) error {
	u.failures++
	// Errors of the data, of the model or of memory are not transient, since they would recur on any trainer.
	if !isTransient(err) || u.failures >= us.limits.Tries {
		return us.errorAt(u.node, err)
	}
	us.takeBack(u)
	return nil
}

// on returns how many units a node reads.
func (us *workUnitSet) on(node param.NodeID) int { return us.reading[node] }

// lose takes the units from a node that is lost and returns how many.
func (us *workUnitSet) lose(node param.NodeID) int {
	n := us.on(node)
	for i := 0; us.on(node) > 0; i++ {
		if u := us.list[i]; u.node == node && !u.done {
			us.takeBack(u)
		}
	}
	return n
}

// readers returns the nodes that are reading units, sorted by name.
func (us *workUnitSet) readers() (nodes []param.NodeID) {
	return slices.Sorted(maps.Keys(us.reading))
}

// merge adds up the summaries of an evaluation, in the order of the units.
func (us *workUnitSet) merge(d *jobData) (map[plan.Set]*metric.Summary, error) {
	sums := map[plan.Set]*metric.Summary{}
	for _, u := range us.list {
		if sums[u.Set] == nil {
			// NewSummary chooses its Bits from the size of the whole dataset, as the trainers have: beyond 2²⁰ rows the
			// bins are coarser. Expanded counts the copies of rows whose weights are counts, and RowsOf says which rows
			// a set with class weights stands for.
			rows := d.train.Expanded().Rows
			if d.plan.RowsOf(u.Set) == plan.SetTest {
				rows = d.test.Rows
			}
			sums[u.Set] = metric.NewSummary(rows)
		}
		// Undefined is above 0 if a user's loss expression has had no finite value for some rows.
		if u.summary.Custom.Undefined > 0 {
			return nil, param.Errorf(param.Invalid, "model.loss.expression: is NaN or infinite for some rows of the "+
				"%s data: %s", u.Set, objective.DomainAdvice)
		}
		if err := sums[u.Set].Merge(u.summary); err != nil {
			return nil, fmt.Errorf("evaluation of the %s data: %w", u.Set, err)
		}
	}
	for set, sum := range sums {
		sum.Scores = us.scores[set].Total()
	}
	return sums, nil
}
