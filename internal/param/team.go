package param

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
)

// WorkerTeam is a run of consecutive workers whose contributions are summed first: the leaves below one
// node of a binary tree over all workers of the job. The shape of the tree depends only on the number of
// workers, so the sum has the same bits no matter who computes which part of it. Sums that are exact in any order need no
// tree, so any run of workers is a team for them: see NewExactSum.
type WorkerTeam struct {
	First Worker
	Size  int // the last team of a level may lack some
}

// full returns the number of leaves below the team's node.
func (t WorkerTeam) full() int { return 1 << bits.Len(uint(t.Size-1)) }

// Valid reports whether the team is a node of the tree over workers.
func (t WorkerTeam) Valid(workers int) bool {
	if t.Size < 1 || t.Size > workers || int64(t.First)+int64(t.Size) > int64(workers) {
		return false
	}
	return int(t.First)%t.full() == 0 && (t.Size == t.full() || int(t.First)+t.Size == workers)
}

// Sibling returns the team's sibling in the tree over workers, or false for the root.
func (t WorkerTeam) Sibling(workers int) (sibling WorkerTeam, some bool) {
	first := int(t.First)
	for n := t.full(); n < workers; n *= 2 {
		switch behind := first + n; {
		case first&n != 0:
			return WorkerTeam{Worker(first - n), n}, true
		case behind < workers:
			return WorkerTeam{Worker(behind), min(n, workers-behind)}, true
		}
	}
	return WorkerTeam{}, false
}

// Join returns the team of two siblings.
func (t WorkerTeam) Join(sibling WorkerTeam) WorkerTeam {
	return WorkerTeam{min(t.First, sibling.First), t.Size + sibling.Size}
}

// TreeSum sums the workers' contributions along their binary tree, in any order of arrival.
type TreeSum[T any] struct {
	workers int
	exact   bool
	parts   map[WorkerTeam]T // no two siblings
}

// NewTreeSum returns the empty sum over so many workers.
func NewTreeSum[T any](workers int) *TreeSum[T] {
	return &TreeSum[T]{workers: workers, parts: map[WorkerTeam]T{}}
}

// NewExactSum is like NewTreeSum, but for sums that are exact in any order. Any run of workers is a team, and
// neighboring teams are siblings. A trainer then pushes once, however many consecutive workers it has.
func NewExactSum[T any](workers int) *TreeSum[T] {
	return &TreeSum[T]{workers: workers, exact: true, parts: map[WorkerTeam]T{}}
}

// Takes reports whether Add takes a run of workers as a team.
func (s *TreeSum[T]) Takes(t WorkerTeam) bool {
	return t.Valid(s.workers) || s.exact && t.Size >= 1 && int64(t.First)+int64(t.Size) <= int64(s.workers)
}

// sibling returns a sibling of a team whose sum is waiting, if there is one.
func (s *TreeSum[T]) sibling(t WorkerTeam) (WorkerTeam, bool) {
	if !s.exact {
		sibling, _ := t.Sibling(s.workers)
		_, waits := s.parts[sibling]
		return sibling, waits
	}
	for other := range s.parts {
		if other.First+Worker(other.Size) == t.First || t.First+Worker(t.Size) == other.First {
			return other, true
		}
	}
	return WorkerTeam{}, false
}

// Add adds a team that is not in the sum yet, and combines siblings with add. When all workers are in, it returns the
// total and true, and the TreeSum is empty again.
func (s *TreeSum[T]) Add(t WorkerTeam, x T, add func(left, right T) T) (sum T, all bool) {
	for t.Size < s.workers {
		sibling, waits := s.sibling(t)
		if !waits {
			s.parts[t] = x
			return sum, false
		}
		other := s.parts[sibling]
		delete(s.parts, sibling)
		if sibling.First < t.First {
			x = add(other, x)
		} else {
			x = add(x, other)
		}
		t = t.Join(sibling)
	}
	return x, true
}

// Parts returns the sums that wait for those of siblings, by their first worker.
func (s *TreeSum[T]) Parts() (parts []T) {
	teams := slices.SortedFunc(maps.Keys(s.parts), func(a, b WorkerTeam) int { return cmp.Compare(a.First, b.First) })
	for _, t := range teams {
		parts = append(parts, s.parts[t])
	}
	return parts
}
