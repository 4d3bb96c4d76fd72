// Package neo4j reads nodes, relationships and query results from Neo4j, through the server's HTTP
// API, or through its Query API where the former is absent, as on Aura. Neither has snapshots or
// range scans, so there is one part, and concurrent writes may be visible.
package neo4j

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/rest"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

const defaultDatabase = "neo4j"

// defaultPort returns the port of an address that has none.
func defaultPort(address string) string {
	at, err := url.Parse(address)
	switch {
	case err != nil || at.Scheme != "neo4j+s":
		return "7474"
	case strings.HasSuffix(at.Hostname(), ".neo4j.io"): // Aura
		return "443"
	}
	return "7473"
}

// Columns that each node or relationship has beside its properties.
const idColumn, startColumn, endColumn = "_id", "_start", "_end"

// Table is a label with its nodes, a type with its relationships, or a query.
type Table struct {
	server    *rest.Server
	database  string
	queryAPI  bool // the server has no transactional HTTP API
	statement string
	columns   []string // that are wanted
	positions []int    // where they are in a row
	order     string   // the column of order, whose value is the last one in a row; or ""
}

// Open asks the server for the columns. Errors are Invalid if the address, the login or the
// request is wrong.
func Open(ctx context.Context, r store.Request) (_ store.Table, err error) {
	server, err := rest.New(r.URL.Full(), defaultPort(r.URL.Full()))
	if err != nil {
		return nil, err
	}
	if server.User == "" { // use the same variables as cypher-shell
		server.User, server.Password = os.Getenv("NEO4J_USERNAME"), os.Getenv("NEO4J_PASSWORD")
	}
	t := &Table{server: server, database: cmp.Or(server.Path, defaultDatabase), order: r.Order}
	defer func() {
		if err != nil {
			t.Close()
		}
	}()
	if r.Query == "" {
		return t, t.findTable(ctx, &r)
	}
	return t, t.findQuery(ctx, &r)
}

// findQuery notes a query and its columns.
func (t *Table) findQuery(ctx context.Context, r *store.Request) error {
	switch {
	case r.Table != "":
		return t.server.Invalid("table and query are mutually exclusive: a query names its own labels")
	case r.Where != "":
		return t.server.Invalid("where: write the condition in the query")
	case r.Order != "":
		return t.server.Invalid("order: write ORDER BY in the query")
	}
	t.statement = r.Query
	columns, err := t.run(ctx, "explain "+r.Query, func([]json.RawMessage) error { return nil })
	if err != nil {
		return err
	}
	if len(columns) == 0 {
		return t.server.Invalid("query: it has no columns: end it with RETURN")
	}
	return t.choose(columns, r.Select)
}

// choose notes the wanted columns.
func (t *Table) choose(columns, wanted []string) (err error) {
	if t.positions, err = store.Choose(t.server.Address, "select", columns, wanted); err != nil {
		return err
	}
	t.columns = buffer.Gather(nil, columns, t.positions)
	return nil
}

// quote makes an identifier of a name.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// findTable makes the query for a label, or for a type, which is written with a colon.
func (t *Table) findTable(ctx context.Context, r *store.Request) error {
	name, isType := strings.CutPrefix(r.Table, ":")
	pattern, one := "(x:"+quote(name)+")", "label"
	values := map[string]string{idColumn: "elementId(x)"}
	columns := []string{idColumn}
	if isType {
		pattern, one = "()-[x:"+quote(name)+"]->()", "relationship type"
		values[startColumn], values[endColumn] = "elementId(startNode(x))", "elementId(endNode(x))"
		columns = append(columns, startColumn, endColumn)
	}
	there, err := t.tables(ctx)
	if err != nil {
		return err
	}
	if r.Table == "" {
		return t.server.Invalid("no table given: set table to a label or to a relationship type (:TYPE), or set query; the database has %s", store.List(there))
	}
	if !slices.Contains(there, r.Table) {
		return t.server.Invalid("there is no %s %s; the database has %s", one, table.Quote(name), store.List(there))
	}
	properties, err := t.texts(ctx, "match "+pattern+" unwind keys(x) as k return distinct k order by k")
	if err != nil {
		return err
	}
	for _, p := range properties {
		if values[p] != "" {
			return t.server.Invalid("the %s %s has a property %s, a name that is reserved for an id column: use query, and rename the property in it", one, table.Quote(name), p)
		}
		values[p] = "x." + quote(p)
	}
	columns = append(columns, properties...)
	if err := t.choose(columns, r.Select); err != nil {
		return err
	}
	t.statement = "match " + pattern
	if r.Where != "" {
		t.statement += " where " + r.Where
	}
	for i, name := range t.columns {
		t.positions[i] = i
		t.statement += map[bool]string{true: " return ", false: ", "}[i == 0] + values[name] + " as " + quote(name)
	}
	if r.Order != "" {
		if _, err := store.Choose(t.server.Address, "order", columns, []string{r.Order}); err != nil {
			return err
		}
		by := values[r.Order]
		t.statement += ", " + by + " as ` order` order by ` order`"
	}
	return nil
}

