package postgres

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/postgres/postgrestest"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

func open(t testing.TB, r store.Request) store.Table {
	t.Helper()
	if server == "" {
		t.Skip(postgrestest.Missing)
	}
	if r.URL == "" {
		r.URL = job.Location(server)
	}
	table, err := Open(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { table.Close() })
	return table
}

func TestTypes(t *testing.T) {
	do(t, `create table types (b bool, s smallint, i int, l bigint, r real, d double precision, n numeric(12, 2), any_n numeric, t text, c char(4), v varchar(9),
		day date, at timestamp, utc timestamptz, j jsonb, u uuid, list int[], raw bytea, span interval);
		insert into types values
		(true, -2, 3, 9007199254740993, 0.5, 1e300, -12.5, 1.230, 'größe, "x"', 'ab', 'v', '2024-02-29', '9999-12-31 23:59:59.000001', '1969-12-31 23:00:00+01',
			'{"a": 1}', '01234567-89ab-cdef-0123-456789abcdef', '{1,2}', '\x00ff', '1 day'),
		(null, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null, null),
		(false, 0, 0, 0, 'nan', 'nan', 'nan', 'nan', '', '', '', '1970-01-01', 'epoch', 'epoch', 'null', null, '{}', '', '0')`)
	x := open(t, store.Request{Table: "types"})
	want := []string{
		`true|-2|3|9007199254740993|0.5|1e+300|-12.50|1.230|größe, "x"|ab|v|1709164800000000|253402300799000001|-7200000000|{"a": 1}|01234567-89ab-cdef-0123-456789abcdef|{1,2}|\x00ff|1 day`,
		"-" + strings.Repeat("|-", 18),
		"false|0|0|0|NaN|NaN|-|-||||0|0|0|null|-|{}|\\x|00:00:00",
	}
	if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	var types []string
	for _, f := range x.Schema().Fields {
		types = append(types, f.Type)
	}
	wantTypes := []string{"bool", "int64", "int64", "int64", "", "", "decimal(12,2)", "", "", "", "", "date", "local timestamp", "utc timestamp", "", "", "", "", ""}
	if diff := cmp.Diff(wantTypes, types); diff != "" || !slices.Equal(x.Schema().Cells, []string{"any_n"}) {
		t.Errorf("cells %v; types -want +got\n%s", x.Schema().Cells, diff)
	}
}

// TestPartsHaveOneSnapshot: however many parts there are, the rows are those of the moment when
// the table was opened, in the same order.
func TestPartsHaveOneSnapshot(t *testing.T) {
	var want []string
	for i := 1; i <= 20000; i++ {
		want = append(want, fmt.Sprintf("%d|name %d|%d", i, i%100, i%7))
	}
	for _, r := range []store.Request{
		{Table: "many"}, {Table: "many", Parts: 5}, {Table: "MANY", Parts: 30}, {Table: "public.many", Parts: 3, Order: "id"}, {Table: "seen", Parts: 3, Order: "id"},
		{Query: "select * from many;", Parts: 4, Order: "id"}, {Query: "select * from many", Parts: 4},
	} {
		do(t, `drop table if exists many cascade; create table many as select i as id, 'name ' || i % 100 as name, i % 7 as rest from generate_series(1, 20000) i;
			create view seen as select * from many`)
		x := open(t, r)
		do(t, `insert into many values (0, 'late', 0); update many set name = 'changed' where id = 7; delete from many where id = 9`)
		got := storetest.Rows(t, x)
		x.Close()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%+v: %d rows (-want +got)\n%.500s", r, len(got), diff)
		}
	}
}

func TestOrderSelectAndWhere(t *testing.T) {
	do(t, `create table letters as select chr(96 + i) as letter, i as n from generate_series(1, 26) i order by i * 11 % 27; insert into letters values (null, 27); create table "Strange Name" (a int)`)
	for parts := 1; parts < 6; parts++ {
		x := open(t, store.Request{Table: "letters", Order: "letter", Select: []string{"n"}, Where: "n <> 5 or letter is null", Parts: parts})
		got := storetest.Rows(t, x)
		if len(got) != 26 || got[0] != "1" || got[4] != "6" || got[25] != "27" {
			t.Errorf("%d parts: %v", parts, got)
		}
	}
	if got := storetest.Rows(t, open(t, store.Request{Table: "Strange Name"})); len(got) != 0 {
		t.Errorf("got %v", got)
	}
}

