package text

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
)

const vectorizerVersion = 1

type vectorizerHead struct {
	Version   int      `json:"version"`
	Options   Options  `json:"options"`
	Of        string   `json:"of"` // the kind of input, as in sourceNames
	Documents uint64   `json:"documents"`
	Columns   []uint32 `json:"columns,omitempty"`
}

// vectorizerJSON is the JSON form of a Vectorizer. Numbers round-trip exactly.
type vectorizerJSON struct {
	vectorizerHead
	Terms   []string  `json:"terms,omitempty"`
	Factors []float64 `json:"factors,omitempty"`
	Unseen  float64   `json:"unseen"`
}

var sourceNames = [...]string{nothing: "nothing", documents: "documents", hashed: "hashed documents", bags: "bags of words"}

// MarshalJSON returns v with its options.
func (v *Vectorizer) MarshalJSON() ([]byte, error) { return v.JSONBetween(nil, nil) }

// JSONBetween returns before, the JSON of v, and after, concatenated in a single allocation. The JSON is the same as
// package json would write for a vectorizerJSON.
func (v *Vectorizer) JSONBetween(before, after []byte) ([]byte, error) {
	head, err := json.Marshal(vectorizerHead{vectorizerVersion, v.options, sourceNames[v.source], v.documents, v.columns})
	if err != nil {
		return nil, err
	}
	var numbers numberTexts
	size := len(before) + len(head) + len(termsKey+factorsKey+unseenKey) + len(numbers.of(v.unseen)) + len(after)
	for _, factor := range v.factors {
		size += len(numbers.of(factor)) + 1
	}
	size += v.terms.Bytes() + 3*v.terms.Len()
	// size/64 leaves room for escaped characters.
	b := append(append(make([]byte, 0, size+size/64), before...), head[:len(head)-1]...)
	if v.terms.Len() > 0 {
		b = append(b, termsKey...)
		for i := range v.terms.Len() {
			b = append(dictionary.AppendJSON(b, v.terms.Key(i)), ',')
		}
		b[len(b)-1] = ']'
	}
	if len(v.factors) > 0 {
		b = append(b, factorsKey...)
		for _, factor := range v.factors {
			text := numbers.of(factor)
			b = append(append(dictionary.Grow(b, len(text)+1), text...), ',')
		}
		b[len(b)-1] = ']'
	}
	b = append(append(b, unseenKey...), numbers.of(v.unseen)...)
	return append(append(b, '}'), after...), nil
}

// UnmarshalJSON replaces v by the Vectorizer that MarshalJSON encoded. On invalid data it returns a param.Corrupt
// error, and leaves v unchanged.
func (v *Vectorizer) UnmarshalJSON(data []byte) error {
	terms, factors, rest := cutArrays(data)
	var s vectorizerJSON
	d := json.NewDecoder(bytes.NewReader(rest))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return param.Errorf(param.Corrupt, "text vectorizer: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return param.Errorf(param.Corrupt, "text vectorizer: unexpected data after the end")
	}
	if terms.Len() == 0 {
		terms = dictionary.ListOf(s.Terms)
	}
	if factors == nil {
		factors = s.Factors
	}
	read := &Vectorizer{options: s.Options, documents: s.Documents, terms: terms, columns: s.Columns, factors: factors, unseen: s.Unseen}
	if fault := s.fault(read); fault != "" {
		return param.Errorf(param.Corrupt, "text vectorizer: %s", fault)
	}
	read.prepare()
	*v = *read
	return nil
}

// fault validates s and the Vectorizer v that was built from it, and sets v.source. It returns a description of the
// first problem, or "".
func (s *vectorizerJSON) fault(v *Vectorizer) string {
	named := slices.Index(sourceNames[:], s.Of)
	switch {
	case s.Version != vectorizerVersion:
		return fmt.Sprintf("version %d, but this program reads %d", s.Version, vectorizerVersion)
	case s.Options.check() != nil:
		return s.Options.check().Error()
	case named < 0:
		return "of " + strconv.Quote(s.Of) + " is not known"
	}
	v.source = inputKind(named)
	if !v.plausible() {
		return "it does not fit its options"
	}
	if !ascendingTerms(&v.terms) || !buffer.Ascending(v.columns) {
		return "terms or columns are not sorted"
	}
	if len(v.factors) != v.terms.Len()+len(v.columns) || slices.ContainsFunc(v.factors, notFactor) || notFactor(v.unseen) {
		return "each term or column must have one finite, non-negative IDF factor"
	}
	return ""
}

// plausible reports whether v has exactly the fields that its kind of input (v.source) requires.
func (v *Vectorizer) plausible() bool {
	fits := (v.documents > 0) == (v.source != nothing)
	switch v.source {
	case nothing:
		return fits && v.terms.Len() == 0 && len(v.columns) == 0 && !v.options.CountsNeedFit()
	case documents:
		return fits && v.options.HashBits == 0 && v.terms.Len() > 0 && len(v.columns) == 0 && v.unseen == 0
	case hashed:
		bits, n := v.options.HashBits, len(v.columns)
		return fits && bits > 0 && v.terms.Len() == 0 && n > 0 && int64(v.columns[n-1]) < param.HashedColumns(bits)
	}
	return fits && v.terms.Len() == 0 && len(v.columns) > 0
}

// ascendingTerms reports that the terms are sorted and distinct, and that none is empty.
func ascendingTerms(terms *dictionary.List) bool {
	var last []byte
	for i := range terms.Len() {
		term := terms.Key(i)
		if string(term) <= string(last) {
			return false
		}
		last = term
	}
	return true
}

func notFactor(f float64) bool { return !(f >= 0) || math.IsInf(f, 1) }
