package feature

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"parley/internal/linalg/parallel"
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
	var lists []*categoryList
	for i, b := range head.Blocks {
		if b.Values.len() >= longList {
			name, _ := placeholder(len(lists))
			short.Blocks[i].Values, lists = categoriesOf([]string{name}), append(lists, b.Values)
		}
	}
	rest, err := json.Marshal(short)
	if err != nil || len(lists) == 0 {
		return rest, err
	}
	// The lists are measured first, so that each can be written straight to its place.
	sizes, work := make([]int, len(lists)), len(lists)*longList*20
	parallel.Do(len(lists), work, func(i int) { sizes[i] = lists[i].jsonSize() })
	const tailBytes = 32 // so that MarshalJSON appends the number of columns without a copy
	total := len(rest) + tailBytes
	for _, size := range sizes {
		total += size
	}
	whole, places := make([]byte, 0, total), make([][]byte, len(lists))
	for i, size := range sizes {
		_, text := placeholder(i)
		before, after, _ := bytes.Cut(rest, []byte(text))
		if bytes.Count(rest, []byte(text)) != 1 { // the data has a category or a column of that name
			return json.Marshal(head)
		}
		whole = append(whole, before...)
		places[i], whole, rest = whole[len(whole):], whole[:len(whole)+size], after
	}
	parallel.Do(len(lists), work, func(i int) { lists[i].appendJSON(places[i]) })
	return append(whole, rest...), nil
}

// listEnd returns the position of the first quote that a closing bracket follows, or -1. It looks for the bracket, which
// is much rarer.
func listEnd(text []byte) int {
	for at := 1; at < len(text); at++ {
		next := bytes.IndexByte(text[at:], ']')
		if next < 0 {
			break
		}
		if at += next; text[at-1] == '"' {
			return at - 1
		}
	}
	return -1
}

// cutLongLists parses the long lists of categories in the JSON of a Transform, and returns them and the JSON with their
// placeholders. The lists refer to data.
// It only guesses where they are, so the caller must confirm that by restoreLongLists.
func cutLongLists(data []byte) (lists []*categoryList, short []byte) {
	var spans [][2]int
	for at := 0; ; {
		start := bytes.Index(data[at:], []byte(valuesKey+`"`))
		if start < 0 {
			break
		}
		start += at + len(valuesKey)
		length := listEnd(data[start:])
		if length < 0 {
			break
		}
		if at = start + length + 1; length >= 3*longList {
			spans = append(spans, [2]int{start, at})
		}
	}
	parsed := make([]*categoryList, len(spans))
	parallel.Do(len(spans), len(data), func(i int) { parsed[i] = parseCategories(data[spans[i][0]:spans[i][1]]) })
	at := 0
	for i, names := range parsed {
		if names != nil {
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
func restoreLongLists(blocks []fittedFeature, lists []*categoryList) bool {
	for i, list := range lists {
		name, _ := placeholder(i)
		holds := func(b fittedFeature) bool { return b.Values.len() == 1 && b.Values.at(0) == name }
		at := slices.IndexFunc(blocks, holds)
		if at < 0 || slices.ContainsFunc(blocks[at+1:], holds) {
			return false
		}
		blocks[at].Values = list
	}
	return true
}
