package hbase

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

var opener = storetest.Opener(Open)

// TestMain spares the wait for other clocks, since all servers are on this machine.
func TestMain(m *testing.M) {
	skew = 10 * time.Millisecond
	os.Exit(m.Run())
}

func TestParts(t *testing.T) {
	g := newGateway(t)
	var want []string
	for i := range 90 {
		key, city := fmt.Sprint(10+i), "-"
		g.rows[key] = map[string]string{"f:n": fmt.Sprint(i), "f:name": "größe"}
		if i%3 == 0 {
			city = fmt.Sprint("city ", i)
			g.rows[key]["f:city"] = city
		}
		want = append(want, fmt.Sprintf("%s|%s|%d|größe", key, city, i))
	}
	for parts, got := range []int{1, 1, 2, 3, 3} {
		x := opener.Open(t, store.Request{URL: job.Location(g.address()), Table: "t", Parts: parts, Order: "key"})
		if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" || x.Parts() != got {
			t.Errorf("%d parts instead of %d; -want +got\n%.500s", x.Parts(), got, diff)
		}
		if diff := cmp.Diff([]string{"key", "f:city", "f:n", "f:name"}, storetest.Types(x)); diff != "" {
			t.Error(diff)
		}
		if x.Snapshot() == "" || len(g.scanners) != 0 || len(g.ends) != parts+1 {
			t.Errorf("snapshot %q; %d scanners are left; %d times", x.Snapshot(), len(g.scanners), len(g.ends))
		}
	}
}

// TestSelect: a row without the wanted cells is a row all the same.
func TestSelect(t *testing.T) {
	g := newGateway(t)
	g.rows = map[string]map[string]string{"a": {"f:x": "1", "g:y": "2"}, "b": {"g:y": "3"}, "c": {"f:x": "", "g:z": "4"}}
	x := opener.Open(t, store.Request{URL: job.Location(g.address()), Table: "t", Select: []string{"f:x"}})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "1 - " || x.Snapshot() == "" {
		t.Errorf("%q, snapshot %q", got, x.Snapshot())
	}
	x = opener.Open(t, store.Request{URL: job.Location(g.address()), Table: "t", Select: []string{"g:y", "key"}})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "2|a 3|b -|c" || x.Snapshot() != "" {
		t.Errorf("%q, snapshot %q, but the family g keeps nothing", got, x.Snapshot())
	}
}

func TestValuesThatAreNoText(t *testing.T) {
	g := newGateway(t)
	g.rows = map[string]map[string]string{"\xffa": {"f:x": "\x00\x00\x00A"}, "b\\": {"f:x": "a\nb"}}
	if diff := cmp.Diff([]string{"b\\|a\nb", `\xFFa|\x00\x00\x00A`}, storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(g.address()), Table: "t"}))); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestErrors(t *testing.T) {
	g, late := newGateway(t), newGateway(t)
	g.rows["a"] = map[string]string{"f:x": "1"}
	for i := range inferenceRows + 1 {
		late.rows[fmt.Sprint(10000+i)] = map[string]string{"f:x": "1"}
	}
	late.rows["11000"]["f:late"] = "2"
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("<html>")) }))
	defer other.Close()
	nobody := storetest.UnusedAddress(t)
	opener.Fails(t, g.address(), map[string]store.Request{
		`no table given: set table; the tables are s:u, t`:                            {},
		`there is no table "u"; the tables are s:u, t`:                                {Table: "u"},
		`select: no row has a column "f:y"; read the table without select`:            {Table: "t", Select: []string{"f:y"}},
		`select: there is no column "h:x"; the columns are key, f:…, g:…`:             {Table: "t", Select: []string{"h:x"}},
		`order: HBase returns rows only in row key order: write key, or remove order`: {Table: "t", Order: "f:x"},
		`query: HBase has no query language: `:                                        {Table: "t", Query: "select 1"},
		`where: must be an HBase filter in JSON, such as {"type": `:                   {Table: "t", Where: "x > 1"},
		`the gateway refuses to read the table "t": no such filter`:                   {Table: "t", Where: `{"type": "None"}`},
		`the column "f:late" first appears in the row "11000", after the 1000 rows from which the columns were inferred: list the columns that you want in select; the others are key, f:x`: {URL: job.Location(late.address()), Table: "t"},
		`authentication failed for the user "bob": correct the user and the password`:                                                                                                       {URL: job.Location(strings.Replace(g.address(), "ann", "bob", 1)), Table: "t"},
		`permission denied for the user "ann": grant read access, or name another user (ann has no rights)`:                                                                                 {URL: job.Location(strings.Replace(g.address(), "secret", "hush", 1)), Table: "t"},
		`cannot connect: correct the host and port, or start the server (connection refused)`:                                                                                               {URL: job.Location("hbase://ann:secret@" + nobody), Table: "t"},
		`is not an HBase REST gateway, whose default port is 8080`:                                                                                                                          {URL: job.Location("hbase://" + other.Listener.Addr().String()), Table: "t"},
		`is not a valid address: write hbase://HOST:8080`:                                                                                                                                   {URL: "hbase://", Table: "t"},
	})
}

// TestCutConnection: rows that are missing are an error, and not the table's fault.
func TestCutConnection(t *testing.T) {
	g := newGateway(t)
	for i := range 9 {
		g.rows[fmt.Sprint(i)] = map[string]string{"f:x": "1"}
	}
	x := opener.Open(t, store.Request{URL: job.Location(g.address()), Table: "t"})
	for _, fail := range []func(){func() { g.lose = 1 }, func() { g.cut = true }} {
		fail()
		err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
		if want := "hbase://" + g.Listener.Addr().String() + ": the connection was lost: the server closed it"; err == nil || err.Error() != want || param.KindOf(err) == param.Invalid {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}
