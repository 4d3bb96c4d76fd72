package kudu

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

var opener = storetest.Opener(Open)

func TestParts(t *testing.T) {
	m := newMock(t, 1000)
	var want []string
	for i := range m.rows {
		name := "name"
		if i%3 == 0 {
			name = "-"
		}
		want = append(want, strconv.Itoa(i)+"|"+name)
	}
	for _, c := range []struct {
		parts, got int
		order      string
	}{{0, 1, ""}, {1, 1, ""}, {2, 2, ""}, {5, 5, ""}, {100, 20, ""}, {1, 1, "id"}, {4, 4, "id"}, {100, 10, "id"}} {
		x := opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + m.address), Table: "t", Select: []string{"id", "name"}, Parts: c.parts, Order: c.order})
		rows := storetest.Rows(t, x)
		if c.order == "" {
			slices.SortFunc(rows, func(a, b string) int { return number(a) - number(b) })
		}
		if !slices.Equal(rows, want) || x.Parts() != c.got {
			t.Errorf("%+v: %d parts, %d rows", c, x.Parts(), len(rows))
		}
	}
	if len(m.times) != 1 {
		t.Errorf("the table was read at %d times", len(m.times))
	}
}

func number(row string) int {
	id, _, _ := strings.Cut(row, "|")
	n, _ := strconv.Atoi(id)
	return n
}

// TestSelect: the column of order need not be among the wanted ones.
func TestSelect(t *testing.T) {
	m := newMock(t, 8)
	x := opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + m.address), Table: "t", Select: []string{"name"}, Order: "id"})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "- name name - name name - name" {
		t.Error(got)
	}
}

func TestBusyServersAreAskedAgain(t *testing.T) {
	m := newMock(t, 8)
	m.busy = true
	if rows := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + m.address), Table: "t", Select: []string{"id"}})); len(rows) != 8 {
		t.Errorf("got %v", rows)
	}
}

// TestForgottenScans: a scan that has waited for other tablets goes on behind its last row.
func TestForgottenScans(t *testing.T) {
	m := newMock(t, 100)
	m.forgets = true
	rows := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + m.address), Table: "t", Select: []string{"id"}, Order: "id", Parts: 2}))
	if len(rows) != m.rows || rows[50] != "50" || rows[99] != "99" {
		t.Errorf("got %v", rows)
	}
}

func TestErrors(t *testing.T) {
	m, kerberos, follower := newMock(t, 10), newMock(t, 10), newMock(t, 10)
	kerberos.kerberos, follower.follows = true, true
	address := func(m *mock) string { return "kudu://ann:secret@" + m.address }
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	nobody := storetest.UnusedAddress(t)
	opener.Fails(t, address(m), map[string]store.Request{
		`no table given: set table; the tables are t`:                                                                                                 {},
		`there is no table "u"; the tables are t`:                                                                                                     {Table: "u"},
		`column "odd": its Kudu type, number 99, is not supported: exclude the column with select`:                                                    {Table: "t"},
		`select: there is no column "x"; the columns are id, name, odd`:                                                                               {Table: "t", Select: []string{"x"}},
		`order: Kudu returns rows in primary key order: name the key's first column, id, or remove order`:                                             {Table: "t", Select: []string{"id"}, Order: "name"},
		`query: Kudu has no query language: set table and select`:                                                                                     {Table: "t", Query: "select 1"},
		`where: filters are not supported for Kudu`:                                                                                                   {Table: "t", Where: "id > 1"},
		`is not a valid Kudu address: write kudu://MASTER:7051`:                                                                                       {URL: "kudu://ann:secret@host/db?password=secret"},
		`cannot connect to ` + nobody + `: correct the host and port, or start the server (connection refused)`:                                       {URL: job.Location("kudu://ann:secret@" + nobody), Table: "t"},
		kerberos.address + ` rejected the login: it does not accept authentication by user name. Parley reads Kudu without Kerberos and encryption: `: {URL: job.Location(address(kerberos)), Table: "t"},
		follower.address + ` is not the leader master: list all masters, separated by commas`:                                                         {URL: job.Location(address(follower)), Table: "t"},
		web.Listener.Addr().String() + ` is not a Kudu server, whose default port is 7051`:                                                            {URL: job.Location("kudu://" + web.Listener.Addr().String()), Table: "t"},
	})
	two := opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + follower.address + "," + m.address), Table: "t", Select: []string{"id"}})
	if rows := storetest.Rows(t, two); len(rows) != 10 {
		t.Errorf("got %v", rows)
	}
}

// TestCutConnection: rows that are missing are an error, and not the table's fault.
func TestCutConnection(t *testing.T) {
	m := newMock(t, 100)
	m.cut = true
	x := opener.Open(t, store.Request{URL: job.Location("kudu://ann:secret@" + m.address), Table: "t", Select: []string{"id"}})
	err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
	if want := "kudu://" + m.address + ": the connection to " + m.address + " was lost: the server closed it"; err == nil || err.Error() != want || param.KindOf(err) == param.Invalid {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

func TestDamagedCells(t *testing.T) {
	for _, c := range []columnBlock{
		{size: 8, data: make([]byte, 15)},
		{size: 1, data: make([]byte, 2), valid: []byte{}},
		{data: make([]byte, 8)},
		{data: []byte{0, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0}, text: []byte("ab")},
		{data: []byte{0, 0, 0, 0, 1, 0, 0, 0, 3, 0, 0, 0}, text: []byte("ab")},
	} {
		if c.complete(2) {
			t.Errorf("%+v counts as complete", c)
		}
	}
}
