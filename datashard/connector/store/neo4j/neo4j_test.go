package neo4j

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

var opener = storetest.Opener(Open)

// newServer returns the address of a server that has an answer to each statement, for the user ann.
func newServer(t *testing.T, answers map[string]string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ann" || password != "secret" {
			http.Error(w, "who are you?", http.StatusUnauthorized)
			return
		}
		var asked struct{ Statements []struct{ Statement string } }
		body, _ := io.ReadAll(r.Body)
		if err := json.Unmarshal(body, &asked); err != nil || r.URL.Path != "/db/shop/tx/commit" || r.Header.Get("Access-Mode") != "READ" {
			t.Errorf("%s %s: %v", r.URL, body, err)
			return
		}
		answer, ok := answers[asked.Statements[0].Statement]
		switch {
		case !ok:
			answer = `{"results": [], "errors": [{"code": "Neo.ClientError.Statement.SyntaxError", "message": "wrong:\n` + strings.ReplaceAll(asked.Statements[0].Statement, `"`, "") + `"}]}`
		case strings.HasSuffix(answer, "CUT"):
			answer = answer[:len(answer)-3]
			w.Header().Set("Content-Length", fmt.Sprint(len(answer)+10))
		}
		io.WriteString(w, answer)
	}))
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "http://", "neo4j://ann:secret@", 1) + "/shop"
}

// rows writes the answer to a statement.
func rows(columns string, rows ...string) string {
	for i, r := range rows {
		rows[i] = `{"row": [` + r + `], "meta": [null]}`
	}
	return `{"results": [{"columns": [` + columns + `], "data": [` + strings.Join(rows, ", ") + `]}], "notifications": [{"x": [1]}], "errors": []}`
}

const (
	labels     = "call db.labels() yield label return label order by label"
	types      = "call db.relationshipTypes() yield relationshipType as t return ':' + t order by t"
	properties = "match (x:`City`) unwind keys(x) as k return distinct k order by k"
)

func TestNodes(t *testing.T) {
	address := newServer(t, map[string]string{
		labels: rows(`"label"`, `"City"`), types: rows(`"t"`, `":ROAD"`), properties: rows(`"k"`, `"a`+"`"+`b"`, `"name"`),
		"match (x:`City`) where x.n > 1 return elementId(x) as `_id`, x.`a``b` as `a``b`, x.`name` as `name`, x.`name` as ` order` order by ` order`": rows(`"_id", "a`+"`"+`b", "name", " order"`,
			`"4:x:1", 9007199254740993, "größe \"x\"\n\ud83d\ude00", "größe"`, `"4:x:2", null, "b", "b"`, `"4:x:3", [1, "a"], "", null`),
	})
	x := opener.Open(t, store.Request{URL: job.Location(address), Table: "City", Where: "x.n > 1", Order: "name", Parts: 5})
	want := []string{"4:x:1|9007199254740993|größe \"x\"\n😀", "4:x:2|-|b", `4:x:3|[1, "a"]|`}
	if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" || x.Parts() != 1 || x.Snapshot() != "" {
		t.Errorf("%d parts; -want +got\n%s", x.Parts(), diff)
	}
	if diff := cmp.Diff([]string{"_id", "a`b", "name"}, storetest.Types(x)); diff != "" {
		t.Error(diff)
	}
}

func TestQuery(t *testing.T) {
	address := newServer(t, map[string]string{"explain return 1 as a, 2 as b": rows(`"a", "b"`), "return 1 as a, 2 as b": rows(`"a", "b"`, "1, 2")})
	if got := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(address), Query: "return 1 as a, 2 as b", Select: []string{"b"}})); !cmp.Equal(got, []string{"2"}) {
		t.Errorf("got %q", got)
	}
}

