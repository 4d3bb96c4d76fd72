package hbase

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/rest"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// real is a real gateway, on which tests make their tables.
type real struct {
	testing.TB
	address string
	*rest.Server
}

func realServer(t testing.TB) *real {
	t.Helper()
	address := os.Getenv("PARLEY_TEST_HBASE")
	if address == "" {
		t.Skip("PARLEY_TEST_HBASE has no address of a gateway: run scripts/stores.sh hbase")
	}
	s, err := rest.New("hbase://"+address, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return &real{t, "hbase://" + address, s}
}

// send sends a request that must succeed.
func (r *real) send(method, path, body string) {
	r.Helper()
	answer, err := r.Do(r.Context(), method, path, []byte(body), "Content-Type", "application/json")
	if err != nil {
		r.Fatal(err)
	}
	if answer.StatusCode >= 300 {
		r.Fatalf("%s %s: %s", method, path, rest.TextOf(answer))
	}
	answer.Body.Close()
}

// table makes an empty table anew, which keeps deleted cells.
func (r *real) table(name string) {
	r.Helper()
	if answer, err := r.Do(r.Context(), http.MethodDelete, "/"+name+"/schema", nil); err == nil {
		answer.Body.Close()
	}
	r.send(http.MethodPut, "/"+name+"/schema", `{"ColumnSchema": [{"name": "f", "VERSIONS": "10", "KEEP_DELETED_CELLS": "TRUE"}]}`)
}

// put writes rows, of which each has pairs of columns and values behind its key.
func (r *real) put(name string, rows ...[]string) {
	r.Helper()
	type cell struct {
		Column []byte `json:"column"`
		Value  []byte `json:"$"`
	}
	type row struct {
		Key  []byte `json:"key"`
		Cell []cell
	}
	var all struct{ Row []row }
	for _, x := range rows {
		one := row{Key: []byte(x[0])}
		for i := 1; i < len(x); i += 2 {
			one.Cell = append(one.Cell, cell{[]byte(x[i]), []byte(x[i+1])})
		}
		all.Row = append(all.Row, one)
	}
	text, err := json.Marshal(all)
	if err != nil {
		r.Fatal(err)
	}
	r.send(http.MethodPut, "/"+name+"/x", string(text))
}

// TestRealMany reads 100,000 rows and checks each, with those that are changed meanwhile.
func TestRealMany(t *testing.T) {
	const n = 100_000
	r := realServer(t)
	r.table("many")
	long := strings.Repeat("é", 500_000)
	want := func(i int) string {
		switch {
		case i == 77:
			return fmt.Sprintf("%06d|%d|-|%s", i, i, long)
		case i%10 == 0:
			return fmt.Sprintf("%06d|-|Zürich %d|-", i, i%100)
		}
		return fmt.Sprintf("%06d|%d|Zürich %d|-", i, i, i%100)
	}
	var rows [][]string
	for i := range n {
		row := []string{fmt.Sprintf("%06d", i)}
		for j, cell := range strings.Split(want(i), "|")[1:] {
			if cell != "-" {
				row = append(row, []string{"f:a", "f:city", "f:text"}[j], cell)
			}
		}
		if rows = append(rows, row); len(rows) == 5000 {
			r.put("many", rows...)
			rows = nil
		}
	}
	x := opener.Open(t, store.Request{URL: job.Location(r.address), Table: "many", Order: "key"})
	r.put("many", []string{"000007", "f:a", "changed"}, []string{"0000071", "f:a", "late"})
	r.send(http.MethodDelete, "/many/000009", "")
	i := 0
	if err := x.Read(t.Context(), 0, func(b *table.Batch) error {
		for row := range b.Rows {
			if got := storetest.Row(b, row); got != want(i) {
				return fmt.Errorf("row %d is %.100s instead of %.100s", i, got, want(i))
			}
			i++
		}
		return nil
	}); err != nil || i != n || x.Snapshot() == "" {
		t.Errorf("%d rows, snapshot %q, %v", i, x.Snapshot(), err)
	}
	after := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(r.address), Table: "many", Select: []string{"key", "f:a"}}))
	if len(after) != n || after[7] != "000007|changed" || after[8] != "0000071|late" || after[9] != "000008|8" || after[10] != "000010|-" {
		t.Errorf("the rows have not changed: %q", after[:min(12, len(after))])
	}
}

