package trainer

import (
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
)

// FullBatchGroup is the state machine of a trainer's workers under a full-batch method. They go through each
// round together: the first one pulls for all, their contributions are added along the tree of param.WorkerTeam,
// and each team pushes once. A range accepts or rejects a team's contribution as a whole. After a rejection
// each member repeats the round alone, and the ranges ignore duplicates. Under a method with kind.Method.Relays, all
// members but worker 0 go from one pass straight to the next.
//
// A FullBatchGroup has no goroutines and is not safe for concurrent use. Requests may be retried any number
// of times.
type FullBatchGroup struct {
	workers  int            // of the job
	stride   param.Round    // workers other than 0 take part only in the rounds that are multiples of it
	members  []*GroupMember // by ID
	present  []*GroupMember // that are in the round, by ID
	front    *Worker        // pulls for all members
	sum      *param.TreeSum[*Contribution]
	unmerged []*Contribution                     // finished sums, and contributions of members that push alone
	pushes   []*exchange.Request                 // not acknowledged
	deferred map[*exchange.Request]*Contribution // the pushes whose values Complete has yet to compute
}

// GroupMember is a worker in a FullBatchGroup, under one term.
type GroupMember struct {
	ID     param.Worker
	Term   param.Term
	Round  param.Round // its next round
	Until  param.Round // it ends before this one
	Leaves bool        // it is to leave at the next round boundary
	alone  bool        // it must push separately, since its team's contribution was rejected
}

// NewFullBatchGroup returns an empty group. pulled is the number of floats per pulled parameter.
func NewFullBatchGroup(p *plan.Plan, ranges *Partitioner, pulled int) *FullBatchGroup {
	c := &FullBatchGroup{workers: p.Job.Run.Workers, stride: 1, front: NewWorker(0, 0, 0, ranges, pulled),
		deferred: map[*exchange.Request]*Contribution{}}
	if p.Job.Method().Relays {
		c.stride = p.PerEpoch
	}
	return c
}

// advance moves a member to the first round from the given one on in which it takes part.
func (c *FullBatchGroup) advance(m *GroupMember, round param.Round) {
	m.Round, m.alone = round, false
	for m.ID > 0 && m.Round%c.stride != 0 && !m.ended() {
		m.Round++
	}
}

// Join adds a member, or replaces the one with its ID. The caller must then restart the round with Begin.
func (c *FullBatchGroup) Join(m GroupMember) {
	c.Drop(m.ID)
	c.advance(&m, m.Round)
	c.members = append(c.members, &m)
	slices.SortFunc(c.members, func(a, b *GroupMember) int { return int(a.ID) - int(b.ID) })
}

// Member returns the member of an ID, nil if there is none.
func (c *FullBatchGroup) Member(id param.Worker) *GroupMember {
	for _, m := range c.members {
		if m.ID == id {
			return m
		}
	}
	return nil
}

// Drop removes a member. The caller must then restart the round with Begin.
func (c *FullBatchGroup) Drop(id param.Worker) {
	c.members = slices.DeleteFunc(c.members, func(m *GroupMember) bool { return m.ID == id })
}

// Empty reports that there are no members.
func (c *FullBatchGroup) Empty() bool { return len(c.members) == 0 }

// RemoveLeavers removes and returns the members that leave and whose contributions are
// acknowledged.
func (c *FullBatchGroup) RemoveLeavers() (left []*GroupMember) {
	for _, m := range c.members {
		if c.leaves(m) {
			left = append(left, m)
		}
	}
	c.members = slices.DeleteFunc(c.members, c.leaves)
	return left
}

// HasLeavers reports whether there is a member for RemoveLeavers.
func (c *FullBatchGroup) HasLeavers() bool { return slices.ContainsFunc(c.members, c.leaves) }

func (c *FullBatchGroup) leaves(m *GroupMember) bool {
	return m.Leaves && !slices.ContainsFunc(c.pushes, func(r *exchange.Request) bool { return r.From(m.ID) })
}

