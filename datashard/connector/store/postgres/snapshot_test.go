package postgres

import (
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/postgres/postgrestest"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// session returns a connection that has run sql, and stays open until the test ends.
func session(t *testing.T, sql string) *pgconn.PgConn {
	t.Helper()
	c, err := pgconn.Connect(t.Context(), server)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeConn(c) })
	if _, err := c.Exec(t.Context(), sql).ReadAll(); err != nil {
		t.Fatal(err)
	}
	return c
}

// until returns SQL that waits on the server until a condition holds, for 20 s at most.
func until(condition string) string {
	return `do $$ begin for i in 1..4000 loop
		perform pg_stat_clear_snapshot();
		if ` + condition + ` then return; end if;
		perform pg_sleep(0.005);
	end loop; raise 'waited in vain'; end $$`
}

const somebodyWaits = "exists (select from pg_locks where not granted)"

// TestReloadedWhileOpening: a transaction that replaces rows commits while the reader waits for
// its lock.
func TestReloadedWhileOpening(t *testing.T) {
	const truncate = "truncate day2; insert into day2 select i, 2 from generate_series(1, 10) i"
	for name, c := range map[string]struct {
		reload string
		r      store.Request
	}{
		"partition":     {truncate, store.Request{Table: "days"}},
		"view":          {truncate, store.Request{Table: "all_days", Order: "id", Where: "day = 2 or id > 10", Parts: 2}},
		"query":         {truncate, store.Request{Query: "select * from days"}},
		"rewrite":       {"alter table days alter id type bigint", store.Request{Table: "days"}},
		"new partition": {"drop table day2; create table day2 partition of days for values in (2); " + truncate, store.Request{Table: "days"}},
		"rename":        {"insert into spare select * from days; alter table days rename to old_days; alter table spare rename to days", store.Request{Table: "days"}},
	} {
		t.Run(name, func(t *testing.T) {
			do(t, `drop table if exists days, old_days, spare cascade; create table spare (id int, day int); create table days (id int, day int) partition by list (day);
				create table day1 partition of days for values in (1); create table day2 partition of days for values in (2);
				insert into days select i, 2 - (i > 10)::int from generate_series(1, 20) i`)
			if name == "view" {
				do(t, "create view all_days as select * from days")
			}
			commit := session(t, "begin; "+c.reload).Exec(t.Context(), until(somebodyWaits)+"; commit")
			defer commit.Close()
			if got := storetest.Rows(t, open(t, c.r)); len(got) != 20 {
				t.Errorf("%d rows of 20", len(got))
			}
		})
	}
}

