package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store"
)

// snapshot is the state of the database that is read. It is zero if the server cannot export one.
type snapshot struct {
	id      string // by which other connections import it
	xids    string // xmin:xmax:running transactions
	time    string
	session string // see sessionSQL
	// volatile says that the rows may change without a transaction on this server: by a
	// row-level security policy, or in a foreign table.
	volatile bool
}

const (
	beginSQL = "begin isolation level repeatable read, read only"

	// keepAliveSQL keeps the server from ending a transaction that waits for other parts. Old servers
	// do not have the setting.
	keepAliveSQL = "select set_config(name, '0', true) from pg_settings where name = 'idle_in_transaction_session_timeout'"

	// sessionSQL identifies the server, the database, the user, and the settings that change how
	// values are written as text.
	sessionSQL = `md5(concat_ws('|', extract(epoch from pg_postmaster_start_time()),
		(select oid from pg_database where datname = current_database()), quote_ident(current_user)::regrole::oid,
		current_setting('TimeZone'), current_setting('DateStyle'), current_setting('IntervalStyle'),
		current_setting('extra_float_digits'), current_setting('bytea_output'), current_setting('lc_monetary')))`
)

// snapshotAttempts bounds how often a new snapshot is taken because a table has just been replaced.
const snapshotAttempts = 10

// begin takes a snapshot on the first connection, resolves the table or query, and locks its tables.
//
// TRUNCATE and a rewriting ALTER TABLE are not MVCC-safe: to an older snapshot the table looks empty. LOCK TABLE before
// the snapshot would prevent that, but does not work for queries, materialized views or users with column-level
// privileges only. So EXPLAIN takes the locks, and the snapshot is retaken if a table was replaced before that.
func (t *Table) begin(ctx context.Context, r *store.Request) error {
	for attempt := 1; ; attempt++ {
		if err := t.export(ctx); err != nil {
			return t.wrapError("begin", err)
		}
		if err := t.find(ctx, r); err != nil || t.snapshot.id == "" {
			return err
		}
		if _, err := queryStrings(ctx, t.first, "explain "+t.sql("")); err != nil {
			return t.wrapError("reading", err)
		}
		locked, err := t.lockedTables(ctx, t.first)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(locked, func(l lockedTable) bool { return l.created || l.rewritten })
		if i < 0 {
			t.snapshot.volatile = slices.ContainsFunc(locked, func(l lockedTable) bool { return l.volatile })
			return nil
		}
		if attempt == snapshotAttempts {
			return t.replaced(locked[i])
		}
		if _, err := queryStrings(ctx, t.first, "rollback"); err != nil {
			return t.wrapError("rollback", err)
		}
	}
}

// export begins the transaction of the first connection, and exports its snapshot.
func (t *Table) export(ctx context.Context) error {
	t.snapshot = snapshot{}
	results, err := t.first.Exec(ctx, beginSQL+";"+keepAliveSQL+"; select pg_export_snapshot(), txid_current_snapshot(), now(), "+sessionSQL+" from pg_locks limit 1").ReadAll()
	if err == nil && len(results[len(results)-1].Rows) == 1 {
		row := results[len(results)-1].Rows[0]
		t.snapshot = snapshot{id: string(row[0]), xids: string(row[1]), time: string(row[2]), session: string(row[3])}
		return nil
	}
	// The server cannot export a snapshot, like Redshift, or it hides pg_locks. The rows are then read by a single
	// statement, which at this isolation level takes its own snapshot after acquiring its locks.
	for _, sql := range []string{"rollback", "begin isolation level read committed, read only"} {
		if _, err := t.first.Exec(ctx, sql).ReadAll(); err != nil {
			return err
		}
	}
	return nil
}

// lockTimeout is how long a part waits for a lock before it turns to the first connection.
var lockTimeout = "1s"

