// Package topics builds the topic browser: one self-contained HTML file that shows an lda, nmf or lsi
// model in the manner of LDAvis (Sievert and Shirley, 2014). The command topics calls it.
//
// The main type is [Page]. [New] computes it from a saved model, [Page.AddDocuments] and [Page.SetTexts] add
// example documents, and [Page.Write] renders it. All figures are computed here; the page's script only
// draws them. A Page is not safe for concurrent use.
//
// Every kind of model is reduced to a distribution p(term|topic) and a share p(topic). For lda and nmf the
// distribution is proportional to the weights. For lsi it is their squares, which sum to 1, and the share is
// proportional to the squared singular value.
package topics

import (
	_ "embed"
	"encoding/json"
	"html/template"
	"io"
	"math"
	"strconv"

	"parley/internal/artifact"
	"parley/internal/report/explain"
)

// Page is the content of a topic browser. Its script reads it as JSON.
type Page struct {
	Name       string  `json:"name"` // of the job
	Kind       string  `json:"kind"`
	Signed     bool    `json:"signed"`     // weights may be negative
	Vocabulary int     `json:"vocabulary"` // the number of terms in the model
	Topics     []Topic `json:"topics"`
	Terms      []Term  `json:"terms"`   // only those that the page shows
	Salient    []int   `json:"salient"` // indexes into Terms, the most salient first
	// Scree is nil unless the model is lsi.
	Scree *Scree `json:"scree,omitempty"`
	// Documents is the number of rows that AddDocuments has seen.
	Documents int64 `json:"documents"`

	termName func(column int) string
}

// Scree is the data of a scree plot, with an element for each topic.
type Scree struct {
	Centered  bool      `json:"centered"`            // the shares are of the variance, and not of the squared norm
	Values    []number  `json:"values"`              // the singular values
	Explained []float64 `json:"explained,omitempty"` // as in explain.Triplet
}

func newScree(topics []explain.Topic, centered bool) *Scree {
	s := &Scree{Centered: centered}
	for _, t := range topics {
		s.Values = append(s.Values, number(t.SingularValue))
		if t.Explained != nil {
			s.Explained = append(s.Explained, *t.Explained)
		}
	}
	return s
}

// Topic is a topic on the page.
type Topic struct {
	Share number    `json:"share"`
	At    [2]number `json:"at"` // position on the map
	NPMI  *number   `json:"npmi,omitempty"`
	// Terms are those in any of the rankings.
	Terms []TopicTerm `json:"terms"`
	// Rankings has the most relevant terms for each λ from 0 to 1 in equal steps, as indexes into Terms.
	Rankings [][]int `json:"rankings"`
	// Examples has the documents with the highest scores, and those with the most negative ones.
	Examples [2][]Example `json:"examples"`

	norm float64 // Euclidean length of the weights
}

// TopicTerm is a term in a topic.
type TopicTerm struct {
	Term   int    `json:"t"` // index into Page.Terms
	Weight number `json:"w"` // p(term|topic), or the signed weight of lsi
	Joint  number `json:"p"` // p(term, topic)
}

// Term is a term with its main topics.
type Term struct {
	Name    string   `json:"name"`
	Overall number   `json:"p"`      // p(term)
	Topics  []int    `json:"topics"` // by descending share
	Shares  []number `json:"shares"` // p(topic|term), with the sign of the weight
}

// number is written with four significant digits, which halves the size of the file.
type number float64

// MarshalJSON implements json.Marshaler.
func (n number) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(n), 'g', 4, 64), nil
}

// New computes the page of a topic model, whose topics are those of [explain.Topics]. It reads the weights
// three times, and holds those of one topic at a time.
func New(m *artifact.Model, topics []explain.Topic) (*Page, error) {
	j, err := m.MadeBy()
	if err != nil {
		return nil, err
	}
	names, err := m.ColumnNames()
	if err != nil {
		return nil, err
	}
	file, err := m.Params()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	tensor := m.Layout().Tensors[0].Name
	t := &termTable{shares: sharesOf(topics), terms: int(m.Columns), signed: topics[0].Triplet != nil,
		read: func(dst []float32, topic int) error { return file.ReadFloat32(dst, tensor, int64(topic)*m.Columns) }}
	p := &Page{Name: j.Name, Kind: m.Kind, termName: func(column int) string { return m.FeatureName(names, int64(column)) }}
	if t.signed {
		p.Scree = newScree(topics, j.Model.Center)
	}
	return p, p.compute(t, maxPairs)
}

