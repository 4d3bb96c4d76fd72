package explain

import (
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Topic is a topic of a model. It has a Triplet if the model is lsi, and else a Share.
type Topic struct {
	Topic int `json:"topic"` // from 0
	*Triplet
	// Share is its part of the training data: of the tokens for lda, and of the sum of W·H for nmf.
	Share *float64 `json:"share,omitempty"`
	Terms []Weight `json:"terms"` // those with the weights farthest from 0
	// Coherence is of the terms in a corpus, nil where there is none.
	Coherence *Coherence `json:"coherence,omitempty"`
}

// Triplet describes a topic of lsi.
type Triplet struct {
	SingularValue float32 `json:"singular_value"`
	Residual      float32 `json:"residual"` // ‖Aᵀu - σv‖/σ₁
	// Explained is σ²/‖A‖², the topic's share of the squared norm of the training rows, or with model.center of their
	// variance. It is nil in all topics of a model whose ‖A‖² is unknown.
	Explained *float64 `json:"explained,omitempty"`
}

// Coherence tells how much the terms of a topic go together in documents: the mean
// over their pairs of
//
//	u_mass  ln((D(a,b) + 1) / D(b)), b the heavier term (Mimno et al. 2011)
//	npmi    ln(p(a,b) / (p(a)·p(b))) / -ln p(a,b), -1 for terms that are never
//	        together (Bouma 2009)
//
// with D the number of documents that have the terms, and p its share.
type Coherence struct {
	UMass float64 `json:"u_mass"`
	NPMI  float64 `json:"npmi"`
}

// RequireTopics returns an Invalid error unless m is a topic model.
func RequireTopics(m *artifact.Model) error {
	if err := RefuseRecommender(m); err != nil {
		return err
	}
	if !kind.Of(m.Kind).HasTopics() {
		return param.Errorf(param.Invalid, "%s is a %s model, which has no topics: use one of kind lsi, lda or nmf", m.Dir(), m.Kind)
	}
	return nil
}

// RefuseRecommender returns an Invalid error for a model that ranks items, and so has neither predictions nor topics.
func RefuseRecommender(m *artifact.Model) error {
	if !kind.Of(m.Kind).Recommends {
		return nil
	}
	return param.Errorf(param.Invalid, "%s is an %s model, which ranks items: use parley recommend, with --like for similar items, "+
		"or parley model export --to npz for its vectors", m.Dir(), m.Kind)
}

// Topics returns the topics of a model with at most top terms each.
func Topics(m *artifact.Model, top int) ([]Topic, error) {
	names, err := m.ColumnNames()
	if err != nil {
		return nil, err
	}
	file, err := m.Params()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	topics, tensor := make([]Topic, m.Sizes().Components), m.Layout().Tensors[0].Name
	sums, errs := make([]float64, len(topics)), make([]error, len(topics))
	const topicsPerBuffer = 8
	parallel.Spans(len(topics), topicsPerBuffer, len(topics)*int(m.Columns), func(lo, hi int) {
		row := make([]float32, m.Columns)
		for k := lo; k < hi; k++ {
			errs[k] = file.ReadFloat32(row, tensor, int64(k)*m.Columns)
			topics[k].Terms, sums[k] = topTerms(row, top)
		}
	})
	for k, t := range topics {
		if errs[k] != nil {
			return nil, errs[k]
		}
		topics[k].Topic = k
		for i := range t.Terms {
			t.Terms[i].Feature = m.FeatureName(names, t.Terms[i].Column)
		}
	}
	if m.Layout().Tensor("singular_values") != nil {
		if err := setTriplets(topics, file); err != nil {
			return nil, err
		}
		return topics, setExplained(topics, m)
	}
	return topics, setShares(topics, sums, file)
}

// topTerms returns up to top of a topic's weights, those farthest from 0, and the sum of all.
func topTerms(row []float32, top int) (terms []Weight, sum float64) {
	terms, least := []Weight{}, float32(0)
	for c, v := range row {
		sum += float64(v)
		if v > least || -v > least {
			terms = insert(terms, Weight{Column: int64(c), Weight: v}, top)
			least = cutoff(terms, top)
		}
	}
	return terms, sum
}

func setTriplets(topics []Topic, file *artifact.TensorFile) error {
	values, err := file.Float32("singular_values")
	if err != nil {
		return err
	}
	residuals, err := file.Float32("residuals")
	if err != nil {
		return err
	}
	for k := range topics {
		topics[k].Triplet = &Triplet{SingularValue: values[k], Residual: residuals[k]}
	}
	return nil
}

// setExplained divides the training metric explained, which is Σσ²/‖A‖², among the topics. It skips an updated model,
// whose metric is that of the new rows alone, while its singular values include the earlier rows.
func setExplained(topics []Topic, m *artifact.Model) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	if j.Data.Weight != nil && !j.Run.WeightsSVD() { // the solver ignored the weights, and took rows of weight 0 for zeros
		return nil
	}
	squares := buffer.Map(topics, func(t Topic) float64 { return float64(t.SingularValue) * float64(t.SingularValue) })
	if total, sum := m.Metrics.Train["explained"], linalg.Sum(squares); j.Model.Init == "" && total > 0 && sum > 0 {
		for k, square := range squares {
			topics[k].Explained = new(total * square / sum)
		}
	}
	return nil
}