// join returns a new connection that has imported the snapshot, if one can be had. It compares the
// snapshots, since another server behind the same address may have one with the same id.
func (t *Table) join(ctx context.Context) (c *pgconn.PgConn, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout) // a pooler may make it wait
	defer cancel()
	c, err := t.connect(ctx)
	if err != nil {
		return nil, false
	}
	results, err := c.Exec(ctx, strings.Join([]string{
		beginSQL, "set transaction snapshot " + literal(t.snapshot.id), "set local lock_timeout = " + literal(lockTimeout), keepAliveSQL,
		"select txid_current_snapshot()::text = " + literal(t.snapshot.xids) + " and " + sessionSQL + " = " + literal(t.snapshot.session),
	}, ";")).ReadAll()
	if err != nil || string(results[len(results)-1].Rows[0][0]) != "t" {
		closeConn(c)
		return nil, false
	}
	return c, true
}

// lockedTable is a table or a partition that a transaction has locked.
type lockedTable struct {
	name      string
	created   bool // after the snapshot
	rewritten bool // or truncated or renamed, after the snapshot
	volatile  bool // as in snapshot
}

// lockedTables compares the tables that a connection has locked with its snapshot: pg_class is
// read under the snapshot, while the functions see the catalog as it is now.
func (t *Table) lockedTables(ctx context.Context, c *pgconn.PgConn) (all []lockedTable, err error) {
	rows, err := queryStrings(ctx, c, `select o.identity, c.oid is null,
			c.relfilenode <> pg_relation_filenode(c.oid) or quote_ident(c.relname) <> o.name or c.relnamespace::regnamespace::text <> o.schema,
			c.relrowsecurity or c.relkind = 'f'
		from (select distinct relation from pg_locks where pid = pg_backend_pid() and relation >= 16384) l -- not the system catalogs
			cross join pg_identify_object('pg_class'::regclass, l.relation, 0) o
			left join pg_class c on c.oid = l.relation
		where o.type in ('table', 'materialized view', 'foreign table')`)
	if err != nil {
		return nil, t.wrapError("the locks", err)
	}
	for _, row := range rows {
		all = append(all, lockedTable{row[0], row[1] == "t", row[2] == "t", row[3] == "t"})
	}
	return all, nil
}

// checkRewrites fails if a table that a connection has read was rewritten after the snapshot. begin
// cannot lock the tables that functions read. New tables do not count here: a partition that is
// added meanwhile is rightly empty.
func (t *Table) checkRewrites(ctx context.Context, c *pgconn.PgConn) error {
	if t.snapshot.id == "" {
		return nil
	}
	locked, err := t.lockedTables(ctx, c)
	if i := slices.IndexFunc(locked, func(l lockedTable) bool { return l.rewritten }); i >= 0 {
		return t.replaced(locked[i])
	}
	return err
}

func (t *Table) replaced(l lockedTable) error {
	return fmt.Errorf("%s: the table %s was truncated, rewritten or replaced after the snapshot was taken, so rows would be missing: try again when it is not being reloaded", t.address, l.name)
}

// Snapshot implements [store.Table].
func (t *Table) Snapshot() string {
	if t.snapshot.id == "" {
		return ""
	}
	return t.snapshot.xids + " at " + t.snapshot.time
}

// revision is part of each version. Raise it when the same table gives other files than before, so
// that rows staged by an earlier build are not reused.
const revision = 2

// Version identifies the state of the table's rows, by the server's transaction ids, which increase with every write,
// and by the server's start, since a restore from a backup can reuse ids. It is "" while writing transactions are in
// progress. It is also "" if the rows may depend on more than this server's tables, such as on the time: for
// conditions, queries, views, foreign tables or partitions, and row-level security.
func (t *Table) Version() string {
	s := &t.snapshot
	if s.id == "" || s.volatile || t.where != "" || !slices.Contains([]string{"r", "m", "p"}, t.kind) {
		return ""
	}
	if xmin, rest, _ := strings.Cut(s.xids, ":"); !strings.HasPrefix(rest, xmin+":") {
		return ""
	}
	return fmt.Sprintf("%s of table %s in session %s, revision %d", s.xids, t.oid, s.session, revision)
}
