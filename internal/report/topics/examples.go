package topics

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
)

const (
	examplesPerTopic = 5 // of each sign
	termsPerExample  = 12
	excerptLength    = 400  // in characters
	minScore         = 0.01 // below which a document is unrelated to a topic
)

// Example is a document that is typical of a topic.
type Example struct {
	Row int64 `json:"row"` // from 1
	// Score is the topic's share of the document for lda. Otherwise it is the signed length of the topic's
	// component of the document, relative to the document's length; for lsi that is their cosine.
	Score number   `json:"score"`
	Terms []string `json:"terms,omitempty"` // those with the largest values, unless there is a text
	Text  string   `json:"text,omitempty"`
}

// AddDocuments considers documents as examples. vectors has the topic vector of each row. Of documents with
// the same score only the first is kept, since they are almost always duplicates.
func (p *Page) AddDocuments(rows *batch.CSR, vectors []float64) {
	for i := range rows.Rows() {
		p.Documents++
		columns, values, _ := rows.Known(i, p.Vocabulary)
		length := math.Sqrt(linalg.SumSquares(values))
		if length == 0 {
			continue
		}
		var terms []string
		for k, score := range vectors[i*len(p.Topics):][:len(p.Topics)] {
			t := &p.Topics[k]
			if p.Kind != "lda" {
				score *= t.norm / length
			}
			list := &t.Examples[0]
			if score < 0 {
				list = &t.Examples[1]
			}
			at, duplicate := slices.BinarySearchFunc(*list, math.Abs(score), func(e Example, size float64) int {
				return cmp.Compare(size, math.Abs(float64(e.Score)))
			})
			if duplicate || at == examplesPerTopic || math.Abs(score) < minScore {
				continue
			}
			if terms == nil {
				terms = p.topTerms(columns, values)
			}
			*list = slices.Insert(*list, at, Example{Row: rows.FirstRow + int64(i) + 1, Score: number(score), Terms: terms})
			*list = (*list)[:min(len(*list), examplesPerTopic)]
		}
	}
}

func (p *Page) topTerms(columns []uint32, values []float32) []string {
	best := make(topList, 0, termsPerExample)
	for j, c := range columns {
		best.offer(int(c), math.Abs(float64(values[j])))
	}
	return buffer.Map(best, func(s scored) string { return p.termName(s.index) })
}

// SetTexts replaces the terms of the examples by excerpts. It calls read once, which must pass the text of each
// of the rows to found, if there is one. Rows count from 0, and ascend.
func (p *Page) SetTexts(read func(rows []int64, found func(row int64, text []byte)) error) error {
	examples := map[int64][]*Example{}
	for k := range p.Topics {
		for _, list := range p.Topics[k].Examples {
			for i := range list {
				examples[list[i].Row-1] = append(examples[list[i].Row-1], &list[i])
			}
		}
	}
	return read(slices.Sorted(maps.Keys(examples)), func(row int64, text []byte) {
		if short := excerpt(string(text)); short != "" {
			for _, e := range examples[row] {
				e.Text, e.Terms = short, nil
			}
		}
	})
}

// excerpt returns the beginning of a text as one line.
func excerpt(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	line := []rune(strings.Join(words, " "))
	if len(line) > excerptLength {
		return string(line[:excerptLength]) + "…"
	}
	return string(line)
}