// TestRealCut reads what TestRealMany has written.
func TestRealCut(t *testing.T) {
	realServer(t)
	opener.Breaks(t, os.Getenv("PARLEY_TEST_HBASE"), store.Request{URL: "hbase://SERVER", Table: "many"})
}

// TestRealParts: the table "split" has four regions.
func TestRealParts(t *testing.T) {
	r := realServer(t)
	var rows [][]string
	for i := range 10_000 {
		rows = append(rows, []string{fmt.Sprintf("%04d", i), "a:x", fmt.Sprint(i), "b:y", "y"})
	}
	r.put("split", rows...)
	for parts := 1; parts < 6; parts++ {
		x := opener.Open(t, store.Request{URL: job.Location(r.address), Table: "split", Parts: parts})
		got := storetest.Rows(t, x)
		if len(got) != len(rows) || x.Parts() != min(parts, 4) || x.Snapshot() != "" {
			t.Fatalf("%d parts of %d, %d rows", x.Parts(), parts, len(got))
		}
		for i := range got {
			if want := fmt.Sprintf("%04d|%d|y", i, i); got[i] != want {
				t.Fatalf("row %d is %s", i, got[i])
			}
		}
	}
	filter := `{"type": "PrefixFilter", "value": "MDAx"}` // 001
	if got := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(r.address), Table: "split", Where: filter})); len(got) != 10 || got[0] != "0010|10|y" {
		t.Errorf("%s gives %v", filter, got)
	}
}

func TestRealErrors(t *testing.T) {
	r := realServer(t)
	opener.Fails(t, r.address, map[string]store.Request{
		`select: no row has a column "a:none"`:            {Table: "split", Select: []string{"a:x", "a:none"}},
		`there is no table "nothing"; the tables are `:    {Table: "nothing"},
		`the gateway refuses to read the table "split": `: {Table: "split", Where: `{"type": "None"}`},
	})
}

// TestRealLastKey: the last row tells whether a scan is complete, also if it has a binary key or is deleted.
func TestRealLastKey(t *testing.T) {
	r := realServer(t)
	r.table("edges")
	check := func(want string) {
		t.Helper()
		x := opener.Open(t, store.Request{URL: job.Location(r.address), Table: "edges"})
		if key, err := x.(*Table).lastKey(t.Context()); string(key) != want || err != nil {
			t.Errorf("the last key is %q, not %q: %v", key, want, err)
		}
		storetest.Rows(t, x)
	}
	check("")
	r.put("edges", []string{"a", "f:x", "1"}, []string{"b", "f:x", "1"})
	r.send(http.MethodDelete, "/edges/b", "")
	check("a")
	r.put("edges", []string{"\xff\x00", "f:x", strings.Repeat("x", 100_000)})
	check("\xff\x00")
}

// TestRealFutureTimestamps: a table that keeps deleted cells has a cell with a timestamp in microseconds.
func TestRealFutureTimestamps(t *testing.T) {
	r := realServer(t)
	r.table("future")
	r.put("future", []string{"a", "f:x", "1"})
	r.send(http.MethodPut, "/future/x", `{"Row": [{"key": "Yg==", "Cell": [{"column": "Zjp4", "timestamp": 1700000000000000, "$": "Mg=="}]}]}`)
	x := opener.Open(t, store.Request{URL: job.Location(r.address), Table: "future"})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "a|1 b|2" || x.Snapshot() != "" {
		t.Errorf("%q, snapshot %q", got, x.Snapshot())
	}
}