// Begin starts the round of the members that are furthest behind, and returns its pulls, or none if all members are
// leaving. It abandons a round in progress, except for its pushes.
func (c *FullBatchGroup) Begin(keys func(round param.Round, last bool) *ColumnPartition) []*exchange.Request {
	c.present = c.present[:0]
	for _, m := range c.members {
		if !m.Leaves && (len(c.present) == 0 || m.Round < c.present[0].Round) {
			c.present = append(c.present[:0], m)
		} else if !m.Leaves && m.Round == c.present[0].Round && m.ended() == c.present[0].ended() {
			c.present = append(c.present, m)
		}
	}
	if len(c.present) == 0 {
		return nil
	}
	c.sum = param.NewTreeSum[*Contribution](c.workers)
	c.unmerged = nil
	first := c.present[0]
	c.front.ID, c.front.Term, c.front.round = first.ID, first.Term, first.Round
	return c.front.Pull(keys(first.Round, first.ended()))
}

func (m *GroupMember) ended() bool { return m.Round >= m.Until }

// Present returns the members in the round, and whether they have reached the end of their assignments.
func (c *FullBatchGroup) Present() (members []*GroupMember, ended bool) {
	return c.present, len(c.present) > 0 && c.present[0].ended()
}

// Front returns the worker that holds the pulled values.
func (c *FullBatchGroup) Front() *Worker { return c.front }

// SkipPast takes a range's response before Pulled does. An empty one to a method that relays says that all ranges have
// completed the round. The members then leave it out, and SkipPast returns true: the caller must call Begin again.
func (c *FullBatchGroup) SkipPast(r *exchange.Request, values []float32) bool {
	if c.stride == 1 || len(values) > 0 || len(c.present) == 0 || c.front.pulls[r.Range] != r || c.present[0].ended() {
		return false
	}
	for _, m := range c.present {
		c.advance(m, m.Round+1)
	}
	c.present = c.present[:0]
	return true
}

// Pulled takes a range's response, and reports whether all ranges have responded. That also acknowledges all pushes of
// earlier rounds.
func (c *FullBatchGroup) Pulled(r *exchange.Request, values []float32) (complete bool) {
	if len(c.present) == 0 || c.front.pulls[r.Range] != r {
		return false
	}
	c.front.Pulled(r.Range, r.Round, values)
	if !c.front.Complete() {
		return false
	}
	c.pushes = slices.DeleteFunc(c.pushes, func(p *exchange.Request) bool { return p.Round < r.Round })
	return true
}

// Contribution divides slot-major values of the round's keys among the ranges, and appends scalars to each part.
func (c *FullBatchGroup) Contribution(change []float32, scalars []float64) *Contribution {
	return &Contribution{Parts: c.front.partition.parts(nil, change, scalars), Scalars: len(scalars)}
}

// Add takes the contribution of a member in the round.
func (c *FullBatchGroup) Add(m *GroupMember, x *Contribution) { c.add(m, x, (*Contribution).join) }

// add is like Add, but sums two teams' contributions with join. While join runs, other goroutines may use the group, so
// join can release the caller's lock.
func (c *FullBatchGroup) add(m *GroupMember, x *Contribution, join func(left, right *Contribution) *Contribution) {
	x.team = param.WorkerTeam{First: m.ID, Size: 1}
	if m.alone {
		c.unmerged = append(c.unmerged, x)
		return
	}
	if all, complete := c.sum.Add(x.team, x, join); complete {
		c.unmerged = append(c.unmerged, all)
	}
}

// Teams divides the members in the round into the largest teams. If the sums are exact, any run of workers is one.
func (c *FullBatchGroup) Teams(exact bool) (teams [][]*GroupMember) {
	for rest := c.present; len(rest) > 0; {
		size := 1
		for n, m := range rest {
			if m.alone || int(m.ID-rest[0].ID) != n {
				break
			}
			if exact || (param.WorkerTeam{First: rest[0].ID, Size: n + 1}).Valid(c.workers) {
				size = n + 1
			}
		}
		teams, rest = append(teams, rest[:size]), rest[size:]
	}
	return teams
}

