package kudu

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// realServer returns the address of a real Kudu, in which scripts/stores/Kudu.java has made tables.
func realServer(t testing.TB) string {
	t.Helper()
	address := os.Getenv("PARLEY_TEST_KUDU")
	if address == "" {
		t.Skip("PARLEY_TEST_KUDU has no address of a server: run scripts/stores.sh kudu")
	}
	return "kudu://" + address
}

func TestRealTypes(t *testing.T) {
	x := opener.Open(t, store.Request{URL: job.Location(realServer(t)), Table: "types", Order: "k"})
	want := []string{
		"-1|false|-32767|-2.147483647e+09|-9223372036854775807|-0.5|NaN||v-1|00ff|-253402300799000001|-86400000000|-0.05|-999999999999999999|-9999999999999999999999999999.9999999999",
		"0" + strings.Repeat("|-", 14),
		`1|true|32767|2.147483647e+09|9223372036854775807|0.5|1e+300|größe, "x" 😀|v1|00ff|253402300799000001|1709164800000000|9999999.99|999999999999999999|0.0000000001`,
	}
	if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	types := []string{"k int64", "b bool", "i16 int64", "i32 int64", "i64 int64", "f", "d", "s", "v", "raw", "at utc timestamp", "day date", "d32 decimal(9,2)", "d64 decimal(18,0)", "d128 decimal(38,10)"}
	if diff := cmp.Diff(types, storetest.Types(x)); diff != "" {
		t.Errorf("types -want +got\n%s", diff)
	}
}

// TestRealMany reads a million rows, with and without an order, and checks each.
func TestRealMany(t *testing.T) {
	for _, c := range []struct {
		parts int
		order string
	}{{1, ""}, {3, ""}, {9, ""}, {1, "id"}, {5, "id"}} {
		x := opener.Open(t, store.Request{URL: job.Location(realServer(t)), Table: "many", Parts: c.parts, Order: c.order})
		if x.Parts() != c.parts {
			t.Errorf("%+v: %d parts", c, x.Parts())
		}
		seen, rows, next := make([]bool, 1_000_000), 0, 0
		for part := range x.Parts() {
			if err := x.Read(t.Context(), part, func(b *table.Batch) error {
				for row := range b.Rows {
					var id int
					fmt.Sscan(string(b.Columns[0].Cell(row)), &id)
					if seen[id] || c.order != "" && id != next {
						return fmt.Errorf("row %d is there twice or out of order", id)
					}
					seen[id] = true
					next, rows = id+1, rows+1
					if fault := checkRow(b, row, id); fault != "" {
						return fmt.Errorf("row %d: %s", id, fault)
					}
				}
				return nil
			}); err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
		}
		if rows != len(seen) {
			t.Errorf("%+v: %d rows", c, rows)
		}
	}
}

// checkRow says what is wrong with a row of the table "many".
func checkRow(b *table.Batch, row, id int) string {
	amount, text := fmt.Sprintf("%.2f", float64(id*7-1_000_000)/100), ""
	if id == 77777 {
		text = strings.Repeat("é", 30000)
	}
	switch c := b.Columns; {
	case c[1].IsMissing(row) != (id%10 == 0), !c[1].IsMissing(row) && string(c[1].Cell(row)) != amount:
		return "amount"
	case c[2].Times[row] != 1700000000000000+int64(id), c[3].Times[row] != int64(id%20000)*dayMicros:
		return "times"
	case string(c[4].Cell(row)) != fmt.Sprintf("Zürich %d", id%100), string(c[5].Cell(row)) != text:
		return "texts"
	}
	return ""
}

// TestRealSnapshot: rows that are written after a table was opened are not seen.
func TestRealSnapshot(t *testing.T) {
	r := store.Request{URL: job.Location(realServer(t)), Table: "changing", Parts: 3, Order: "id"}
	x := opener.Open(t, r)
	before := storetest.Rows(t, x)
	change := exec.Command("java", "-cp", os.Getenv("PARLEY_TEST_KUDU_CLASSES"), "Kudu", os.Getenv("PARLEY_TEST_KUDU"), "change")
	if out, err := change.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if diff := cmp.Diff(before, storetest.Rows(t, x)); diff != "" {
		t.Errorf("-want +got\n%.500s", diff)
	}
	y := opener.Open(t, r)
	if after := storetest.Rows(t, y); cmp.Equal(before, after) || x.Snapshot() == y.Snapshot() {
		t.Errorf("the rows have not changed, snapshots %s and %s", x.Snapshot(), y.Snapshot())
	}
}

// TestRealPause: the server forgets scans that are not asked for 5 s, as scripts/stores.sh sets it.
func TestRealPause(t *testing.T) {
	x := opener.Open(t, store.Request{URL: job.Location(realServer(t)), Table: "many", Parts: 2, Order: "id"})
	rows := 0
	if err := x.Read(t.Context(), 1, func(b *table.Batch) error {
		if rows == 0 {
			time.Sleep(6 * time.Second)
		}
		rows += b.Rows
		return nil
	}); err != nil || rows < 100_000 {
		t.Errorf("%d rows, %v", rows, err)
	}
}

func TestRealErrors(t *testing.T) {
	address := realServer(t)
	opener.Fails(t, address, map[string]store.Request{
		`there is no table "nothing"; the tables are changing, many, pairs, types`:                                                         {Table: "nothing"},
		`order: several rows have the same a, so their order is ambiguous: remove order, or read a table whose primary key has one column`: {Table: "pairs", Order: "a"},
	})
}

// BenchmarkRealMany reads a million rows of six columns.
func BenchmarkRealMany(b *testing.B) {
	x := opener.Open(b, store.Request{URL: job.Location(realServer(b)), Table: "many"})
	rows := 0
	for b.Loop() {
		if err := x.Read(b.Context(), 0, func(batch *table.Batch) error { rows += batch.Rows; return nil }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(rows)/b.Elapsed().Seconds(), "rows/s")
}
