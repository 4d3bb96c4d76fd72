package text

import (
	"bytes"
	"encoding/json"
	"math"
	"regexp"
	"slices"

	"parley/internal/rows/dictionary"
)

// This file writes and reads the JSON arrays of a Vectorizer's terms and factors by hand. Package json takes ten times
// as long, allocates a string for each term, and grows its buffers by huge copies during which the goroutine cannot be
// preempted (see dictionary.Grow).
const (
	termsKey   = `,"terms":[`
	factorsKey = `,"factors":[`
	unseenKey  = `,"unseen":`
)

// mostRemembered limits the caches that map factors to their JSON text and back. Caching pays because terms with the
// same document frequency have the same factor, so that few factors are distinct.
const mostRemembered = 1 << 16

// numberTexts formats factors as JSON, and caches the results. The zero value is ready for use.
type numberTexts struct {
	known map[uint64][]byte // the cached texts, keyed by math.Float64bits
	last  uint64
	text  []byte // the text of last, the most recently formatted number
}

// of returns the JSON of a finite number.
func (t *numberTexts) of(x float64) []byte {
	bits := math.Float64bits(x)
	if bits == t.last && t.text != nil {
		return t.text
	}
	if t.last, t.text = bits, t.known[bits]; t.text == nil {
		if t.known == nil || len(t.known) == mostRemembered {
			t.known = map[uint64][]byte{}
		}
		t.text, _ = json.Marshal(x)
		t.known[bits] = t.text
	}
	return t.text
}

// lastMember matches the final member of a Vectorizer's JSON. An array directly before it must be in the outermost
// object, and so cannot be part of a nested one.
var lastMember = regexp.MustCompile(`^` + unseenKey + `[0-9.e+-]+}$`)

// cutArrays parses the arrays of terms and factors in a Vectorizer's JSON, and returns the remaining JSON as rest. If
// they are not laid out exactly as MarshalJSON writes them, it returns data unchanged, for package json to parse.
func cutArrays(data []byte) (terms dictionary.List, factors []float64, rest []byte) {
	head, list, found := bytes.Cut(data, []byte("]"+factorsKey))
	list, tail, _ := bytes.Cut(list, []byte("]"))
	if !found || !lastMember.Match(tail) {
		return dictionary.List{}, nil, data
	}
	if factors = parseNumbers(list); factors == nil {
		return dictionary.List{}, nil, data
	}
	head, list, found = bytes.Cut(head, []byte(termsKey))
	if !found {
		return dictionary.List{}, factors, slices.Concat(head, []byte("]"), tail)
	}
	if terms = dictionary.ParseJSON(list, len(factors)); terms.Len() == 0 {
		return dictionary.List{}, nil, data
	}
	return terms, factors, slices.Concat(head, tail)
}

// parseNumbers parses JSON numbers with commas between them. It returns nil for anything else.
func parseNumbers(list []byte) []float64 {
	numbers, known := make([]float64, 0, bytes.Count(list, []byte(","))+1), map[string]float64{}
	var last []byte
	var x float64
	for text := range bytes.SplitSeq(list, []byte(",")) {
		if last == nil || !bytes.Equal(text, last) {
			var ok bool
			if x, ok = known[string(text)]; !ok {
				if json.Unmarshal(text, &x) != nil {
					return nil
				}
				if len(known) < mostRemembered {
					known[string(text)] = x
				}
			}
			last = text
		}
		numbers = append(numbers, x)
	}
	return numbers
}
