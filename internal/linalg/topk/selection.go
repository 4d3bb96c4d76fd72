package topk

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// selection collects the k best items of a query.
type selection struct {
	Query
	norm  float32
	best  *[]Scored // the best items so far; once there are k, a heap with the worst at the root
	floor float32   // the score to beat: that of the worst of the k items, or -Inf while there are fewer

	// These are set when the first quantized panel is scanned.
	rounded *roundedQuery
	scratch []float32 // for the vector of an item
}

func newSelection(q Query, k int, result *[]Scored) *selection {
	*result = make([]Scored, 0, k)
	return &selection{Query: q, norm: Norm(q.Vector), best: result, floor: float32(math.Inf(-1))}
}

// underflow is a margin for all bounds on a score, since relative error bounds fail where float32 underflows.
const underflow = 1e-30

// excludes reports whether every item with at most the given norm must score below the selection's floor.
func (s *selection) excludes(norm float32) bool {
	const rounding = 1.001 // covers the float32 error of a dot product, dim·2⁻²⁴, up to 16,000 elements
	return s.floor > underflow && s.norm*norm*rounding < s.floor
}

// admits reports whether the query may be answered with an item.
func (s *selection) admits(item uint32) bool {
	return item != None && (s.Admits == nil || s.Admits(item))
}

// offer adds those of the items that the query admits and whose scores are among the best so far.
func (s *selection) offer(items []uint32, scores []float32) {
	for i := 0; i < len(scores); i++ {
		i += linalg.FirstAtLeast(scores[i:], s.floor)
		if i < len(scores) && s.admits(items[i]) {
			s.add(Scored{items[i], scores[i]})
		}
	}
}

func (s *selection) add(item Scored) {
	heap := *s.best
	if len(heap) < cap(heap) {
		heap = append(heap, item)
		*s.best = heap
		if len(heap) < cap(heap) {
			return
		}
		slices.SortFunc(heap, func(a, b Scored) int { return Compare(b, a) })
	} else if item.beats(heap[0]) {
		replaceWorst(heap, item)
	}
	s.floor = heap[0].Score
}

func replaceWorst(heap []Scored, item Scored) {
	at := 0
	for child := 1; child < len(heap); child = 2*at + 1 {
		if child+1 < len(heap) && heap[child].beats(heap[child+1]) {
			child++
		}
		if heap[child].beats(item) {
			break
		}
		heap[at] = heap[child]
		at = child
	}
	heap[at] = item
}
