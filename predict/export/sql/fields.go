package sql

import (
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
)

// nestedFields returns the inputs that may be fields of nested objects or arrays, such as user.age.
func nestedFields(m *artifact.Model, t *feature.Transform) (names []string) {
	j, err := m.MadeBy()
	for _, in := range t.Inputs() {
		if err == nil && j.Data.Train.RowFormat() == "jsonl" && strings.Contains(in.Name, ".") ||
			t.WholeVector(in.Name) != "" {
			names = append(names, in.Name)
		}
	}
	return names
}

// withFields returns a DuckDB subquery that adds an intermediate column for each of q.fields to a table. For a field
// such as user.age, the table may have a column of that name, or a struct, list or JSON column user. To handle both,
// the nested value is selected under the alias "user.age": DuckDB prefers a real column to an alias.
func (q *query) withFields(table string) string {
	var nested, chosen, names []string
	for i, field := range q.fields {
		pointer := "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(field)
		root, _, _ := strings.Cut(pointer, ".")
		names = append(names, fmt.Sprint("_parley_field", i))
		nested = append(nested, fmt.Sprintf("CASE WHEN json_exists(_parley_json, %s) THEN _parley_json ->> %s ELSE error(%s) END AS _parley_nested%d",
			q.quote(root), q.quote(strings.ReplaceAll(pointer, ".", "/")), q.quote("the table has no column "+field), i))
		chosen = append(chosen, fmt.Sprintf("_parley_nested%d AS %s, %[2]s AS %s", i, identifier(field), names[i]))
	}
	q.names = append(q.names, names...)
	return fmt.Sprintf("(SELECT _parley_row.*, %s\nFROM (SELECT _parley_row,\n    %s\nFROM (SELECT *,\n    %s\n"+
		"FROM (SELECT *, _parley_row, to_json(_parley_row) AS _parley_json FROM %s AS _parley_row))))",
		strings.Join(names, ", "), strings.Join(chosen, ",\n    "), strings.Join(nested, ",\n    "), table)
}
