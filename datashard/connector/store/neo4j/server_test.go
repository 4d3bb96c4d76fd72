package neo4j

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/rest"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
)

// realServer returns the address of a real server, and a function that runs statements on it.
func realServer(t testing.TB) (address string, do func(statement string)) {
	t.Helper()
	if address = os.Getenv("PARLEY_TEST_NEO4J"); address == "" {
		t.Skip("PARLEY_TEST_NEO4J has no address of a server: run scripts/stores.sh neo4j")
	}
	s, err := rest.New(address, defaultPort(address))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return address, func(statement string) {
		t.Helper()
		body, _ := json.Marshal(map[string]any{"statements": []any{map[string]string{"statement": statement}}})
		answer, err := s.Do(t.Context(), http.MethodPost, "/db/neo4j/tx/commit", body, "Content-Type", "application/json")
		if err != nil {
			t.Fatal(err)
		}
		if text := rest.TextOf(answer); !strings.Contains(text, `"errors":[]`) {
			t.Fatalf("%s: %s", statement, text)
		}
	}
}

// TestRealMany reads 100,000 nodes, and 99,999 relationships between them.
func TestRealMany(t *testing.T) {
	const n = 100_000
	address, do := realServer(t)
	do("match (x:Many) call (x) { detach delete x } in transactions of 10000 rows")
	for from := 0; from < n; from += 10_000 {
		do(fmt.Sprintf(`unwind range(%d, %d) as i create (x:Many {i: i, big: i + 9007199254740992, city: 'Zürich ' + i %% 100, half: i / 2.0, day: date('2024-02-29') + duration({days: i %% 10}),
			odd: case i %% 2 when 1 then true end})`, from, from+9999))
	}
	do("create index many if not exists for (x:Many) on (x.i)")
	do("call db.awaitIndexes(60)")
	do("match (x:Many {i: 77}) set x.text = reduce(t = 'é', k in range(1, 19) | t + t)")
	do("match (a:Many) call (a) { match (b:Many {i: a.i + 1}) create (a)-[:NEXT {i: a.i}]->(b) } in transactions of 10000 rows")
	x := opener.Open(t, store.Request{URL: job.Location(address), Table: "Many", Order: "i"})
	if diff := cmp.Diff([]string{"_id", "big", "city", "day", "half", "i", "odd", "text"}, storetest.Types(x)); diff != "" {
		t.Fatal(diff)
	}
	got, ids := storetest.Rows(t, x), map[string]int{}
	if len(got) != n {
		t.Fatalf("%d rows", len(got))
	}
	for i, row := range got {
		id, rest, _ := strings.Cut(row, "|")
		ids[id] = i
		odd, text, day := "-", "-", 29+i%10
		if i%2 == 1 {
			odd = "true"
		}
		if i == 77 {
			text = strings.Repeat("é", 1<<19)
		}
		date := fmt.Sprintf("2024-02-%02d", day)
		if day > 29 {
			date = fmt.Sprintf("2024-03-%02d", day-29)
		}
		if want := fmt.Sprintf("%d|Zürich %d|%s|%.1f|%d|%s|%s", i+9007199254740992, i%100, date, float64(i)/2, i, odd, text); rest != want {
			t.Fatalf("row %d is %.200s\nwant %.200s", i, rest, want)
		}
	}
	edges := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(address), Table: ":NEXT", Select: []string{"i", "_start", "_end"}, Order: "i", Where: "x.i < 50000"}))
	if len(edges) != n/2 || len(ids) != n {
		t.Fatalf("%d edges, %d ids", len(edges), len(ids))
	}
	for i, row := range edges {
		if c := strings.Split(row, "|"); c[0] != fmt.Sprint(i) || ids[c[1]] != i || ids[c[2]] != i+1 {
			t.Fatalf("edge %d is %s", i, row)
		}
	}
}

// TestRealCut reads what TestRealMany has written.
func TestRealCut(t *testing.T) {
	address, _ := realServer(t)
	_, host, _ := strings.Cut(address, "@")
	opener.Breaks(t, host, store.Request{URL: job.Location(strings.Replace(address, host, "SERVER", 1)), Table: "Many"})
}

func TestRealValues(t *testing.T) {
	address, _ := realServer(t)
	x := opener.Open(t, store.Request{URL: job.Location(address), Query: `unwind [1, 2] as i return i, 1e300 as big, null as none, datetime('2024-02-29T01:02:03.004[Europe/Zurich]') as at, [1, 'a'] as list, 'größe, "x" 😀' as text, 0.0 / 0 as nan`})
	want := []string{`1|1.0E300|-|2024-02-29T01:02:03.004+01:00|[1,"a"]|größe, "x" 😀|NaN`, `2|1.0E300|-|2024-02-29T01:02:03.004+01:00|[1,"a"]|größe, "x" 😀|NaN`}
	if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestRealErrors(t *testing.T) {
	address, do := realServer(t)
	do("merge (:Same {a: 1, b: 1}) merge (:Same {a: 1, b: 2})")
	opener.Fails(t, address, map[string]store.Request{
		`there is no label "Nothing"; the database has `:                                {Table: "Nothing"},
		`order: several rows have the same "a", or none, so their order is ambiguous`:   {Table: "Same", Order: "a"},
		`the server rejected the query: Invalid input `:                                 {Table: "Same", Where: "wrong("},
		`the server rejected the query: Writing in read access mode not allowed`:        {Query: "match (x:Same) set x.c = 1 return x.c"},
		`the server rejected the query: `:                                               {URL: job.Location(address + "/none"), Table: "Same"},
		`authentication failed for the user "neo4j": correct the user and the password`: {URL: job.Location(strings.Replace(address, "secret123", "hush", 1)), Table: "Same"},
	})
}

// TestRealQueryAPI reads through a proxy that has no transactional API, as Aura has none.
func TestRealQueryAPI(t *testing.T) {
	address, do := realServer(t)
	do("match (x:Both) delete x")
	do("unwind range(1, 3000) as i create (:Both {i: i, big: i + 9007199254740992, half: i / 2.0, day: date('2024-02-29'), at: datetime('2024-02-29T01:02:03.004[Europe/Zurich]'), odd: case i % 2 when 1 then true end})")
	_, host, _ := strings.Cut(address, "@")
	mux := http.NewServeMux()
	mux.Handle("/db/{name}/query/v2", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: host}))
	proxy := httptest.NewServer(mux)
	defer proxy.Close()
	aura := strings.Replace(address, host, proxy.Listener.Addr().String(), 1)
	want := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(address), Table: "Both", Order: "i"}))
	if diff := cmp.Diff(want, storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(aura), Table: "Both", Order: "i"}))); diff != "" || len(want) != 3000 {
		t.Errorf("%d rows; -want +got\n%.600s", len(want), diff)
	}
	opener.Fails(t, aura, map[string]store.Request{
		`the server rejected the query: Writing in read access mode not allowed`: {Query: "match (x:Both) set x.c = 1 return x.c"},
		`the server rejected the query: / by zero`:                               {Query: "unwind range(50000, 0, -1) as i return 1 / i"},
		`the server rejected the query: `:                                        {URL: job.Location(aura + "/none"), Table: "Both"},
		`authentication failed for the user "neo4j"`:                             {URL: job.Location(strings.Replace(aura, "secret123", "hush", 1)), Table: "Both"},
	})
}
