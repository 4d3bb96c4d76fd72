package feature

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"

	"parley/internal/linalg/parallel"
	"parley/internal/rows/dictionary"
)

// Package json scans the text of a value twice more when a type encodes or decodes itself. For millions of categories
// that takes longer than a pass of training. So long lists of categories are replaced by placeholders before it sees
// them, and are written and parsed here, on several cores.

// longList is the number of categories from which a list is replaced.
const longList = 1 << 12

const valuesKey = `"values":[`

// placeholder returns the single category that stands for long list i, and its JSON.
func placeholder(i int) (name, text string) {
	number := strconv.Itoa(i)
	return "\x00list " + number, `"\u0000list ` + number + `"`
}

// marshalHead returns the JSON of a transformHead.
func marshalHead(head transformHead) ([]byte, error) {
	short := head
	short.Blocks = slices.Clone(head.Blocks)
	var lists [][]string
	for i, b := range head.Blocks {
		if len(b.Values) >= longList && !slices.ContainsFunc(b.Values, func(name string) bool { return !utf8.ValidString(name) }) {
			name, _ := placeholder(len(lists))
			short.Blocks[i].Values, lists = []string{name}, append(lists, b.Values)
		}
	}
	rest, err := json.Marshal(short)
	if err != nil || len(lists) == 0 {
		return rest, err
	}
	parts := make([][]byte, 2*len(lists))
	for i := range lists {
		_, text := placeholder(i)
		if bytes.Count(rest, []byte(text)) != 1 { // the data has a category or a column of that name
			return json.Marshal(head)
		}
		parts[2*i], rest, _ = bytes.Cut(rest, []byte(text))
	}
	parallel.Do(len(lists), len(lists)*longList*20, func(i int) {
		size := 0
		for _, name := range lists[i] {
			size += len(name) + len(`"",`)
		}
		text := make([]byte, 0, size)
		for _, name := range lists[i] {
			text = append(dictionary.AppendJSON(text, []byte(name)), ',')
		}
		parts[2*i+1] = text[:len(text)-1]
	})
	return slices.Concat(append(parts, rest)...), nil
}

// cutLongLists parses the long lists of categories in the JSON of a Transform, and returns them and the JSON with their
// placeholders. It only guesses where they are, so the caller must confirm that by restoreLongLists.
func cutLongLists(data []byte) (lists [][]string, short []byte) {
	var spans [][2]int
	for at := 0; ; {
		start := bytes.Index(data[at:], []byte(valuesKey+`"`))
		if start < 0 {
			break
		}
		start += at + len(valuesKey)
		length := bytes.Index(data[start:], []byte(`"]`))
		if length < 0 {
			break
		}
		if at = start + length + 1; length >= 3*longList {
			spans = append(spans, [2]int{start, at})
		}
	}
	parsed := make([][]string, len(spans))
	parallel.Do(len(spans), len(data), func(i int) {
		text := data[spans[i][0]:spans[i][1]]
		names := dictionary.ParseJSON(text, bytes.Count(text, []byte(`","`))+1)
		parsed[i] = names.FrozenStrings()
	})
	at := 0
	for i, names := range parsed {
		if len(names) > 0 {
			_, text := placeholder(len(lists))
			lists, short, at = append(lists, names), append(append(short, data[at:spans[i][0]]...), text...), spans[i][1]
		}
	}
	if at == 0 {
		return nil, data
	}
	return lists, append(short, data[at:]...)
}

// restoreLongLists replaces the placeholders by their lists, and reports whether there was exactly one for each.
func restoreLongLists(blocks []fittedFeature, lists [][]string) bool {
	for i, list := range lists {
		name, _ := placeholder(i)
		holds := func(b fittedFeature) bool { return len(b.Values) == 1 && b.Values[0] == name }
		at := slices.IndexFunc(blocks, holds)
		if at < 0 || slices.ContainsFunc(blocks[at+1:], holds) {
			return false
		}
		blocks[at].Values = list
	}
	return true
}
