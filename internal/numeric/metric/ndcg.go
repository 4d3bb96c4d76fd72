package metric

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// NDCGNames are the metrics of a model that ranks the rows of groups, and ndcgDepths the ranks that each looks at.
var (
	NDCGNames  = [...]string{"ndcg_at_10", "ndcg_at_5", "ndcg_at_1"}
	ndcgDepths = [...]int{Cutoff, 5, 1}
)

// MaxGrade is the highest relevance grade, as in LightGBM.
const MaxGrade = 30

// Gain returns 2^grade - 1, which is what a row adds to the discounted cumulative gain (DCG) at the first rank.
func Gain(grade float32) float32 { return float32(linalg.Exp(float64(float64(grade)*math.Ln2)) - 1) }

// Discount returns the factor of a gain at a rank, which counts from 0.
func Discount(rank int) float64 {
	if rank < len(discounts) {
		return discounts[rank]
	}
	return math.Ln2 / linalg.Log(float64(rank+2))
}

// Group has the rows of one group, such as the results of a query, in descending order of their gains.
type Group struct {
	Scores, Gains []float32

	weights float64  // the sum over the rows
	order   []uint64 // for each rank, the image of the score in the high half, and the scrambled row in the low half
	salt    uint32
}

// Reset removes all rows. key identifies the next group, and decides how its ties are broken.
func (g *Group) Reset(key uint64) {
	g.Scores, g.Gains, g.weights, g.salt = g.Scores[:0], g.Gains[:0], 0, uint32(key)
}

// Append adds a row, whose gain must not exceed that of the previous one.
func (g *Group) Append(score, gain, weight float32) {
	g.Scores, g.Gains, g.weights = append(g.Scores, score), append(g.Gains, gain), g.weights+float64(weight)
}

// Weight returns the mean sample weight of the rows.
func (g *Group) Weight() float64 { return g.weights / float64(len(g.Gains)) }

// Multiplying by scramble, which is 2³² divided by the golden ratio, spreads consecutive rows evenly over the integers.
// Multiplying by unscramble reverses that.
const scramble, unscramble = 0x9E3779B9, 0x144CBC89

// Sort ranks the rows by descending score. Rows with equal scores get an order that does not favor any grade.
func (g *Group) Sort() {
	g.order = buffer.Resize(g.order, len(g.Scores))
	for i, score := range g.Scores {
		bits := math.Float32bits(score + 0)              // -0 becomes 0
		descending := bits ^ ^uint32(int32(bits)>>31)>>1 // negative scores already descend as their bits ascend
		g.order[i] = uint64(descending)<<32 | uint64(uint32(i)*scramble+g.salt)
	}
	slices.Sort(g.order)
}

// At returns the row that Sort has given a rank.
func (g *Group) At(rank int) int { return int((uint32(g.order[rank]) - g.salt) * unscramble) }

// IdealDCG returns the DCG of the first depth ranks in the best order.
func (g *Group) IdealDCG(depth int) (sum float64) {
	for rank, gain := range g.Gains[:min(depth, len(g.Gains))] {
		sum += float64(float64(gain) * discounts[rank])
	}
	return sum
}

// NDCG returns the normalized DCG of the first depth ranks of a sorted group that has a relevant row. Rows with equal
// scores share their mean gain, as in scikit-learn, so the result does not depend on the order of the data.
func (g *Group) NDCG(depth int) float64 {
	dcg := 0.0
	for rank := 0; rank < min(depth, len(g.order)); {
		first, gains := rank, 0.0
		for ; rank < len(g.order) && g.order[rank]>>32 == g.order[first]>>32; rank++ {
			gains += float64(g.Gains[g.At(rank)])
		}
		dcg += float64(gains / float64(rank-first) * linalg.Sum(discounts[first:min(rank, depth)]))
	}
	return dcg / g.IdealDCG(depth)
}

// GroupSums holds the sufficient statistics of the NDCG of some groups. Groups without a relevant row are left out.
type GroupSums struct {
	Groups int64
	Weight float64
	NDCG   [len(NDCGNames)]float64
	Random float64 // is like NDCG[0], for rows in random order
}

// Merge adds other groups.
func (s *GroupSums) Merge(o *GroupSums) {
	s.Groups, s.Weight, s.Random = s.Groups+o.Groups, s.Weight+o.Weight, s.Random+o.Random
	linalg.AddScaled(s.NDCG[:], o.NDCG[:], 1)
}

// Metrics returns the weighted means of NDCGNames. Without groups it is empty.
func (s *GroupSums) Metrics() map[string]float64 {
	m := map[string]float64{}
	for i, name := range NDCGNames {
		if s.Weight > 0 {
			m[name] = s.NDCG[i] / s.Weight
		}
	}
	return m
}

// AddGroup sorts a group and adds it. The loss of each of its rows is 1 - NDCG@10.
func (s *Summary) AddGroup(g *Group) {
	s.become(Grades)
	s.Rows, s.Weight = s.Rows+int64(len(g.Gains)), s.Weight+g.weights
	if g.Gains[0] == 0 {
		return
	}
	g.Sort()
	one, gains := GroupSums{Groups: 1, Weight: g.Weight()}, 0.0
	for i, depth := range ndcgDepths {
		one.NDCG[i] = float64(one.Weight * g.NDCG(depth))
	}
	for _, gain := range g.Gains {
		gains += float64(gain)
	}
	rows := float64(len(g.Gains))
	one.Random = one.Weight * gains / rows * linalg.Sum(discounts[:min(Cutoff, len(g.Gains))]) / g.IdealDCG(Cutoff)
	s.Loss += float64(rows * (one.Weight - one.NDCG[0]))
	s.Groups.Merge(&one)
}

// AddGraded adds single rows with their scores and grades. They have no metrics, which need whole groups.
func (s *Summary) AddGraded(scores []float64, grades, weights []float32) {
	for i, score := range scores {
		s.addOrRecord(Outcome{Kind: Grades, Weight: weigh(1, weights, i), Prediction: score, Label: float64(grades[i])})
	}
}

// GradedRow is what NDCG needs of a row.
type GradedRow struct {
	Group               uint64
	Score, Gain, Weight float32
}

// InGroup returns the GradedRow of an outcome of the kind Grades.
func (o *Outcome) InGroup(group uint64) GradedRow {
	return GradedRow{group, float32(o.Prediction), Gain(float32(o.Label)), float32(o.Weight)}
}

// GroupsOf sorts rows in place, and yields each of their groups with its key. A Group is valid until the next one.
func GroupsOf(rows []GradedRow) iter.Seq2[uint64, *Group] {
	slices.SortFunc(rows, func(a, b GradedRow) int {
		if a.Group != b.Group {
			return cmp.Compare(a.Group, b.Group)
		}
		return cmp.Or(cmp.Compare(b.Gain, a.Gain), cmp.Compare(a.Score, b.Score), cmp.Compare(a.Weight, b.Weight))
	})
	return func(yield func(uint64, *Group) bool) {
		var g Group
		for i := 0; i < len(rows); {
			key := rows[i].Group
			for g.Reset(key); i < len(rows) && rows[i].Group == key; i++ {
				g.Append(rows[i].Score, rows[i].Gain, rows[i].Weight)
			}
			if !yield(key, &g) {
				return
			}
		}
	}
}