// tables returns the labels, and the types of relationships with a colon each.
func (t *Table) tables(ctx context.Context) ([]string, error) {
	labels, err := t.texts(ctx, "call db.labels() yield label return label order by label")
	if err != nil {
		return nil, err
	}
	types, err := t.texts(ctx, "call db.relationshipTypes() yield relationshipType as t return ':' + t order by t")
	return append(labels, types...), err
}

// texts returns the first column of a query.
func (t *Table) texts(ctx context.Context, statement string) (all []string, err error) {
	_, err = t.run(ctx, statement, func(row []json.RawMessage) error {
		text, _, err := textOf(row[0])
		all = append(all, string(text))
		return err
	})
	return all, err
}

// Schema implements [store.Table].
func (t *Table) Schema() columnar.Schema { return store.Cells(t.columns) }

// Snapshot implements [store.Table].
func (t *Table) Snapshot() string { return "" }

// Parts implements [store.Table].
func (t *Table) Parts() int { return 1 }

// Close implements [store.Table].
func (t *Table) Close() error {
	t.server.Close()
	return nil
}

// Read implements [store.Table].
func (t *Table) Read(ctx context.Context, _ int, each func(*table.Batch) error) error {
	to := store.NewBuilder(t.Schema().Fields, each)
	before, rows := "", 0
	if _, err := t.run(ctx, t.statement, func(row []json.RawMessage) error {
		if t.order != "" {
			here := string(row[len(row)-1])
			if rows > 0 && here == before {
				return t.server.Invalid("order: several rows have the same %s, or none, so their order is ambiguous: name a column with unique values, such as %s", table.Quote(t.order), idColumn)
			}
			before = here
		}
		rows++
		for i, at := range t.positions {
			switch text, ok, err := textOf(row[at]); {
			case err != nil:
				return fmt.Errorf("%s: column %s: %w", t.server.Address, table.Quote(t.columns[i]), err)
			case ok:
				to.Text(i, text)
			default:
				to.Missing(i)
			}
		}
		return to.EndRow()
	}); err != nil {
		return err
	}
	return to.Flush()
}

// textOf returns the cell text of a JSON value: a string's content, or the JSON of any other value. ok is false for
// null.
func textOf(value json.RawMessage) (text []byte, ok bool, err error) {
	switch {
	case string(value) == "null":
		return nil, false, nil
	case len(value) > 0 && value[0] == '"':
		var s string
		err := json.Unmarshal(value, &s)
		return []byte(withoutZone(s)), true, err
	}
	return value, true, nil
}

// withoutZone cuts the name of the zone off a time such as 2024-02-29T01:02+01:00[Europe/Zurich]. No
// other source has such names, and the difference to UTC says the same.
func withoutZone(text string) string {
	if !strings.HasSuffix(text, "]") {
		return text
	}
	at, _, _ := strings.Cut(text, "[")
	for _, layout := range []string{"2006-01-02T15:04Z07:00", time.RFC3339} { // seconds may be missing
		if _, err := time.Parse(layout, at); err == nil {
			return at
		}
	}
	return text
}
