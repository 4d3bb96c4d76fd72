// Package postgres reads tables and query results from PostgreSQL and compatible servers. Open
// exports a snapshot that all connections share, so concurrent writes are invisible. Values are
// transferred in the protocol's binary format.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// connectTimeout bounds the time until a server answers.
const connectTimeout = 30 * time.Second

// Table is a table, view or query.
type Table struct {
	config  *pgconn.Config
	address string // without user and password, for messages
	first   *pgconn.PgConn
	selection
	snapshot snapshot
	parts    []string

	// serial is set once a part could not use a connection of its own. The remaining parts are
	// then read over the first one.
	serial atomic.Bool
	// firstMu is held while a part is read over the first connection. firstErr is the error
	// that has made that connection unusable.
	firstMu  sync.Mutex
	firstErr error
}

// selection is the table or query that is read, with its columns, filter and order.
type selection struct {
	from    string // the SQL of the FROM clause
	kind    string // relkind of the table, "" for a query
	oid     string // of the table
	where   string // a condition that all rows meet, or ""
	columns []column
	orderBy column
	order   string // orderBy as an SQL expression, or ""
}

// Open connects to a server. Errors are Invalid if the address, the login or the request is
// wrong.
func Open(ctx context.Context, r store.Request) (_ store.Table, err error) {
	config, err := pgconn.ParseConfig(r.URL.Full())
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: is not a valid Postgres address: write postgres://USER@HOST:5432/DATABASE", store.AddressOf(r.URL))
	}
	config.ConnectTimeout = connectTimeout
	config.RuntimeParams["application_name"] = "parley"
	config.RuntimeParams["client_encoding"] = "UTF8" // the default is the encoding of the database
	t := &Table{config: config, address: fmt.Sprintf("postgres://%s:%d/%s", config.Host, config.Port, config.Database)}
	if t.first, err = t.connect(ctx); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			t.Close()
		}
	}()
	if err := t.begin(ctx, &r); err != nil {
		return nil, err
	}
	return t, t.splitParts(ctx, &r)
}

// noClearPassword is the value of require_auth that allows all methods but a password in clear text.
const noClearPassword = "!password"

// withoutClearPassword returns settings that send no password in clear text where TLS is optional, as it is by default.
// Otherwise anybody who can refuse TLS in the server's place would get the password.
func withoutClearPassword(config *pgconn.Config) *pgconn.Config {
	hasTLS := func(f *pgconn.FallbackConfig) bool { return f.TLSConfig != nil }
	if config.RequireAuth != "" || config.TLSConfig == nil && !slices.ContainsFunc(config.Fallbacks, hasTLS) {
		return config
	}
	config = config.Copy()
	config.AfterNetConnect = func(_ context.Context, attempt *pgconn.Config, conn net.Conn) (net.Conn, error) {
		attempt.RequireAuth = ""
		if _, plain := conn.(*net.TCPConn); plain {
			attempt.RequireAuth = noClearPassword
		}
		return conn, nil
	}
	return config
}

// connect opens a connection. Its errors are messages for users, which never include the password.
func (t *Table) connect(ctx context.Context) (*pgconn.PgConn, error) {
	c, err := pgconn.ConnectConfig(ctx, withoutClearPassword(t.config))
	var server *pgconn.PgError
	switch {
	case err == nil:
		return c, nil
	case t.config.RequireAuth == "" && strings.Contains(err.Error(), noClearPassword): // pgconn has no type for it
		return nil, param.Errorf(param.Invalid, "%s: the server asks for the password in clear text, and without TLS: "+
			"enable TLS or scram-sha-256 there, or allow this with ?sslmode=disable", t.address)
	case !errors.As(err, &server):
		return nil, param.Errorf(param.Invalid, "%s: cannot connect: correct the host and port, or start the server (%w)", t.address, store.CauseOf(err))
	case strings.HasPrefix(server.Code, "28"):
		return nil, param.Errorf(param.Invalid, "%s: authentication failed for the user %s: give the password in PGPASSWORD or ~/.pgpass (%s)", t.address, t.config.User, server.Message)
	}
	return nil, param.Errorf(param.Invalid, "%s: %s", t.address, server.Message)
}

// Codes of errors.
const (
	lockNotAvailable = "55P03"
	queryCanceled    = "57014"
)

// wrapError adds the server's address to an error. Errors that the server reports are Invalid, since the user must fix
// the query, the permissions or the data. A lost connection is not.
func (t *Table) wrapError(what string, err error) error {
	var server *pgconn.PgError
	switch {
	case !errors.As(err, &server):
		return fmt.Errorf("%s: %s: the connection was lost: %w", t.address, what, store.CauseOf(err))
	case server.Code == queryCanceled:
		return fmt.Errorf("%s: %s: the server canceled the query (%s): to disable the statement timeout, add ?statement_timeout=0 to the address", t.address, what, server.Message)
	case server.Code == lockNotAvailable:
		return fmt.Errorf("%s: %s: %w (%s): try again when it has ended", t.address, what, errLocked, server.Message)
	case strings.HasPrefix(server.Code, "57"), strings.HasPrefix(server.Code, "08"):
		return fmt.Errorf("%s: %s: the server closed the connection: %s", t.address, what, server.Message)
	}
	return param.Errorf(param.Invalid, "%s: %s: %s", t.address, what, server.Message)
}

var errLocked = errors.New("another transaction holds or awaits an exclusive lock")

