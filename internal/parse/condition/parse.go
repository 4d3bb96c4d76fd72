package condition

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// Column is a column that a condition may name.
type Column struct {
	Name string
	Kind Kind
}

// maxLength is how many bytes a condition may have, so that its parentheses cannot use up the stack.
const maxLength = 1 << 16

// Parse reads a condition. These are its rules, with words in any case:
//
//	condition = all { or all }
//	all       = part { and part }
//	part      = not part | ( condition ) | column test
//	test      = = value | != value | <> value | < value | <= value | > value | >= value
//	          | is [not] null | [not] in ( value {, value} ) | [not] between value and value
//	value     = 'text' | number | true | false
//	column    = name | "name" | `name`
//
// Errors are Invalid and say at which character something is wrong.
func Parse(text string, columns []Column) (*Condition, error) {
	return (&parser{text: text, all: columns}).parse()
}

func (p *parser) parse() (*Condition, error) {
	text := p.text
	if len(text) > maxLength {
		return nil, param.Errorf(param.Invalid, "the condition has %d bytes, more than the limit of %d", len(text), maxLength)
	}
	p.condition = new(Condition)
	p.next()
	p.condition.root = p.parseOr()
	if p.token.kind != end {
		p.fail("expected AND, OR or the end of the condition")
	}
	return p.condition, p.err
}

// parser parses a condition with one token of lookahead. After an error, it only yields the token end.
type parser struct {
	text      string
	at        int // the offset after the current token
	token     token
	all       []Column
	open      bool // the columns are unknown, so any name is accepted and added to all
	condition *Condition
	err       error
}

// token is a keyword, a name, an operator or a literal.
type token struct {
	kind tokenKind
	text string // without quotes
	at   int    // where it begins
}

type tokenKind uint8

const (
	end    tokenKind = iota
	word             // an unquoted name or a keyword
	name             // a name in double quotes or backticks
	quoted           // a string in single quotes
	number
	sign
)

// is reports whether the token is one of the given keywords or operators.
func (t token) is(any ...string) bool {
	return (t.kind == word || t.kind == sign) && slices.ContainsFunc(any, func(s string) bool { return strings.EqualFold(s, t.text) })
}

// fail notes that something else belongs where the token is.
func (p *parser) fail(wanted string) {
	if p.err != nil {
		return
	}
	found := "the end"
	if p.token.at < len(p.text) {
		found = table.Quote(p.text[p.token.at:])
	}
	p.err = param.Errorf(param.Invalid, "character %d, %s: %s", utf8.RuneCountInString(p.text[:p.token.at])+1, found, wanted)
	p.token.kind, p.at = end, len(p.text)
}

// next reads a token.
func (p *parser) next() {
	rest := strings.TrimLeftFunc(p.text[p.at:], unicode.IsSpace)
	p.token = token{at: len(p.text) - len(rest)}
	size := 0
	switch first, _ := utf8.DecodeRuneInString(rest); {
	case rest == "":
	case strings.ContainsRune("'\"`", first):
		size = p.quoted(rest)
	case first >= '0' && first <= '9' || strings.ContainsRune("+-.", first):
		p.token.kind = number
		size = len(rest) - len(strings.TrimLeft(rest, "+-.0123456789eE"))
		p.token.text = rest[:size]
	case isLetter(first):
		p.token.kind = word
		if size = strings.IndexFunc(rest, func(r rune) bool { return !isLetter(r) && !unicode.IsDigit(r) }); size < 0 {
			size = len(rest)
		}
		p.token.text = rest[:size]
	default:
		p.token.kind, size = sign, 1
		if len(rest) > 1 && slices.Contains([]string{"!=", "<>", "<=", ">="}, rest[:2]) {
			size = 2
		}
		p.token.text = rest[:size]
	}
	if p.err == nil {
		p.at = p.token.at + size
	}
}

func isLetter(r rune) bool { return r == '_' || unicode.IsLetter(r) }

// quoted reads a quoted string or name, in which a doubled quote stands for one, and returns its length in the input.
func (p *parser) quoted(rest string) int {
	quote := rest[:1]
	if p.token.kind = name; quote == "'" {
		p.token.kind = quoted
	}
	for at := 1; ; at += 2 {
		length := strings.Index(rest[at:], quote)
		if length < 0 {
			p.fail("the quote is not closed")
			return 0
		}
		if at += length; !strings.HasPrefix(rest[at+1:], quote) {
			p.token.text = strings.ReplaceAll(rest[1:at], quote+quote, quote)
			return at + 1
		}
	}
}

// accept consumes the token if it is one of the given keywords or operators.
func (p *parser) accept(any ...string) bool {
	if !p.token.is(any...) {
		return false
	}
	p.next()
	return true
}

