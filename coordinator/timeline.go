package coordinator

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"parley/internal/linalg"
	"parley/internal/param"
)

// Timeline says what a job and its nodes have done when. Its size is bounded, however long the job runs.
type Timeline struct {
	Phases []PhaseStart `json:",omitempty"` // in order
	Slices []TimeSlice  `json:",omitempty"` // in order, from the coordinator's restart on if there was one
}

// PhaseStart is the beginning of a phase. Training includes the validations, trials and recoveries within it.
type PhaseStart struct {
	Phase Phase
	At    time.Duration // since the job began
}

// TimeSlice is an interval of a Timeline.
type TimeSlice struct {
	From, To time.Duration // since the job began
	Rows     int64         // learned from
	Loss     float64       `json:",omitempty"` // the sum over these rows; 0 for streams, trials and full-batch methods
	Nodes    map[param.NodeID]Activity
}

// Activity has the milliseconds that a node has spent on each of the Activities, summed over its workers.
type Activity [6]int64

// Activities names the elements of an Activity: the steps of a round as in param.WorkerTime, and reading parts of
// the data in the other phases.
var Activities = [...]string{"read", "compute", "push", "wait", "pull", "scan"}

const scanning = 5

// ActivityOf converts a worker's times to an Activity.
func ActivityOf(t param.WorkerTime) Activity {
	return Activity{t.Read.Milliseconds(), t.Compute.Milliseconds(), t.Push.Milliseconds(), t.Wait.Milliseconds(), t.Pull.Milliseconds()}
}

// Plus returns the sum of two activities.
func (a Activity) Plus(b Activity) Activity {
	for i := range a {
		a[i] += b[i]
	}
	return a
}

// Total returns the sum of the elements.
func (a Activity) Total() int64 { return linalg.Sum(a[:]) }

const (
	// When there are maxSlices slices, neighbours are merged in pairs, and later slices are twice as long. firstSlice
	// is the initial length, which spans two heartbeats.
	maxSlices, firstSlice = 48, 500 * time.Millisecond
	// TimelineNodes is how many nodes a Timeline has at most: those that wait least.
	TimelineNodes = 12
)

// timelineRecorder cuts the running time of a job into slices.
type timelineRecorder struct {
	jobParts

	slices  []TimeSlice
	merges  int
	from    time.Duration // of the open slice
	ticked  time.Duration
	learned EpochTotals               // at from
	spent   map[param.Worker]Activity // at from
	scanned map[param.NodeID]Activity // since from; nil before the first tick
}

// record is called with each tick.
func (r *timelineRecorder) record(p progress) {
	if r.phase == Queued {
		return
	}
	at := elapsed(r.begun(), r.now)
	if r.scanned == nil {
		if r.incarnation > 0 {
			r.from, r.ticked = at, at
		}
		r.scanned = map[param.NodeID]Activity{}
	}
	readers := r.units.readers()
	if r.scan.active() != "" && len(readers) == 0 {
		readers = append(readers, r.scan.scanner)
	}
	for _, node := range readers {
		r.scanned[node] = r.scanned[node].Plus(Activity{scanning: (at - r.ticked).Milliseconds()})
	}
	r.ticked = at
	if at-r.from < firstSlice<<r.merges {
		return
	}
	r.slices = append(r.slices, r.openSlice(at, p))
	r.from, r.learned = at, p.learned
	r.spent, r.scanned = map[param.Worker]Activity{}, map[param.NodeID]Activity{}
	for _, w := range r.workers.all {
		r.spent[w.id] = ActivityOf(w.total())
	}
	if len(r.slices) == maxSlices {
		r.merge()
	}
}

// openSlice returns the slice that would end now. Counts that have gone back, by a rollback or a new trial, add nothing.
func (r *timelineRecorder) openSlice(at time.Duration, p progress) TimeSlice {
	s := TimeSlice{From: r.from, To: at, Nodes: map[param.NodeID]Activity{}}
	fresh := r.incarnation == 0 && !p.continued // else the first count includes earlier runs
	if now := p.learned; now.Rows > r.learned.Rows && (fresh || r.learned.Rows > 0) {
		s.Rows = now.Rows - r.learned.Rows
		if loss := now.Loss - r.learned.Loss; math.Abs(loss) < 1e300 && !r.inTrial() && !r.job.Method().FullBatch() { // sums stay finite, for JSON
			s.Loss = loss
		}
	}
	maps.Copy(s.Nodes, r.scanned)
	for _, w := range r.workers.all {
		a, before := ActivityOf(w.total()), r.spent[w.id]
		for i := range a {
			a[i] = max(0, a[i]-before[i])
		}
		if a.Total() > 0 {
			s.Nodes[w.host] = s.Nodes[w.host].Plus(a)
		}
	}
	return s
}

func (r *timelineRecorder) merge() {
	for i := range len(r.slices) / 2 {
		s, next := r.slices[2*i], r.slices[2*i+1]
		s.To, s.Rows, s.Loss = next.To, s.Rows+next.Rows, s.Loss+next.Loss
		for node, a := range next.Nodes {
			s.Nodes[node] = s.Nodes[node].Plus(a)
		}
		r.slices[i] = s
	}
	r.slices, r.merges = r.slices[:len(r.slices)/2], r.merges+1
}

// Timeline returns the timeline up to now, or to the end of a job that is over.
func (m *Machine) Timeline(now time.Time) (t Timeline) {
	if m.over() {
		now = m.times[m.phase]
	}
	for _, p := range []Phase{Waiting, Scanning, Fitting, Preparing, Training, Scoring, Evaluating, Saving} {
		final := m.over() && m.phase == Done || m.phase == Saving || m.phase == Evaluating
		if at, ok := m.times[p]; ok && (p != Evaluating || final) {
			t.Phases = append(t.Phases, PhaseStart{p, elapsed(m.begun(), at)})
		}
	}
	slices.SortStableFunc(t.Phases, func(a, b PhaseStart) int { return cmp.Compare(a.At, b.At) })
	t.Slices = m.finished.slices
	if m.finished.status == nil && t.Slices == nil && m.phase != Queued {
		t.Slices = busiest(append(slices.Clone(m.timeline.slices), m.timeline.openSlice(elapsed(m.begun(), now), m.flow.progress())))
	}
	return t
}

// busiest returns copies of the slices with only the TimelineNodes nodes that wait least.
func busiest(all []TimeSlice) []TimeSlice {
	sums := map[param.NodeID]Activity{}
	for _, s := range all {
		for node, a := range s.Nodes {
			sums[node] = sums[node].Plus(a)
		}
	}
	nodes := ByWaiting(sums)
	for i := range all {
		all[i].Nodes = maps.Clone(all[i].Nodes)
		for _, node := range nodes[min(len(nodes), TimelineNodes):] {
			delete(all[i].Nodes, node)
		}
	}
	return all
}

// ByWaiting returns the nodes in the order of the share of their rounds that they have waited. The first one is what
// the others wait for. Nodes without rounds come last.
func ByWaiting(sums map[param.NodeID]Activity) []param.NodeID {
	const wait = 3
	share := func(a Activity) float64 { return float64(a[wait]+1) / float64(a.Total()-a[scanning]+1) }
	return slices.SortedFunc(maps.Keys(sums), func(a, b param.NodeID) int {
		return cmp.Or(cmp.Compare(share(sums[a]), share(sums[b])), cmp.Compare(a, b))
	})
}
