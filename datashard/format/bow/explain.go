package bow

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/rows/table"
)

var isWhole = regexp.MustCompile(`^[0-9]+$`)

// explainHeader returns why a line of the header is not a valid number.
func explainHeader(line []byte, what string) string {
	if isBinary(line) {
		return notText
	}
	if reason := explainWhole("number of "+what, string(line)); reason != "" {
		return reason + " (the first three lines are the numbers of documents, words and counts)"
	}
	return "" // not reached: parse takes such a line
}

// explain returns why a line is not a valid word count. It runs at most once, so it favours clear messages over speed.
func (c *bagReader) explain(line []byte) string {
	if isBinary(line) {
		return notText
	}
	tokens := strings.FieldsFunc(string(line), func(r rune) bool { return r == ' ' || r == '\t' })
	if len(tokens) != 3 {
		return fmt.Sprintf("has %d fields: expected document, word and count, separated by spaces", len(tokens))
	}
	var n [3]uint64
	for i, what := range []string{"document", "word", "count"} {
		if reason := explainWhole(what, tokens[i]); reason != "" {
			return reason
		}
		n[i], _ = strconv.ParseUint(tokens[i], 10, 64)
	}
	document, word, times := n[0], n[1], n[2]
	switch {
	case document == 0, word == 0:
		return "document and word ids are one-based: add 1 to all ids"
	case document > c.documents:
		return fmt.Sprintf("document %d exceeds the %d that the header declares", document, c.documents)
	case word > c.words:
		return fmt.Sprintf("word %d exceeds the %d that the header declares", word, c.words)
	case times == 0:
		return fmt.Sprintf("count of word %d in document %d is 0: remove the line", word, document)
	case document < c.document:
		return fmt.Sprintf("document %d comes after %d: sort the lines by document", document, c.document)
	}
	return fmt.Sprintf("exceeds the %d counts that the header declares", c.counts)
}

// explainWhole returns why a token is not an integer that the function parse accepts.
func explainWhole(what, token string) string {
	switch {
	case !isWhole.MatchString(token):
		return fmt.Sprintf("%s %s is not an integer: write it in plain decimal digits", what, table.Quote(token))
	case len(token) > 18:
		return fmt.Sprintf("%s %s is too large: the limit is 18 digits", what, table.Quote(token))
	}
	return ""
}

// explainLabel returns why a token is not a valid label.
func explainLabel(token string) string {
	switch {
	case isBinary([]byte(token)):
		return "is binary data, not text: give one label per line"
	case !table.DecimalSyntax.MatchString(token):
		return fmt.Sprintf("label %s is not a number: write it in plain decimal digits", table.Quote(token))
	}
	return fmt.Sprintf("label %s is outside the range of 32-bit floats", table.Quote(token))
}

const notText = "is binary data, not a UCI bag of words: give a docword.txt, and if it is compressed, keep the suffix of its name"

// isBinary reports whether a line has bytes that do not occur in text.
func isBinary(line []byte) bool {
	isControl := func(c byte) bool { return c < ' ' && c != '\t' || c == 0x7F }
	return slices.ContainsFunc(line, isControl) || !utf8.Valid(line)
}