// TestVersion: rows are known to be the same only of the same table, for the same user, while nobody
// writes.
func TestVersion(t *testing.T) {
	do(t, `create table steady as select 1 as n; create view fickle as select n, now() as at from steady; create schema other; create table other.steady as select 2 as n;
		create role "Ann-Lee" login password 'lee'; grant select on steady to "Ann-Lee"`)
	version := func(r store.Request) string {
		t.Helper()
		return open(t, r).(*Table).Version()
	}
	first := version(store.Request{Table: "steady"})
	if again := version(store.Request{Table: "public.steady", Select: []string{"n"}, Order: "n"}); first == "" || again != first {
		t.Errorf("%q and %q should be the same", first, again)
	}
	for _, r := range []store.Request{
		{Table: "steady", URL: job.Location(server + "?options=-csearch_path%3Dother")},
		{Table: "steady", URL: job.Location(strings.Replace(server, "parley:secret", "Ann-Lee:lee", 1))},
	} {
		if other := version(r); other == "" || other == first {
			t.Errorf("%q should be another one than %q", other, first)
		}
	}
	for _, r := range []store.Request{{Table: "fickle"}, {Query: "select * from steady"}, {Table: "steady", Where: "now() > '2024-01-01'"}} {
		if v := version(r); v != "" {
			t.Errorf("%+v has the version %q", r, v)
		}
	}
	do(t, "insert into steady values (3)")
	if later := version(store.Request{Table: "steady"}); later == first {
		t.Error("a new row does not show")
	}
}

func TestErrors(t *testing.T) {
	do(t, `create table twice (a int, b text); insert into twice values (1, 'x'), (1, 'y'); create role poor login password 'poor'; create table ends (day date); insert into ends values ('infinity')`)
	at := "postgres://" + store.AddressOf(job.Location(server))[len("postgres://"):]
	for _, c := range []struct {
		r    store.Request
		want string
	}{
		{store.Request{Table: "nothing"}, `: there is no table "nothing"; the tables are `},
		{store.Request{}, `: no table given: set table or query; the tables are `},
		{store.Request{Table: "twice", Query: "select 1"}, ": table and query are mutually exclusive: a query names its own tables"},
		{store.Request{Query: "select wrong"}, `: the query: column "wrong" does not exist`},
		{store.Request{Table: "twice", Select: []string{"c"}}, `: select: there is no column "c"; the columns are a, b`},
		{store.Request{Table: "twice", Order: "c"}, `: order: there is no column "c"; the columns are a, b`},
		{store.Request{Table: "twice", Order: "a"}, ": order: several rows have the same a, so their order is ambiguous: name a column with unique values"},
		{store.Request{Table: "twice", Where: "c = 1"}, `: reading: column "c" does not exist`},
		{store.Request{Table: "ends"}, `: column "day": a timestamp is infinity, which cannot be stored in a file: replace it, for example with nullif in a query`},
		{store.Request{URL: job.Location(strings.Replace(server, "secret", "hush", 1)), Table: "twice"}, `: authentication failed for the user parley: give the password in PGPASSWORD or ~/.pgpass (password authentication failed for user "parley")`},
		{store.Request{URL: job.Location(strings.Replace(server, "parley:secret", "poor:poor", 1)), Table: "twice"}, `: reading: permission denied for table twice`},
		{store.Request{URL: job.Location(strings.Replace(server, "/postgres", "/none", 1)), Table: "twice"}, `: database "none" does not exist`},
	} {
		if c.r.URL == "" {
			c.r.URL = job.Location(server)
		}
		x, err := Open(t.Context(), c.r)
		if err == nil {
			err = x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
			x.Close()
		}
		if err == nil || param.KindOf(err) != param.Invalid || !strings.HasPrefix(err.Error(), "postgres://127.0.0.1:") || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%+v:\n got %v\nwant %s%s", c.r, err, at, c.want)
		}
	}
}

func TestAddresses(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody := l.Addr().String()
	l.Close()
	for url, want := range map[string]string{
		"postgres://ann:secret@host:x/db?password=secret": "postgres://host:x/db: is not a valid Postgres address: write postgres://USER@HOST:5432/DATABASE",
		"postgres://ann:secret@" + nobody + "/db":         "postgres://" + nobody + "/db: cannot connect: correct the host and port, or start the server (connection refused)",
	} {
		if _, err := Open(t.Context(), store.Request{URL: job.Location(url), Table: "t"}); err == nil || err.Error() != want {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}