// TestTruncatedBehindFunction: the planner does not lock what a function reads.
func TestTruncatedBehindFunction(t *testing.T) {
	do(t, `create table hidden as select 1 as n;
		create function unhide() returns setof int language plpgsql as 'begin return query select n from hidden; end'`)
	x := open(t, store.Request{Query: "select unhide()"})
	do(t, "truncate hidden; insert into hidden values (2)")
	err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
	if want := "the table public.hidden was truncated, rewritten or replaced"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

// numbers makes a table of 2,000 rows, and returns a request for it in four parts.
func numbers(t *testing.T, name string) store.Request {
	do(t, "create table "+name+" as select generate_series(1, 2000) as n")
	return store.Request{URL: job.Location(server), Table: name, Parts: 4}
}

func checkNumbers(t *testing.T, x store.Table) {
	t.Helper()
	if got := storetest.Rows(t, x); len(got) != 2000 || got[0] != "1" || got[1999] != "2000" {
		t.Errorf("%d rows of 2000", len(got))
	}
}

// TestPartsAreParallel: nothing falls back to the first connection without a reason.
func TestPartsAreParallel(t *testing.T) {
	x := open(t, numbers(t, "wide_open"))
	checkNumbers(t, x)
	if x.Parts() != 4 || x.(*Table).serial.Load() {
		t.Errorf("%d parts, serial: %v", x.Parts(), x.(*Table).serial.Load())
	}
}

// TestQueuedLock: an ALTER TABLE waits for the first connection, and new ones would wait for it.
func TestQueuedLock(t *testing.T) {
	defer func(before string) { lockTimeout = before }(lockTimeout)
	lockTimeout = "20ms"
	x := open(t, numbers(t, "queued"))
	alter := session(t, "set lock_timeout = '20s'").Exec(t.Context(), "alter table queued add column b int")
	do(t, until(somebodyWaits))
	checkNumbers(t, x)
	x.Close()
	if err := alter.Close(); err != nil {
		t.Errorf("the parts have waited for the ALTER TABLE: %v", err)
	}
}

// TestIdleTimeout: the first connection is idle for longer than the server allows.
func TestIdleTimeout(t *testing.T) {
	r := numbers(t, "idle")
	r.URL += "?idle_in_transaction_session_timeout=200"
	x := open(t, r)
	do(t, until(`not exists (select from pg_stat_activity where application_name = 'parley' and state_change > clock_timestamp() - interval '400 ms')`))
	checkNumbers(t, x)
}

// TestLoadBalancer: only the first connection reaches the server that has the snapshot.
func TestLoadBalancer(t *testing.T) {
	r := numbers(t, "balanced")
	other, stop, err := postgrestest.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	hostOf := func(address string) string { u, _ := url.Parse(address); return u.Host }
	var connections atomic.Int32
	l := storetest.Listen(t)
	storetest.Serve(t, l, func(c net.Conn) {
		address := other
		if connections.Add(1) == 1 {
			address = server
		}
		to, err := net.DialTimeout("tcp", hostOf(address), time.Minute)
		if err != nil {
			return
		}
		go func() { io.Copy(to, c); to.Close() }()
		io.Copy(c, to)
	})
	r.URL = job.Location(strings.Replace(server, hostOf(server), l.Addr().String(), 1) + "?sslmode=disable")
	for _, r.Parts = range []int{1, 4} {
		connections.Store(0)
		x := open(t, r)
		checkNumbers(t, x)
		x.Close()
	}
}

func TestConnectionLimit(t *testing.T) {
	r := numbers(t, "limited")
	do(t, "create role single login password 'one' connection limit 1; grant select on limited to single")
	r.URL = job.Location(strings.Replace(server, "parley:secret", "single:one", 1))
	checkNumbers(t, open(t, r))
}

func TestColumnPrivileges(t *testing.T) {
	r := numbers(t, "partly")
	do(t, "create role narrow login password 'n'; grant select (n) on partly to narrow")
	r.URL = job.Location(strings.Replace(server, "parley:secret", "narrow:n", 1))
	checkNumbers(t, open(t, r))
}

// TestVersionOfVolatileRows: staged rows are not reused where the same transactions may give other ones.
func TestVersionOfVolatileRows(t *testing.T) {
	do(t, `create table tenants as select 1 as tenant; alter table tenants enable row level security;
		create table plain as select array[now()] as at;
		create extension file_fdw; create server files foreign data wrapper file_fdw; create table mixed (n int) partition by list (n);
		create foreign table far partition of mixed for values in (1) server files options (filename '/dev/null')`)
	version := func(name, settings string) string {
		return open(t, store.Request{URL: job.Location(server + settings), Table: name}).(*Table).Version()
	}
	for _, name := range []string{"tenants", "mixed"} {
		if v := version(name, ""); v != "" {
			t.Errorf("%s has the version %q", name, v)
		}
	}
	if a, b := version("plain", "?timezone=UTC"), version("plain", "?timezone=Asia/Tokyo"); a == b || !strings.HasSuffix(a, "revision 2") {
		t.Errorf("versions in two time zones: %q and %q", a, b)
	}
}

func TestNumericWithoutDecimalType(t *testing.T) {
	do(t, "create table prices (wide numeric(65, 30), narrow numeric(38, 2))")
	if got := open(t, store.Request{Table: "prices"}).Schema().Cells; !slices.Equal(got, []string{"wide"}) {
		t.Errorf("the cells tell the types of %v", got)
	}
}

func TestOrderByNumeric(t *testing.T) {
	do(t, "create table ranks (id numeric); insert into ranks values (10), (-1.5), (2), (100), (-20), (9.5)")
	for parts := 1; parts < 4; parts++ {
		got := storetest.Rows(t, open(t, store.Request{Table: "ranks", Order: "id", Parts: parts}))
		if want := []string{"-20", "-1.5", "2", "9.5", "10", "100"}; !slices.Equal(got, want) {
			t.Errorf("%d parts: %v", parts, got)
		}
	}
	do(t, "insert into ranks values (2.00)")
	storetest.Opener(Open).Fails(t, server, map[string]store.Request{"order: several rows have the same id,": {Table: "ranks", Order: "id"}})
}

func TestLatin1(t *testing.T) {
	do(t, "create database latin encoding 'LATIN1' locale 'C' template template0")
	r := store.Request{URL: job.Location(strings.TrimSuffix(server, "postgres") + "latin"), Query: "select 'Z' || chr(252) || 'rich' as city", Where: "city = 'Zürich'"}
	if got := storetest.Rows(t, open(t, r)); !slices.Equal(got, []string{"Zürich"}) {
		t.Errorf("got %q", got)
	}
}

func TestStatementTimeout(t *testing.T) {
	x := open(t, store.Request{Query: "select pg_sleep(60)::text"})
	if _, err := queryStrings(t.Context(), x.(*Table).first, "set statement_timeout = 20"); err != nil {
		t.Fatal(err)
	}
	err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
	if want := "reading: the server canceled the query (canceling statement due to statement timeout): to disable the"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v\nwant %s", err, want)
	}
}
