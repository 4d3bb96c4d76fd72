package libsvm

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/rows/table"
)

// explain returns an error code and a reason for a malformed line, given without its newline. It runs only for bad
// rows, so it favours clear messages over speed.
func (p *Parser) explain(line []byte) (code, reason string) {
	line = bytes.TrimSuffix(line, []byte{'\r'})
	text, _, _ := bytes.Cut(line, []byte{'#'})
	if binary(text) {
		return "binary", "is binary data, not libsvm text: give rows such as 1 3:0.5 7:1" + table.EncodingHint(line)
	}
	tokens := strings.FieldsFunc(string(text), func(r rune) bool { return r == ' ' || r == '\t' })
	if len(tokens) == 0 {
		return "row", "is not a valid row" // not reached: such a line is blank
	}
	if strings.Contains(tokens[0], "::") {
		return "label", `has "::" between its cells, like the MovieLens tables: use the format csv, and name the columns`
	}
	code, reason = p.explainTokens(tokens)
	isTable := len(tokens) > 2 || len(tokens) == 2 && code == "label"
	if isTable && !bytes.ContainsAny(text, ":|") {
		reason += " (for a table with spaces between its cells, use the format spaces)"
	}
	return code, reason
}

// explainTokens is explain for the words of a line, of which there is at least one.
func (p *Parser) explainTokens(tokens []string) (code, reason string) {
	if labelled := !strings.Contains(tokens[0], ":"); labelled {
		if reason := table.ExplainNumber("label", tokens[0], ""); reason != "" {
			return "label", reason
		}
		tokens = tokens[1:]
	} else if !p.Unlabeled {
		return "label", "missing label: the row begins with the feature " + table.Quote(tokens[0])
	}
	if p.Queries && len(tokens) > 0 && isQuery.MatchString(tokens[0]) {
		tokens = tokens[1:]
	}
	seen := map[int64]bool{}
	for _, token := range tokens {
		id, reason := p.explainFeature(token, seen)
		if reason != "" {
			return "feature", reason
		}
		seen[id] = true
	}
	return "row", "is not a valid row" // not reached: the fuzz test compares with what Parse takes
}

// explainFeature returns the feature's id, or what is wrong with it.
func (p *Parser) explainFeature(token string, seen map[int64]bool) (int64, string) {
	name, value, colon := strings.Cut(token, ":")
	switch {
	case name == "qid" && colon && p.Queries:
		return 0, fmt.Sprintf("%s: a row takes one qid, with only digits, directly after its label", table.Quote(token))
	case name == "qid" && colon:
		return 0, fmt.Sprintf("%s: qid is only for ranking: train with model.loss=lambdarank, or remove the qid tokens", table.Quote(token))
	case !colon:
		return 0, fmt.Sprintf("feature %s has no colon: write id:value", table.Quote(token))
	case !isDigits.MatchString(name):
		return 0, fmt.Sprintf("feature %s has no id: write id:value, with an integer id", table.Quote(token))
	}
	if id, _, twice := strings.Cut(value, ":"); twice && isDigits.MatchString(id) {
		return 0, fmt.Sprintf("feature %s has a field as in libffm (field:id:value), but not all features do: use one notation for all of them", table.Quote(token))
	}
	id, err := strconv.ParseInt(name, 10, 64)
	switch {
	case err != nil:
		return 0, fmt.Sprintf("feature id %s is too large: ids must be below 2^63, so renumber the features", table.Quote(name))
	case id > MaxID && p.HashBits == 0:
		return 0, fmt.Sprintf("feature id %s exceeds the limit of %d: use feature hashing (data.hash.bits) or renumber the features", table.Quote(name), MaxID)
	case id == 0 && p.Base == OneBased && p.HashBits == 0 && !p.SkipsZero:
		return 0, fmt.Sprintf("feature id 0 in %s, but the training data is one-based: number the features the same way", table.Quote(token))
	case seen[id]:
		return 0, fmt.Sprintf("feature id %s is repeated: an id may occur only once per row, so merge the two", table.Quote(name))
	case value == "":
		return 0, fmt.Sprintf("feature %s has no value", table.Quote(token))
	}
	return id, table.ExplainNumber("value", value, "")
}

var isDigits, isQuery = regexp.MustCompile(`^[0-9]+$`), regexp.MustCompile(`^qid:[0-9]+$`)

// binary reports whether a line has bytes that do not occur in text.
func binary(line []byte) bool {
	isControl := func(c byte) bool { return c < ' ' && c != '\t' && c != '\r' || c == 0x7F }
	return slices.ContainsFunc(line, isControl) || !utf8.Valid(line)
}