func sharesOf(topics []explain.Topic) []float64 {
	shares, sum := make([]float64, len(topics)), 0.0
	for k, t := range topics {
		if t.Triplet != nil {
			shares[k] = float64(t.SingularValue) * float64(t.SingularValue)
		} else {
			shares[k] = *t.Share
		}
		sum += shares[k]
	}
	for k := range shares {
		if sum > 0 {
			shares[k] /= sum
		}
	}
	return shares
}

// termTable gives access to the topics of a model.
type termTable struct {
	shares []float64 // p(topic)
	terms  int
	signed bool
	read   func(dst []float32, topic int) error
}

// each calls f with the weights of each topic and its p(term|topic), which is all zeros if the weights are.
func (t *termTable) each(f func(topic int, weights []float32, p []float64)) error {
	weights, p := make([]float32, t.terms), make([]float64, t.terms)
	for k := range t.shares {
		if err := t.read(weights, k); err != nil {
			return err
		}
		sum := 0.0
		for c, w := range weights {
			x := float64(w)
			if t.signed {
				x *= x
			}
			p[c] = x
			sum += x
		}
		if sum > 0 {
			scale := 1 / sum
			for c := range p {
				p[c] *= scale
			}
		}
		f(k, weights, p)
	}
	return nil
}

// compute sets all that depends on the model alone. pairs limits the work for the distances.
func (p *Page) compute(t *termTable, pairs int64) error {
	p.Signed, p.Vocabulary, p.Topics = t.signed, t.terms, make([]Topic, len(t.shares))
	overall, sizes := make([]float64, t.terms), newMagnitudes(t.terms)
	err := t.each(func(k int, weights []float32, given []float64) {
		squares := 0.0
		for c, x := range given {
			overall[c] += t.shares[k] * x
			squares += float64(weights[c]) * float64(weights[c])
		}
		sizes.add(given)
		p.Topics[k] = Topic{Share: number(t.shares[k]), norm: math.Sqrt(squares)}
	})
	if err != nil {
		return err
	}
	index, terms := newTermIndex(t.terms, len(t.shares), sizes.threshold(pairs)), newTermList(p, overall)
	err = t.each(func(k int, weights []float32, given []float64) {
		index.add(k, given)
		terms.rank(&p.Topics[k], weights, given)
	})
	if err != nil {
		return err
	}
	for k, at := range classicalMDS(index.divergences(), len(t.shares)) {
		p.Topics[k].At = at
	}
	terms.setSalient(index.saliency(t.shares, overall))
	return terms.setTopics(t)
}

// SetCoherence takes the NPMI of the topics that have one.
func (p *Page) SetCoherence(topics []explain.Topic) {
	for k, t := range topics {
		if t.Coherence != nil {
			p.Topics[k].NPMI = new(number(t.Coherence.NPMI))
		}
	}
}

var (
	//go:embed web/page.html
	pageHTML string
	//go:embed web/page.css
	pageCSS string
	//go:embed web/page.js
	pageJS string
)

// Write writes the page as HTML that loads nothing else.
func (p *Page) Write(w io.Writer) error { return p.write(w, "") }

// WriteLinked writes the page for a server that allows no inline code. It loads [Assets] from url+".css" and url+".js".
func (p *Page) WriteLinked(w io.Writer, url string) error { return p.write(w, url) }

// Assets returns the style sheet and the script of the page.
func Assets() (css, js string) { return pageCSS, pageJS }

func (p *Page) write(w io.Writer, assets string) error {
	data, err := json.Marshal(p) // escapes < and >, so no text can end the script element
	if err != nil {
		return err
	}
	layout, err := template.New("page").Parse(pageHTML)
	if err != nil {
		return err
	}
	return layout.Execute(w, map[string]any{"Name": p.Name, "Assets": assets, "Style": template.CSS(pageCSS), "Script": template.JS(pageJS), "Data": template.JS(data)})
}