// queryStrings returns the rows of a small query as texts, nulls as "".
func queryStrings(ctx context.Context, c *pgconn.PgConn, sql string, args ...string) (rows [][]string, err error) {
	values := buffer.Map(args, func(a string) []byte { return []byte(a) })
	result := c.ExecParams(ctx, sql, values, nil, nil, nil).Read()
	for _, r := range result.Rows {
		row := buffer.Map(r, func(cell []byte) string { return string(cell) })
		rows = append(rows, row)
	}
	return rows, result.Err
}

// quote makes an identifier of a name.
func quote(name string) string { return pgx.Identifier{name}.Sanitize() }

// literal makes a string constant that means the same whatever standard_conforming_strings is.
func literal(value string) string {
	return "E'" + strings.NewReplacer("'", "''", `\`, `\\`).Replace(value) + "'"
}

// find notes what is read, and its columns.
func (t *Table) find(ctx context.Context, r *store.Request) error {
	t.selection = selection{where: r.Where}
	what := "the query"
	switch {
	case r.Query != "" && r.Table != "":
		return param.Errorf(param.Invalid, "%s: table and query are mutually exclusive: a query names its own tables", t.address)
	case r.Query != "":
		t.from = "(" + strings.TrimRight(strings.TrimSpace(r.Query), ";") + ") as q"
	case r.Table == "":
		return param.Errorf(param.Invalid, "%s: no table given: set table or query; the tables are %s", t.address, t.tables(ctx))
	default:
		what = "the table " + table.Quote(r.Table)
		if err := t.findTable(ctx, r.Table); err != nil {
			return err
		}
	}
	d, err := t.first.Prepare(ctx, "", "select * from "+t.from, nil)
	if err != nil {
		return t.wrapError(what, err)
	}
	for _, f := range d.Fields {
		t.columns = append(t.columns, columnOf(f.Name, f.DataTypeOID, f.TypeModifier))
	}
	return t.choose(r)
}

// choose keeps the selected columns, and notes that of order.
func (t *Table) choose(r *store.Request) error {
	names := buffer.Map(t.columns, func(c column) string { return c.field.Name })
	if r.Order != "" {
		i, err := store.Choose(t.address, "order", names, []string{r.Order})
		if err != nil {
			return err
		}
		t.orderBy, t.order = t.columns[i[0]], quote(r.Order)
		if t.orderBy.asText && !t.orderBy.isNumeric { // sort by bytes, whatever the server's locale
			t.order += `::text collate "C"`
		}
	}
	chosen, err := store.Choose(t.address, "select", names, r.Select)
	if err != nil {
		return err
	}
	t.columns = buffer.Gather(nil, t.columns, chosen)
	return nil
}

// rows returns the FROM and WHERE clauses of the selection, with a further condition unless that is "".
func (t *Table) rows(condition string) string {
	sql := " from " + t.from
	switch {
	case t.where != "" && condition != "":
		return sql + " where (" + t.where + ") and (" + condition + ")"
	case t.where+condition != "":
		return sql + " where " + t.where + condition
	}
	return sql
}

// plainName matches names that need no quotes in SQL, with or without a schema.
var plainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL_][\pL\pN_$]*(\.[\pL_][\pL\pN_$]*)?$`) })

// findTable looks a table up as psql does: a name is folded to lower case unless it is quoted.
func (t *Table) findTable(ctx context.Context, name string) error {
	if t.snapshot.id == "" { // an old or a foreign server
		t.from = name
		return nil
	}
	asked := name
	if !strings.Contains(name, `"`) && !plainName().MatchString(name) {
		asked = quote(name)
	}
	const look = "select to_regclass($1)::text, (select relkind::text from pg_class where oid = to_regclass($1)), to_regclass($1)::oid::text"
	rows, err := queryStrings(ctx, t.first, look, asked)
	if err == nil && rows[0][0] == "" { // it may have capital letters
		rows, err = queryStrings(ctx, t.first, look, quote(name))
	}
	if err != nil {
		return t.wrapError("the table "+table.Quote(name), err)
	}
	t.from, t.kind, t.oid = rows[0][0], rows[0][1], rows[0][2]
	if t.from == "" {
		return param.Errorf(param.Invalid, "%s: there is no table %s; the tables are %s", t.address, table.Quote(name), t.tables(ctx))
	}
	return nil
}

// tables lists some tables for a message.
func (t *Table) tables(ctx context.Context) string {
	rows, err := queryStrings(ctx, t.first, `select c.oid::regclass::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
		where c.relkind in ('r', 'p', 'v', 'm', 'f') and n.nspname not in ('pg_catalog', 'information_schema') and n.nspname not like 'pg_toast%' order by 1 limit 51`)
	if err != nil {
		return "not available"
	}
	names := buffer.Map(rows, func(row []string) string { return row[0] })
	return store.List(names)
}

// Schema implements [store.Table].
func (t *Table) Schema() (s columnar.Schema) {
	for i := range t.columns {
		c := &t.columns[i]
		if s.Fields = append(s.Fields, c.field); c.isCell {
			s.Cells = append(s.Cells, c.field.Name)
		}
	}
	return s
}

// Parts implements [store.Table].
func (t *Table) Parts() int { return len(t.parts) }

// Close ends the snapshot.
func (t *Table) Close() error {
	closeConn(t.first)
	return nil
}

func closeConn(c *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c.Close(ctx) // the server rolls back
}
