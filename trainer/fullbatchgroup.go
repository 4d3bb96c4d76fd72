package trainer

import (
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the protocol of a trainer's full-batch workers. Contributions are added along a fixed binary tree whose
// leaves are all workers of the job, so that the sum has the same bits wherever they run. A team (param.WorkerTeam) is
// the consecutive workers below one node of the tree, and siblings are two teams with the same parent. A team's push
// bears the number and the term of its first worker, and has the terms of the rest in Others.
//
// A method relays if only the first round of each epoch is a pass over the rows, and worker 0 alone carries sums
// between the ranges in the others. Keys are the numbers of parameters, and a ColumnPartition lists them by range.

// FullBatchGroup is the state machine of a trainer's workers under a full-batch method. They go through each
// round together: the first one pulls for all, their contributions are added along the tree of param.WorkerTeam,
// and each team pushes once. A range accepts or rejects a team's contribution as a whole. After a rejection
// each member repeats the round alone, and the ranges ignore duplicates. Under a method with kind.Method.Relays, all
// members but worker 0 go from one pass straight to the next.
//
// A FullBatchGroup has no goroutines and is not safe for concurrent use. Requests may be retried any number
// of times. A fullBatchDriver steps it, and so does the simulation in test/sim. A round consists of Begin, Pulled for
// each range, Add or AddTeam for the members, Push, and Pushed or Rejected for each push.
type FullBatchGroup struct {
	// workers is the number of workers of the whole job, which gives the shape of the tree.
	workers int
	// stride is the number of rounds in an epoch if the method relays, and otherwise 1. Workers other than 0 take part
	// only in the rounds that are multiples of it.
	stride param.Round
	// members has all members, in the order of their IDs.
	members []*GroupMember
	// present has the members that take part in the current round, in the same order. It is empty between Push and
	// Begin.
	present []*GroupMember
	// front pulls for all members, under the ID and the term of the first one that is present.
	front *Worker
	// sum has the round's contributions that wait for those of their sibling teams.
	sum *param.TreeSum[*Contribution]
	// unmerged has the round's contributions that are pushed as they are: the sum of all workers, those from AddTeam,
	// and those of members that push alone.
	unmerged []*Contribution
	// pushes has the pushes that are not yet acknowledged.
	pushes []*exchange.Request
	// deferred has the pushes whose values Complete has yet to compute. A method defers them (Contribution.Deferred),
	// so that the part for one range can travel while the next is computed.
	deferred map[*exchange.Request]*Contribution
}

// GroupMember is a worker in a FullBatchGroup, under one term.
type GroupMember struct {
	// ID is the number of the worker.
	ID param.Worker
	// Term is the term of its assignment.
	Term param.Term
	// Round is its next round.
	Round param.Round
	// Until is the round before which its assignment ends.
	Until param.Round
	// Leaves says that it takes part in no further round, and leaves once its pushes are acknowledged.
	Leaves bool
	// alone says that it must push this round separately, since its team's contribution was rejected.
	alone bool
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
func (g *FullBatchGroup) advance(m *GroupMember, round param.Round) {
	m.Round = round
	m.alone = false
	for m.ID > 0 && m.Round%g.stride != 0 && !m.ended() {
		m.Round++
	}
}

// Join adds a member, or replaces the one with its ID. The caller must then restart the round with Begin.
func (g *FullBatchGroup) Join(m GroupMember) {
	g.Drop(m.ID)
	g.advance(&m, m.Round)
	g.members = append(g.members, &m)
	slices.SortFunc(g.members, func(a, b *GroupMember) int { return int(a.ID) - int(b.ID) })
}

// Member returns the member of an ID, nil if there is none.
func (g *FullBatchGroup) Member(id param.Worker) *GroupMember {
	for _, m := range g.members {
		if m.ID == id {
			return m
		}
	}
	return nil
}

// Drop removes a member. The caller must then restart the round with Begin.
func (g *FullBatchGroup) Drop(id param.Worker) {
	g.members = slices.DeleteFunc(g.members, func(m *GroupMember) bool { return m.ID == id })
}

// Empty reports that there are no members.
func (g *FullBatchGroup) Empty() bool { return len(g.members) == 0 }

// RemoveLeavers removes and returns the members that leave and whose contributions are
// acknowledged.
func (g *FullBatchGroup) RemoveLeavers() (left []*GroupMember) {
	for _, m := range g.members {
		if g.leaves(m) {
			left = append(left, m)
		}
	}
	g.members = slices.DeleteFunc(g.members, g.leaves)
	return left
}

// HasLeavers reports whether there is a member for RemoveLeavers.
func (g *FullBatchGroup) HasLeavers() bool { return slices.ContainsFunc(g.members, g.leaves) }

// leaves reports whether a member is to leave, and has no push that awaits its acknowledgement.
func (g *FullBatchGroup) leaves(m *GroupMember) bool {
	// From also holds for the push of a team to which the member belongs.
	return m.Leaves && !slices.ContainsFunc(g.pushes, func(r *exchange.Request) bool { return r.From(m.ID) })
}

// Begin starts the round of the members that are furthest behind, and returns its pulls, or none if all members are
// leaving. It abandons a round in progress, except for its pushes. keys returns what the round pulls. Its argument last
// says that the members have reached the end of their assignments, and only wait for the final version.
func (g *FullBatchGroup) Begin(keys func(round param.Round, last bool) *ColumnPartition) []*exchange.Request {
	g.present = g.present[:0]
	for _, m := range g.members {
		if !m.Leaves && (len(g.present) == 0 || m.Round < g.present[0].Round) {
			g.present = append(g.present[:0], m)
		} else if !m.Leaves && m.Round == g.present[0].Round && m.ended() == g.present[0].ended() {
			g.present = append(g.present, m)
		}
	}
	if len(g.present) == 0 {
		return nil
	}
	g.sum = param.NewTreeSum[*Contribution](g.workers)
	g.unmerged = nil
	first := g.present[0]
	g.front.ID = first.ID
	g.front.Term = first.Term
	g.front.round = first.Round
	return g.front.Pull(keys(first.Round, first.ended()))
}

// ended reports whether the member has done all rounds of its assignment.
func (m *GroupMember) ended() bool { return m.Round >= m.Until }

// Present returns the members in the round, and whether they have reached the end of their assignments.
func (g *FullBatchGroup) Present() (members []*GroupMember, ended bool) {
	return g.present, len(g.present) > 0 && g.present[0].ended()
}

// Front returns the worker that holds the pulled values.
func (g *FullBatchGroup) Front() *Worker { return g.front }

// SkipPast takes a range's response before Pulled does. An empty one to a method that relays says that all ranges have
// completed the round. The members then leave it out, and SkipPast returns true: the caller must call Begin again.
func (g *FullBatchGroup) SkipPast(r *exchange.Request, values []float32) bool {
	// front.pulls has the round's unanswered pull to each range, so any other request is outdated.
	if g.stride == 1 || len(values) > 0 || len(g.present) == 0 || g.front.pulls[r.Range] != r || g.present[0].ended() {
		return false
	}
	for _, m := range g.present {
		g.advance(m, m.Round+1)
	}
	g.present = g.present[:0]
	return true
}

// Pulled takes a range's response, and reports whether all ranges have responded. That also acknowledges all pushes of
// earlier rounds.
func (g *FullBatchGroup) Pulled(r *exchange.Request, values []float32) (complete bool) {
	if len(g.present) == 0 || g.front.pulls[r.Range] != r {
		return false
	}
	g.front.Pulled(r.Range, r.Round, values)
	if !g.front.Complete() {
		return false
	}
	g.pushes = slices.DeleteFunc(g.pushes, func(p *exchange.Request) bool { return p.Round < r.Round })
	return true
}

// Contribution divides values for the round's keys among the ranges, and appends scalars to each part. change has one
// or more vectors, one after another, each with a value for every key.
func (g *FullBatchGroup) Contribution(change []float32, scalars []float64) *Contribution {
	return &Contribution{Parts: g.front.partition.parts(nil, change, scalars), Scalars: len(scalars)}
}

// Add takes the contribution of a member in the round.
func (g *FullBatchGroup) Add(m *GroupMember, x *Contribution) { g.add(m, x, (*Contribution).join) }

// add is like Add, but sums two teams' contributions with join. While join runs, other goroutines may use the group, so
// join can release the caller's lock.
func (g *FullBatchGroup) add(m *GroupMember, x *Contribution, join func(left, right *Contribution) *Contribution) {
	x.team = param.WorkerTeam{First: m.ID, Size: 1}
	if m.alone {
		g.unmerged = append(g.unmerged, x)
		return
	}
	// The sum is complete only if all of the job's workers are in it. Otherwise Push takes the teams that it has.
	if all, complete := g.sum.Add(x.team, x, join); complete {
		g.unmerged = append(g.unmerged, all)
	}
}

// Teams divides the members in the round into the largest teams. A member that pushes alone is a team by itself. exact
// says that the method's sums are the same in any order. Any run of consecutive workers is then a team, and otherwise
// only one that is a node of the tree (Valid).
func (g *FullBatchGroup) Teams(exact bool) (teams [][]*GroupMember) {
	for rest := g.present; len(rest) > 0; {
		size := 1
		for n, m := range rest {
			if m.alone || int(m.ID-rest[0].ID) != n {
				break
			}
			if exact || (param.WorkerTeam{First: rest[0].ID, Size: n + 1}).Valid(g.workers) {
				size = n + 1
			}
		}
		teams = append(teams, rest[:size])
		rest = rest[size:]
	}
	return teams
}

// AddTeam takes the contribution of one of the Teams, in place of those of its members.
func (g *FullBatchGroup) AddTeam(team []*GroupMember, x *Contribution) {
	x.team = param.WorkerTeam{First: team[0].ID, Size: len(team)}
	g.unmerged = append(g.unmerged, x)
}

// Push returns the pushes to be sent: one of each team to each range. The members that have contributed go on to the
// next round. The others are still in this one, for which the caller must call Begin again. If contributions may be
// Deferred, the caller must call Complete for each push before it sends that.
func (g *FullBatchGroup) Push() (requests []*exchange.Request) {
	// The Parts of the sum are the teams whose siblings have not contributed here, as when another trainer has them.
	for _, x := range append(g.unmerged, g.sum.Parts()...) {
		at := slices.IndexFunc(g.present, func(m *GroupMember) bool { return m.ID == x.team.First })
		team := g.present[at : at+x.team.Size]
		keys := x.finishParts(g.front.partition)
		for i, part := range x.Parts {
			r := &exchange.Request{
				Push:    true,
				Range:   param.RangeID(i),
				Worker:  team[0].ID,
				Term:    team[0].Term,
				Round:   team[0].Round,
				Offsets: keys.offsets[i],
				Change:  part,
				Refs:    x.Refs,
				Rows:    x.Rows,
				Loss:    x.Loss,
			}
			r.Others = buffer.Map(team[1:], func(m *GroupMember) param.Term { return m.Term })
			requests = append(requests, r)
			if x.Deferred != nil {
				g.deferred[r] = x
			}
		}
		for _, m := range team {
			g.advance(m, m.Round+1)
		}
	}
	if len(g.deferred) > 0 { // each trainer begins with another range, so that all servers receive all the time
		ranges := len(g.front.pulls)
		turn := func(r *exchange.Request) int { return (int(r.Range) + int(g.front.ID)*ranges/g.workers) % ranges }
		slices.SortStableFunc(requests, func(a, b *exchange.Request) int { return turn(a) - turn(b) })
	}
	g.present = g.present[:0]
	g.pushes = append(g.pushes, requests...)
	return requests
}

// Complete computes the values of a push if they were deferred, and reports whether they were.
func (g *FullBatchGroup) Complete(r *exchange.Request) bool {
	x := g.deferred[r]
	if x != nil {
		delete(g.deferred, r)
		x.Parts[r.Range] = x.Deferred(int(r.Range), runtime.GOMAXPROCS(0))
		r.Change = x.Parts[r.Range]
	}
	return x != nil
}

// Pushed takes a range's acknowledgement.
func (g *FullBatchGroup) Pushed(r *exchange.Request) {
	// Refs counts the users of the push's memory, which is reused after the last. It must be released only once.
	if r.Refs != nil && slices.Contains(g.pushes, r) {
		r.Refs.Release()
	}
	g.pushes = slices.DeleteFunc(g.pushes, func(p *exchange.Request) bool { return p == r })
}

// Rejected takes a range's rejection. If again is true the caller must restart the round: either a member has failed
// and was dropped, or a team was split up. It ignores the rejection of a request that is no longer outstanding.
func (g *FullBatchGroup) Rejected(r *exchange.Request) (failed *GroupMember, again bool) {
	if r.Push && !slices.Contains(g.pushes, r) || !r.Push && g.front.pulls[r.Range] != r {
		return nil, false
	}
	// A pull, or the push of a single worker, fails that worker, unless it has left or has a new term by now.
	if len(r.Others) == 0 {
		failed = g.Member(r.Worker)
		if failed == nil || failed.Term != r.Term {
			g.Pushed(r)
			return nil, false
		}
		g.Drop(r.Worker)
		return failed, true
	}
	g.pushes = slices.DeleteFunc(g.pushes, func(p *exchange.Request) bool { // the team's pushes to all ranges
		return p.Worker == r.Worker && p.Round == r.Round && p.Term == r.Term && slices.Equal(p.Others, r.Others)
	})
	// The rejection does not say which member caused it, so all go back to the round and push alone.
	for i, term := range append([]param.Term{r.Term}, r.Others...) {
		if m := g.Member(r.Worker + param.Worker(i)); m != nil && m.Term == term {
			m.Round = r.Round
			m.alone = true
			again = true
		}
	}
	return nil, again
}

// waitPhase returns the phase to which the present members' wait for the servers is accounted.
func (g *FullBatchGroup) waitPhase() timePhase {
	if len(g.pushes) > 0 {
		return pushing
	}
	return g.front.waitPhase()
}