// setShares sets each topic's Share in proportion to the sum of its weights, given in sums, times its entry in the
// tensor topic_totals. It overwrites sums.
func setShares(topics []Topic, sums []float64, file *artifact.TensorFile) error {
	totals, err := file.Float32("topic_totals")
	if err != nil {
		return err
	}
	all := 0.0
	for k := range sums {
		sums[k] *= float64(totals[k])
		all += sums[k]
	}
	for k := range topics {
		if topics[k].Share = &sums[k]; all > 0 {
			sums[k] /= all
		}
	}
	return nil
}

// CoherenceCounter counts the document frequencies and co-occurrences of the terms of topics.
type CoherenceCounter struct {
	topics    []Topic
	at        map[uint32][]topicTerm // of a column
	terms     [][]int64              // by topic and term
	pairs     [][]int64              // by topic, of terms i < j at i*n+j
	documents int64
	present   [][]int
}

// topicTerm is the position of a term in a topic.
type topicTerm struct{ topic, term int }

// NewCoherenceCounter counts for the topics' terms.
func NewCoherenceCounter(topics []Topic) *CoherenceCounter {
	c := &CoherenceCounter{topics: topics, at: map[uint32][]topicTerm{}, present: make([][]int, len(topics))}
	for k, t := range topics {
		for i, w := range t.Terms {
			c.at[uint32(w.Column)] = append(c.at[uint32(w.Column)], topicTerm{k, i})
		}
		c.terms, c.pairs = append(c.terms, make([]int64, len(t.Terms))), append(c.pairs, make([]int64, len(t.Terms)*len(t.Terms)))
	}
	return c
}

// Add counts documents: rows whose nonzeros are terms.
func (c *CoherenceCounter) Add(rows *batch.CSR) {
	for i := range rows.Rows() {
		c.documents++
		for k := range c.present {
			c.present[k] = c.present[k][:0]
		}
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			if rows.Values[j] == 0 {
				continue
			}
			for _, p := range c.at[rows.Columns[j]] {
				c.present[p.topic] = append(c.present[p.topic], p.term)
			}
		}
		for k, terms := range c.present {
			n := len(c.topics[k].Terms)
			slices.Sort(terms)
			for x, a := range terms {
				c.terms[k][a]++
				for _, b := range terms[x+1:] {
					c.pairs[k][a*n+b]++
				}
			}
		}
	}
}

// Coherence returns the coherence of a topic in the documents added so far. It is nil unless at least two of the
// topic's terms occur in them.
func (c *CoherenceCounter) Coherence(topic int) *Coherence {
	n, pairs := len(c.terms[topic]), 0
	sum := Coherence{}
	share := func(d int64) float64 { return float64(d) / float64(c.documents) }
	for a := range n { // heavier than b
		for b := a + 1; b < n; b++ {
			da, db, both := c.terms[topic][a], c.terms[topic][b], c.pairs[topic][a*n+b]
			if da == 0 || db == 0 {
				continue
			}
			pairs++
			sum.UMass += math.Log(float64(both+1) / float64(da))
			switch {
			case both == 0:
				sum.NPMI--
			case both == c.documents: // both terms are in every document, which counts as an NPMI of 0
			default:
				sum.NPMI += math.Log(share(both)/(share(da)*share(db))) / -math.Log(share(both))
			}
		}
	}
	if pairs == 0 {
		return nil
	}
	return &Coherence{UMass: sum.UMass / float64(pairs), NPMI: sum.NPMI / float64(pairs)}
}
