package bow

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// gensimLine matches a line of gensim's Dictionary.save_as_text: an id, a word and its document frequency.
var gensimLine = regexp.MustCompile(`^(?<id>\d{1,18})\t(?<word>.*)\t\d+$`)

// idLines match the other ways to write a word with its id, and perhaps a count, in the order in which they are tried.
var idLines = []*regexp.Regexp{
	regexp.MustCompile(`^(?<id>\d{1,18})[ ,](?<word>.+)[ ,]\d+$`),
	regexp.MustCompile(`^(?<id>\d{1,18})[\t ,]+(?<word>.+)$`),
	regexp.MustCompile(`^(?<word>.+?)[\t ,]+(?<id>\d{1,18})[\t ,]+\d+$`),
	regexp.MustCompile(`^(?<word>.+?)[\t ,]+\d+[\t ,]+(?<id>\d{1,18})$`),
	regexp.MustCompile(`^(?<word>.+?)[\t ,]+(?<id>\d{1,18})$`),
}

// countLines match a word before or after a number, such as its count or its weight.
var countLines = []*regexp.Regexp{
	regexp.MustCompile(`^(?<word>.+?)[\t ,]+-?\d[-+.\deE]*$`),
	regexp.MustCompile(`^-?\d[-+.\deE]*[\t ,]+(?<word>.+)$`),
}

// maxColumnsPerWord bounds the gaps between ids, whose columns need memory although the file does not mention them.
const maxColumnsPerWord = 100

// numberedWords are the words of a file, and the id of each.
type numberedWords struct {
	words []string
	ids   []int64
}

// matchAll returns the parts of lines that all match a pattern, and otherwise false. The pattern may lack the id.
func matchAll(pattern *regexp.Regexp, lines []string) (all numberedWords, ok bool) {
	word, id := pattern.SubexpIndex("word"), pattern.SubexpIndex("id")
	for _, line := range lines {
		parts := pattern.FindStringSubmatch(line)
		if parts == nil {
			return all, false
		}
		all.words = append(all.words, parts[word])
		if id >= 0 {
			n, _ := strconv.ParseInt(parts[id], 10, 64) // the pattern has few enough digits
			all.ids = append(all.ids, n)
		}
	}
	return all, len(lines) > 0
}

// gensimWords reads the lines of a dictionary of gensim, of which the first may have the number of documents.
func gensimWords(lines []string) (numberedWords, bool) {
	if len(lines) > 0 && strings.Trim(lines[0], "0123456789") == "" {
		lines = lines[1:]
	}
	return matchAll(gensimLine, lines)
}

// namedColumns returns the number of columns that the lines of a file name.
func namedColumns(lines []string) int64 {
	if gensim, ok := gensimWords(lines); ok {
		return slices.Max(gensim.ids) + 1
	}
	return int64(len(lines))
}

// withIDs returns the names of the columns if the lines of a file have their ids, and otherwise nil. Those of gensim
// count from 0. Any other numbers are ids if they number the columns from 0 or 1.
func withIDs(lines []string, name string, columns int64) ([]string, error) {
	gensim, isGensim := gensimWords(lines)
	if isGensim && gensim.fit(0, columns) {
		return gensim.inOrder(0, columns), nil
	}
	if isGensim && (len(gensim.words) < len(lines) || int64(len(lines)) != columns) {
		return nil, gensim.misfit(name, columns)
	}
	for _, pattern := range slices.Concat([]*regexp.Regexp{gensimLine}, idLines) {
		all, ok := matchAll(pattern, lines)
		for base := int64(0); ok && base <= 1; base++ {
			if int64(len(lines)) == columns && all.fit(base, columns) {
				return all.inOrder(base, columns), nil
			}
		}
	}
	return nil, nil
}

// fit reports whether the words and the ids are distinct, and the largest id is that of the last column. A dictionary
// with fewer ids was filtered after the documents were written, which has renumbered its words.
func (w numberedWords) fit(base, columns int64) bool {
	ids := slices.Compact(slices.Sorted(slices.Values(w.ids)))
	_, again := repeated(w.words)
	return again == 0 && len(ids) == len(w.ids) && ids[0] >= base && ids[len(ids)-1]-base == columns-1 &&
		columns <= maxColumnsPerWord*int64(len(ids))
}

// inOrder returns the words by their columns. A column without a word is named after its id.
func (w numberedWords) inOrder(base, columns int64) []string {
	names := make([]string, columns)
	for i, id := range w.ids {
		names[id-base] = w.words[i]
	}
	for column, name := range names {
		if name == "" {
			names[column] = fmt.Sprintf("(id %d)", int64(column)+base)
		}
	}
	return names
}

// misfit says why a dictionary of gensim does not name the columns.
func (w numberedWords) misfit(name string, columns int64) error {
	const advice = "save the dictionary with which the corpus was written, after any filter_extremes"
	_, again := repeated(w.words)
	switch largest := slices.Max(w.ids); {
	case again > 0:
		return param.Errorf(param.Invalid, "%s: word %s is repeated: words must be unique",
			name, table.Quote(w.words[again]))
	case largest >= columns:
		return param.Errorf(param.Invalid, "%s: has more words than the documents, which have %d: %s, and pass it to "+
			"serialize as id2word", name, columns, advice)
	case largest < columns-1:
		return param.Errorf(param.Invalid, "%s: has ids up to %d, but the documents have %d words: %s",
			name, largest, columns, advice)
	}
	return param.Errorf(param.Invalid, "%s: its ids are repeated, or most are left out: %s", name, advice)
}

// withoutCounts returns the words of lines that have no ids. unsure says that they have other numbers or fields. Lines
// such as "pixel 1" and "pixel 2" are names as a whole.
func withoutCounts(lines []string) (words []string, unsure bool) {
	for _, pattern := range countLines {
		all, ok := matchAll(pattern, lines)
		if _, again := repeated(all.words); ok && again == 0 && len(lines) > 1 {
			return all.words, true
		}
	}
	return lines, slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "\t") })
}