func TestNamesOfZones(t *testing.T) {
	for text, want := range map[string]string{
		"2024-02-29T01:02+01:00[Europe/Zurich]": "2024-02-29T01:02+01:00",
		"2024-02-29T01:02:03.004Z[UTC]":         "2024-02-29T01:02:03.004Z",
		"2024-02-29[UTC]":                       "2024-02-29[UTC]",
		"[a]":                                   "[a]",
	} {
		if got := withoutZone(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestErrors(t *testing.T) {
	address := newServer(t, map[string]string{
		labels: rows(`"label"`, `"City"`), types: rows(`"t"`, `":ROAD"`), properties: rows(`"k"`, `"n"`),
		"match (x:`City`) return elementId(x) as `_id`, x.`n` as `n`, x.`n` as ` order` order by ` order`": rows(`"_id", "n", " order"`, `"1", 5, 5`, `"2", 5, 5`),
		"match ()-[x:`ROAD`]->() unwind keys(x) as k return distinct k order by k":                         rows(`"k"`, `"_end"`),
		"explain create (n)": rows(""),
	})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"bolt": 1}`) }))
	defer other.Close()
	nobody := storetest.UnusedAddress(t)
	opener.Fails(t, address, map[string]store.Request{
		`no table given: set table to a label or to a relationship type (:TYPE), or set query; the database has City, :ROAD`:         {},
		`there is no label "Town"; the database has City, :ROAD`:                                                                     {Table: "Town"},
		`there is no relationship type "PATH"; the database has City, :ROAD`:                                                         {Table: ":PATH"},
		`the relationship type "ROAD" has a property _end, a name that is reserved for an id column: use query`:                      {Table: ":ROAD"},
		`select: there is no column "x"; the columns are _id, n`:                                                                     {Table: "City", Select: []string{"x"}},
		`order: there is no column "x"; the columns are _id, n`:                                                                      {Table: "City", Order: "x"},
		`order: several rows have the same "n", or none, so their order is ambiguous: name a column with unique values, such as _id`: {Table: "City", Order: "n"},
		`table and query are mutually exclusive: a query names its own labels`:                                                       {Table: "City", Query: "return 1"},
		`where: write the condition in the query`:                                                                                    {Query: "return 1", Where: "x"},
		`order: write ORDER BY in the query`:                                                                                         {Query: "return 1", Order: "x"},
		`query: it has no columns: end it with RETURN`:                                                                               {Query: "create (n)"},
		`the server rejected the query: wrong: explain wrong`:                                                                        {Query: "wrong"},
		`authentication failed for the user "ann": correct the user and the password`:                                                {URL: job.Location(strings.Replace(address, "secret", "hush", 1)), Query: "return 1"},
		`cannot connect: correct the host and port, or start the server (connection refused)`:                                        {URL: job.Location("neo4j://ann:secret@" + nobody), Query: "return 1"},
		`is not a Neo4j HTTP API, whose default port is 7474`:                                                                        {URL: job.Location("neo4j://" + other.Listener.Addr().String()), Query: "return 1"},
	})
}

// TestBrokenAnswers: rows that are missing are an error, and not the table's fault.
func TestBrokenAnswers(t *testing.T) {
	address := newServer(t, map[string]string{
		"explain cut": rows(`"a"`), "cut": `{"results": [{"columns": ["a"], "data": [{"row": [1]}, {"roCUT`,
		"explain late": rows(`"a"`), "late": `{"results": [{"columns": ["a"], "data": [{"row": [1]}]}], "errors": [{"code": "Neo.TransientError.General.OutOfMemory", "message": "no memory"}]}`,
	})
	for query, want := range map[string]string{"cut": ": the connection was lost: the server closed it", "late": ": the server rejected the query: no memory"} {
		x := opener.Open(t, store.Request{URL: job.Location(address), Query: query})
		err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
		if want = store.AddressOf(job.Location(address)) + want; err == nil || err.Error() != want || param.KindOf(err) == param.Invalid {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}

func TestDefaultPort(t *testing.T) {
	for address, want := range map[string]string{"neo4j://db.example": "7474", "neo4j+s://db.example/shop": "7473", "neo4j+s://ann@1a2b.databases.neo4j.io": "443"} {
		if got := defaultPort(address); got != want {
			t.Errorf("%s: port %s, want %s", address, got, want)
		}
	}
}

// TestQueryAPI: the server has no transactional API, or forbids it.
func TestQueryAPI(t *testing.T) {
	for _, status := range []int{http.StatusNotFound, http.StatusForbidden} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var asked struct{ Statement, AccessMode string }
			if err := json.NewDecoder(r.Body).Decode(&asked); err != nil || r.URL.Path != "/db/neo4j/query/v2" || asked.AccessMode != "READ" {
				w.WriteHeader(status)
				return
			}
			w.WriteHeader(http.StatusAccepted)
			io.WriteString(w, `{"data": {"fields": ["a", "b"], "values": [[1, "x"], [2, null]]}, "bookmarks": ["b"]}`)
		}))
		defer s.Close()
		x := opener.Open(t, store.Request{URL: job.Location("neo4j://" + s.Listener.Addr().String()), Query: "return a, b"})
		if got := storetest.Rows(t, x); !cmp.Equal(got, []string{"1|x", "2|-"}) {
			t.Errorf("after %d: %q", status, got)
		}
	}
}