// AddTeam takes the contribution of one of the Teams, in place of those of its members.
func (c *FullBatchGroup) AddTeam(team []*GroupMember, x *Contribution) {
	x.team = param.WorkerTeam{First: team[0].ID, Size: len(team)}
	c.unmerged = append(c.unmerged, x)
}

// Push returns the pushes to be sent: one of each team to each range. The members that have contributed go on to the next
// round. The others are still in this one, for which the caller must call Begin again. If contributions may be
// Deferred, the caller must call Complete for each push before it sends that.
func (c *FullBatchGroup) Push() (requests []*exchange.Request) {
	for _, x := range append(c.unmerged, c.sum.Parts()...) {
		at := slices.IndexFunc(c.present, func(m *GroupMember) bool { return m.ID == x.team.First })
		team, cut := c.present[at:at+x.team.Size], x.seal(c.front.partition)
		for i, part := range x.Parts {
			r := &exchange.Request{Push: true, Range: param.RangeID(i), Worker: team[0].ID, Term: team[0].Term, Round: team[0].Round,
				Offsets: cut.offsets[i], Change: part, Refs: x.Refs, Rows: x.Rows, Loss: x.Loss}
			r.Others = buffer.Map(team[1:], func(m *GroupMember) param.Term { return m.Term })
			requests = append(requests, r)
			if x.Deferred != nil {
				c.deferred[r] = x
			}
		}
		for _, m := range team {
			c.advance(m, m.Round+1)
		}
	}
	if len(c.deferred) > 0 { // each trainer begins with another range, so that all servers receive all the time
		ranges := len(c.front.pulls)
		behind := func(r *exchange.Request) int { return (int(r.Range) + int(c.front.ID)*ranges/c.workers) % ranges }
		slices.SortStableFunc(requests, func(a, b *exchange.Request) int { return behind(a) - behind(b) })
	}
	c.present = c.present[:0]
	c.pushes = append(c.pushes, requests...)
	return requests
}

// Complete computes the values of a push if they were deferred, and reports whether they were.
func (c *FullBatchGroup) Complete(r *exchange.Request) bool {
	x := c.deferred[r]
	if x != nil {
		delete(c.deferred, r)
		x.Parts[r.Range] = x.Deferred(int(r.Range), runtime.GOMAXPROCS(0))
		r.Change = x.Parts[r.Range]
	}
	return x != nil
}

// Pushed takes a range's acknowledgement.
func (c *FullBatchGroup) Pushed(r *exchange.Request) {
	if r.Refs != nil && slices.Contains(c.pushes, r) {
		r.Refs.Release()
	}
	c.pushes = slices.DeleteFunc(c.pushes, func(p *exchange.Request) bool { return p == r })
}

// Rejected takes a range's rejection. If again is true the caller must restart the round: either a member has failed
// and was dropped, or a team was split up.
func (c *FullBatchGroup) Rejected(r *exchange.Request) (failed *GroupMember, again bool) {
	if r.Push && !slices.Contains(c.pushes, r) || !r.Push && c.front.pulls[r.Range] != r {
		return nil, false
	}
	if len(r.Others) == 0 {
		failed = c.Member(r.Worker)
		if failed == nil || failed.Term != r.Term {
			c.Pushed(r)
			return nil, false
		}
		c.Drop(r.Worker)
		return failed, true
	}
	c.pushes = slices.DeleteFunc(c.pushes, func(p *exchange.Request) bool { // the team's pushes to all ranges
		return p.Worker == r.Worker && p.Round == r.Round && p.Term == r.Term && slices.Equal(p.Others, r.Others)
	})
	for i, term := range append([]param.Term{r.Term}, r.Others...) {
		if m := c.Member(r.Worker + param.Worker(i)); m != nil && m.Term == term {
			m.Round = r.Round
			m.alone = true
			again = true
		}
	}
	return nil, again
}

// awaits says what the members that are present wait for.
func (c *FullBatchGroup) awaits() timePhase {
	if len(c.pushes) > 0 {
		return pushing
	}
	return c.front.awaits()
}
