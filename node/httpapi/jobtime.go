package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/coordinator"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/report/chart"
)

// Timeline returns the chart of the job's phases, and of what its nodes have done.
func (p *jobView) Timeline() chart.HTML {
	unit, size := timeUnit(p.Job.Seconds)
	t, at := p.History.Timeline, func(d time.Duration) float64 { return min(d.Seconds(), p.Job.Seconds) / size }
	c := chart.Lanes{End: p.Job.Seconds / size, Unit: unit, Title: "phase",
		Kinds: []string{"computing", "transferring", "waiting"}}
	for i, phase := range t.Phases {
		if c.Spans = append(c.Spans, chart.Span{From: at(phase.At), To: c.End, Name: string(phase.Phase)}); i > 0 {
			c.Spans[i-1].To = c.Spans[i].From
		}
	}
	if p.Job.Seconds <= 2*t.Lanes.Step.Seconds() { // too few intervals to show a course over time
		return chart.Card("Timeline", c.HTML())
	}
	for _, n := range t.Lanes.Nodes {
		lane := chart.Lane{Name: string(n.Node)}
		for i, percents := range n.Percents {
			from := time.Duration(n.First+i) * t.Lanes.Step
			computing, transferring := float64(percents[0]), float64(percents[1])
			lane.Slices = append(lane.Slices, chart.Slice{From: at(from), To: at(from + t.Lanes.Step),
				Amounts: []float64{computing, transferring, 100 - computing - transferring}})
		}
		c.Lanes = append(c.Lanes, lane)
	}
	var note chart.HTML
	if t.Lanes.Omitted > 0 {
		note = chart.Text(fmt.Sprintf("The %d of %d nodes that wait least.", len(c.Lanes), len(c.Lanes)+t.Lanes.Omitted))
	}
	return chart.Card("Timeline", c.HTML(), note)
}

// steps names the steps of a round, as in param.WorkerTime.
var steps = [...]string{"read", "compute", "push", "wait", "pull"}

// stepTimes has the milliseconds that some workers have spent on each of the steps.
type stepTimes [len(steps)]int64

func stepTimesOf(t param.WorkerTime) stepTimes {
	return stepTimes{t.Read.Milliseconds(), t.Compute.Milliseconds(), t.Push.Milliseconds(), t.Wait.Milliseconds(),
		t.Pull.Milliseconds()}
}

func (a stepTimes) plus(b stepTimes) stepTimes {
	for i := range a {
		a[i] += b[i]
	}
	return a
}

func (a stepTimes) total() int64 { return linalg.Sum(a[:]) }

// byWaiting returns the nodes in the order of the share of their rounds that they have waited. The first one is what
// the others wait for. Nodes without rounds come last.
func byWaiting(sums map[param.NodeID]stepTimes) []param.NodeID {
	const wait = 3
	share := func(a stepTimes) float64 { return float64(a[wait]+1) / float64(a.total()+1) }
	return slices.SortedFunc(maps.Keys(sums), func(a, b param.NodeID) int {
		return cmp.Or(cmp.Compare(share(sums[a]), share(sums[b])), cmp.Compare(a, b))
	})
}

// stepAdvice says why a step of a round takes long.
var stepAdvice = map[string]string{
	"read":    "reading rows: the data is remote or parsed again, or workers outnumber cores",
	"compute": "computing: the model or batch is large, or the processor is slow or busy",
	"push":    "pushing updates: the network, the servers or other trainers are slow, or rounds are short",
	"wait":    "waiting for other workers and for the servers: workers may outnumber cores",
	"pull":    "pulling parameters: there are many, or the network is slow",
}

// Diagnosis says who is slow and why, or "" before the first round.
func (p *jobView) Diagnosis() string {
	if p.keepsUp() {
		return "Training is not the bottleneck: it has kept up with the rows that were read from the stream."
	}
	if s := stragglerOf(p.History.Timing); s != nil {
		return fmt.Sprintf("Worker %d on node %s is the straggler: the others spend %s of each round waiting for it. Its extra time goes into %s.", s.Worker, s.Node, percent(s.Share), stepAdvice[s.Excess])
	}
	var sum stepTimes
	for _, w := range p.History.Timing.Workers {
		sum = sum.plus(stepTimesOf(w.Spent))
	}
	if sum.total() == 0 {
		return ""
	}
	largest := slices.Index(sum[:], slices.Max(sum[:]))
	verdict := "No worker holds up the others."
	if isOnOneNode(p.History.Timing) {
		verdict = "All workers are on one node."
	}
	share := percent(float64(sum[largest]) / float64(sum.total()))
	return fmt.Sprintf("%s %s of the time goes into %s.", verdict, share, stepAdvice[steps[largest]])
}

// stragglerOf returns the worker that the others wait for, or nil. A job on one node has none: its workers take turns
// on the same cores, so the node is not to blame.
func stragglerOf(t coordinator.Timing) *coordinator.Straggler {
	s := t.Straggler()
	if s == nil || s.Excess == "" || isOnOneNode(t) {
		return nil
	}
	return s
}

func isOnOneNode(t coordinator.Timing) bool {
	return !slices.ContainsFunc(t.Workers, func(w coordinator.WorkerTiming) bool { return w.Node != t.Workers[0].Node })
}

// keepsUp reports whether a stream job is limited by its source. The breakdown of a round's time then says nothing
// about a bottleneck.
func (p *jobView) keepsUp() bool {
	s := p.Job.StreamState()
	if s == nil {
		return false
	}
	var busiest time.Duration
	for _, w := range p.History.Timing.Workers {
		busiest = max(busiest, w.Spent.Total())
	}
	const backlog = 10_000 // rows; a smaller backlog clears almost at once
	return p.Job.isIdleStream() || s.Pending < backlog && busiest.Seconds() < p.Job.Seconds/10
}

// jobNode is a node that works on a job, or has.
type jobNode struct {
	Node            string
	Workers, Ranges int
	Shares          []float64 // of the steps of a round; nil without rounds
	Straggler       bool
}

// nodesOf returns the nodes of a job, those that wait least first.
func nodesOf(id string, timing coordinator.Timing, members []Member) (list []jobNode) {
	nodes, sums := map[param.NodeID]jobNode{}, map[param.NodeID]stepTimes{}
	for _, w := range timing.Workers {
		if w.Node != "" {
			nodes[w.Node], sums[w.Node] = jobNode{Workers: nodes[w.Node].Workers + 1}, sums[w.Node].plus(stepTimesOf(w.Spent))
		}
	}
	ofJob := func(held []string) int {
		return len(slices.DeleteFunc(slices.Clone(held), func(h string) bool { return !strings.HasPrefix(h, id+"/") }))
	}
	for _, m := range members {
		node := param.NodeID(m.Node)
		if n := (jobNode{Workers: cmp.Or(nodes[node].Workers, ofJob(m.Workers)), Ranges: ofJob(m.Ranges)}); n.Workers+n.Ranges > 0 {
			sum := sums[node] // a node without timings is listed too
			nodes[node], sums[node] = n, sum
		}
	}
	straggler := stragglerOf(timing)
	for _, node := range byWaiting(sums) {
		n, sum := nodes[node], sums[node]
		n.Node, n.Straggler = string(node), straggler != nil && straggler.Node == node
		for step := 0; step < len(steps) && sum.total() > 0; step++ {
			n.Shares = append(n.Shares, float64(sum[step])/float64(sum.total()))
		}
		list = append(list, n)
	}
	return list
}
