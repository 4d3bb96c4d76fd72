package sql

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/feature"
)

// term is an SQL expression.
type term struct {
	text  string
	stage int // the last one whose columns it uses; 0 for the input table
}

func (t term) String() string { return t.text }

// sqlf formats an expression of terms and plain values.
func sqlf(format string, args ...any) term {
	t := term{text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if used, ok := arg.(term); ok {
			t.stage = max(t.stage, used.stage)
		}
	}
	return t
}

// list puts a separator between terms.
func list(separator string, terms []term) (all term) {
	texts := make([]string, len(terms))
	for i, t := range terms {
		texts[i], all.stage = t.text, max(all.stage, t.stage)
	}
	all.text = strings.Join(texts, separator)
	return all
}

// join is list for an associative operator. It groups the terms, since databases limit the depth of an expression.
func join(operator string, terms []term) term {
	const group = 32
	if len(terms) <= group {
		return list(operator, terms)
	}
	var groups []term
	for some := range slices.Chunk(terms, group) {
		groups = append(groups, sqlf("(%s)", list(operator, some)))
	}
	return join(operator, groups)
}

// number returns a literal that is read as exactly x. Without an exponent DuckDB would read a decimal.
func number(x float64) term {
	text := strconv.FormatFloat(x, 'g', -1, 64)
	if !strings.Contains(text, "e") && (x != math.Trunc(x) || math.Abs(x) > math.MaxInt32) {
		text += "e0"
	}
	return term{text: text}
}

// query collects the intermediate columns of a statement. Each stage computes columns from those of the
// stages before it.
type query struct {
	*dialect
	rules   feature.CellRules
	hashed  *hashedWeights  // nil without hashing
	fields  []string        // for DuckDB, the inputs that may be nested: see withFields
	stages  [][]string      // items of select lists
	names   []string        // of all intermediate columns
	known   map[string]term // their names by their expressions
	blocks  []string        // for PostgreSQL, the joins before the stages: see addBlock
	invalid []term          // conditions under which predict rejects a row
}

// let returns a column that has the value of an expression.
func (q *query) let(value term) term {
	column, ok := q.known[value.text]
	if ok {
		return column
	}
	column = term{fmt.Sprint("_parley", len(q.names)+1), value.stage + 1}
	if value.stage == len(q.stages) {
		q.stages = append(q.stages, nil)
	}
	q.stages[value.stage] = append(q.stages[value.stage], value.text+" AS "+column.text)
	q.known[value.text], q.names = column, append(q.names, column.text)
	return column
}

// reject makes the outputs NULL where a condition is true.
func (q *query) reject(condition term) {
	if condition = sqlf("(%s)", condition); !slices.Contains(q.invalid, condition) {
		q.invalid = append(q.invalid, condition)
	}
}

// statement returns the SELECT, without a semicolon so that it can be a subquery.
func (q *query) statement(table string, outputs []output) string {
	items := make([]string, len(outputs))
	for i, o := range outputs {
		if len(q.invalid) > 0 {
			o.value = sqlf("CASE WHEN %s THEN NULL ELSE %s END", q.let(join("\n      OR ", q.invalid)), o.value)
		}
		if items[i] = o.value.text + " AS prediction"; i > 0 {
			items[i] = o.value.text + " AS " + identifier(o.name)
		}
	}
	if q.postgres {
		return q.lateral(table, strings.Join(items, ",\n  "))
	}
	return q.nested(table, strings.Join(items, ",\n  "))
}

// nested makes each stage a subquery. These are projections, so DuckDB keeps the order of the rows.
func (q *query) nested(table, outputs string) string {
	if len(q.fields) > 0 {
		table = q.withFields(table)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "SELECT * EXCLUDE (%s),\n  %s\n", strings.Join(q.names, ", "), outputs)
	for _, items := range slices.Backward(q.stages) {
		fmt.Fprintf(&b, "FROM (SELECT *,\n    %s\n", strings.Join(items, ",\n    "))
	}
	fmt.Fprintf(&b, "FROM %s AS input%s\n", table, strings.Repeat(")", len(q.stages)))
	return b.String()
}

// lateral makes each stage a lateral join, since PostgreSQL cannot leave columns out of *. OFFSET 0 keeps it from
// copying an expression to each of its uses.
func (q *query) lateral(table, outputs string) string {
	return fmt.Sprintf("SELECT input.*,\n  %s\nFROM %s AS input\n%s%s", outputs, table, strings.Join(q.blocks, ""), q.joins())
}

// blockFeatures is the number of features whose intermediate columns surely fit into PostgreSQL's 1,664.
const blockFeatures = 40

// newBlock returns an empty query for addBlock.
func (q *query) newBlock() *query {
	return &query{dialect: q.dialect, rules: q.rules, hashed: q.hashed, known: map[string]term{}}
}

// addBlock wraps the stages of inner in a single lateral join, so that their intermediate columns do not count against
// the column limit of q. It returns a column of q for each of some values of inner.
func (q *query) addBlock(inner *query, values []term) (columns []term) {
	name := fmt.Sprint("_parley_block", len(q.blocks)+1)
	items := []string{fmt.Sprintf("%s AS %s_invalid", join(" OR ", append(inner.invalid, term{text: "false"})), name)}
	for k, value := range values {
		columns = append(columns, term{text: fmt.Sprintf("%s_%d", name, k)})
		items = append(items, fmt.Sprintf("%s AS %s", value, columns[k]))
	}
	q.reject(term{text: name + "_invalid"})
	q.blocks = append(q.blocks, fmt.Sprintf("CROSS JOIN LATERAL (SELECT\n    %s\nFROM (SELECT) AS _parley_row\n%sOFFSET 0) AS %s\n", strings.Join(items, ",\n    "), inner.joins(), name))
	return columns
}

// joins returns the lateral joins of the stages.
func (q *query) joins() string {
	const mostColumns = 1000
	var b strings.Builder
	n := 0
	for _, stage := range q.stages {
		for items := range slices.Chunk(stage, mostColumns) {
			n++
			step := strings.Join(items, ",\n    ")
			// PostgreSQL may memoize a lateral join. The cache key has a column for each reference to an earlier step,
			// and the query fails if there are too many. A reference to a JSON value, which cannot be hashed, prevents
			// memoization.
			if strings.Count(step, "_parley")+strings.Count(step, "input.") > mostColumns {
				fmt.Fprintf(&b, "CROSS JOIN (SELECT CAST('0' AS JSON) AS _parley_json OFFSET 0) AS _parley_uncached%d\n", n)
				step += fmt.Sprintf("\n  WHERE _parley_uncached%d._parley_json IS NOT NULL", n)
			}
			fmt.Fprintf(&b, "CROSS JOIN LATERAL (SELECT\n    %s\n  OFFSET 0) AS _parley_step%d\n", step, n)
		}
	}
	return b.String()
}
