package topics

import (
	"cmp"
	"math"
	"slices"
)

const (
	rankedTerms   = 30   // in a bar chart
	lambdaSteps   = 20   // of the slider
	topicsPerTerm = 30   // at most
	minTermShare  = 0.01 // p(topic|term) below which a topic is not listed for a term
)

// scored is an index with a score.
type scored struct {
	index int
	score float64
}

// topList keeps the highest scores in descending order, as many as its capacity. The earlier one wins a tie.
type topList []scored

// offer reports whether the score entered the list.
func (l *topList) offer(index int, score float64) bool {
	s := *l
	if len(s) < cap(s) {
		s = append(s, scored{})
	} else if score <= s[len(s)-1].score {
		return false
	}
	i := len(s) - 1
	for ; i > 0 && s[i-1].score < score; i-- {
		s[i] = s[i-1]
	}
	s[i], *l = scored{index, score}, s
	return true
}

// termList chooses the terms of a page.
type termList struct {
	page      *Page
	overall   []float64   // p(term) by column
	ascending []int       // the columns with p(term) > 0, the rarest first
	columns   []int       // of page.Terms
	at        map[int]int // the inverse of columns
}

func newTermList(p *Page, overall []float64) *termList {
	l := &termList{page: p, overall: overall, at: map[int]int{}}
	for c, x := range overall {
		if x > 0 {
			l.ascending = append(l.ascending, c)
		}
	}
	slices.SortFunc(l.ascending, func(a, b int) int { return cmp.Or(cmp.Compare(overall[a], overall[b]), a-b) })
	p.Terms, p.Salient = []Term{}, []int{}
	return l
}

// indexOf returns the index of a column in the page's terms, and adds it if necessary.
func (l *termList) indexOf(column int) int {
	i, found := l.at[column]
	if !found {
		i = len(l.columns)
		l.at[column], l.columns = i, append(l.columns, column)
		l.page.Terms = append(l.page.Terms, Term{Name: l.page.termName(column), Overall: number(l.overall[column]), Topics: []int{}, Shares: []number{}})
	}
	return i
}

// candidate is a term that may be among the most relevant ones of a topic.
type candidate struct {
	column        int
	logP, logLift float64
}

// candidates discards most terms without taking a logarithm. A term is less relevant, for every λ, than one
// that is rarer overall and more probable in the topic, so it cannot be ranked if enough of those exist.
func (l *termList) candidates(given []float64) (all []candidate) {
	best := make(topList, 0, rankedTerms)
	for _, c := range l.ascending {
		if p := given[c]; p > 0 && best.offer(c, p) {
			all = append(all, candidate{c, math.Log(p), math.Log(p / l.overall[c])})
		}
	}
	slices.Reverse(all) // the likely winners first
	return all
}

// rank sets the terms of a topic, by
//
//	relevance = λ ln p(term|topic) + (1-λ) ln(p(term|topic) / p(term))
func (l *termList) rank(t *Topic, weights []float32, given []float64) {
	candidates, at := l.candidates(given), map[int]int{}
	t.Terms = []TopicTerm{}
	for step := range lambdaSteps + 1 {
		// All terms that occur in this topic alone have the same lift. A tiny λ orders them by probability.
		lambda, best := max(float64(step)/lambdaSteps, 1e-9), make(topList, 0, rankedTerms)
		for _, c := range candidates {
			best.offer(c.column, lambda*c.logP+(1-lambda)*c.logLift)
		}
		ranking := make([]int, len(best))
		for i, s := range best {
			c := s.index
			if _, found := at[c]; !found {
				weight := given[c]
				if l.page.Signed {
					weight = float64(weights[c])
				}
				at[c] = len(t.Terms)
				t.Terms = append(t.Terms, TopicTerm{l.indexOf(c), number(weight), t.Share * number(given[c])})
			}
			ranking[i] = at[c]
		}
		t.Rankings = append(t.Rankings, ranking)
	}
}

func (l *termList) setSalient(saliency []float64) {
	best := make(topList, 0, rankedTerms)
	for _, c := range slices.Backward(l.ascending) {
		best.offer(c, saliency[c])
	}
	for _, s := range best {
		l.page.Salient = append(l.page.Salient, l.indexOf(s.index))
	}
}

// setTopics finds the main topics of the chosen terms.
func (l *termList) setTopics(t *termTable) error {
	return t.each(func(k int, weights []float32, given []float64) {
		for i, c := range l.columns {
			if joint := t.shares[k] * given[c]; joint >= minTermShare*l.overall[c] {
				l.page.Terms[i].addTopic(k, math.Copysign(joint/l.overall[c], float64(weights[c])))
			}
		}
	})
}

func (t *Term) addTopic(topic int, share float64) {
	i := len(t.Shares)
	for i > 0 && math.Abs(float64(t.Shares[i-1])) < math.Abs(share) {
		i--
	}
	n := min(len(t.Shares)+1, topicsPerTerm)
	t.Topics, t.Shares = slices.Insert(t.Topics, i, topic)[:n], slices.Insert(t.Shares, i, number(share))[:n]
}