func (p *parser) expect(s string) {
	if !p.accept(s) {
		p.fail("expected " + strings.ToUpper(s))
	}
}

func (p *parser) parseOr() *exprNode {
	n := p.parseAnd()
	for p.accept("or") {
		n = &exprNode{kind: or, left: n, right: p.parseAnd()}
	}
	return n
}

func (p *parser) parseAnd() *exprNode {
	n := p.parseTerm()
	for p.accept("and") {
		n = &exprNode{kind: and, left: n, right: p.parseTerm()}
	}
	return n
}

func (p *parser) parseTerm() *exprNode {
	if p.accept("not") {
		return &exprNode{kind: not, left: p.parseTerm()}
	}
	if p.accept("(") {
		n := p.parseOr()
		p.expect(")")
		return n
	}
	return p.parsePredicate(p.column())
}

// column reads the name of a column. An exact match is preferred; otherwise case is ignored.
func (p *parser) column() (at int, k Kind) {
	if p.token.kind != word && p.token.kind != name || p.token.is("and", "or", "in", "is", "between", "null") {
		p.fail("expected a column name, ( or NOT")
		return 0, ""
	}
	i := slices.IndexFunc(p.all, func(c Column) bool { return c.Name == p.token.text })
	if i < 0 && p.open {
		i, p.all = len(p.all), append(p.all, Column{p.token.text, untyped})
	}
	if i < 0 {
		i = slices.IndexFunc(p.all, func(c Column) bool { return strings.EqualFold(c.Name, p.token.text) })
	}
	if i < 0 {
		names := buffer.Map(p.all, func(c Column) string { return c.Name })
		p.fail("there is no such column; the columns are " + strings.Join(names, ", "))
		return 0, ""
	}
	if p.all[i].Kind == "" {
		p.fail("columns of this type are not supported")
		return 0, ""
	}
	p.next()
	if at = slices.Index(p.condition.Columns, i); at < 0 {
		at, p.condition.Columns = len(p.condition.Columns), append(p.condition.Columns, i)
	}
	return at, p.all[i].Kind
}

// signs are the operators that compare a column with a value.
var signs = map[string]outcomeSet{"=": equal, "!=": less | greater, "<>": less | greater, "<": less, "<=": less | equal, ">": greater, ">=": greater | equal}

// parsePredicate reads what is said of a column.
func (p *parser) parsePredicate(column int, k Kind) *exprNode {
	if s := signs[p.token.text]; s != 0 && p.token.kind == sign {
		p.next()
		if s == equal && p.token.is("=") {
			p.fail("expected a value: write = instead of ==")
		}
		return p.compare(column, k, s)
	}
	if p.accept("is") {
		negate := p.accept("not")
		p.expect("null")
		return negatedIf(negate, &exprNode{kind: isNull, column: column})
	}
	negate := p.accept("not")
	switch {
	case p.accept("in"):
		p.expect("(")
		tests := []*exprNode{p.compare(column, k, equal)}
		for p.accept(",") {
			tests = append(tests, p.compare(column, k, equal))
		}
		p.expect(")")
		if k == untyped && p.err == nil {
			tests = gatherLiterals(tests)
		}
		n := tests[0]
		for _, test := range tests[1:] {
			n = &exprNode{kind: or, left: n, right: test}
		}
		return negatedIf(negate, n)
	case p.accept("between"):
		n := &exprNode{kind: and, left: p.compare(column, k, greater|equal)}
		p.expect("and")
		n.right = p.compare(column, k, less|equal)
		return negatedIf(negate, n)
	}
	p.fail("expected = != < <= > >= IN, BETWEEN or IS NULL after a column")
	return nil
}

func negatedIf(negate bool, n *exprNode) *exprNode {
	if negate {
		return &exprNode{kind: not, left: n}
	}
	return n
}

// compare reads the value that a column is compared with.
func (p *parser) compare(column int, k Kind, s outcomeSet) *exprNode {
	l, wrong := newLiteral(p.token, k)
	if k == untyped {
		l, wrong = untypedLiteral(p.token)
	}
	switch {
	case p.err != nil:
		return nil
	case k == Bytes:
		p.fail("bytes cannot be compared: use IS NULL or IS NOT NULL")
	case p.token.is("null"):
		p.fail("nothing is equal to null: use IS NULL or IS NOT NULL")
	case wrong != "" && k == untyped:
		p.fail("expected " + wrong)
	case wrong != "":
		p.fail("the column has " + string(k) + ": write " + wrong)
	}
	p.next()
	return &exprNode{kind: compare, column: column, signs: s, literal: l}
}
