package process

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store/postgres/postgrestest"
)

func TestSQLOfNestedFieldsMoneyAndManyClasses(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	var rows strings.Builder
	for i := range 1800 {
		fmt.Fprintf(&rows, `{"user":{"age":%d.5},"price":"$1,%03d.50","y":"k%d"}`+"\n", i%7, i%90, i%900)
	}
	p.write("t.jsonl", rows.String())
	p.write("job.yaml", "data: {train: t.jsonl, label: y}\nmodel: {kind: softmax, l2: 0.1}\noptimizer: {kind: sgd, rate: 0.01}\nrun: {epochs: 1}\noutput: m\n")
	p.ok("train", "job.yaml")
	if !strings.Contains(p.ok("model", "export", "m", "--to", "sql"), "->> '/user/age'") {
		t.Error("DuckDB does not look into the struct")
	}
	statement := p.ok("model", "export", "m", "--to", "sql", "--dialect", "postgres")
	if !strings.Contains(statement, "WHERE _parley_uncached") {
		t.Error("PostgreSQL may memoize a step with 1,800 references")
	}
	if !strings.Contains(statement, "COALESCE(CASE WHEN NOT ") {
		t.Error("currencies are parsed only in text columns")
	}
}

// carRows has a skewed number with a unit, a category with enough values for statistics, and one with few.
func carRows(n int) string {
	var rows strings.Builder
	rows.WriteString("power,shop,town,y\n")
	for i := range n {
		power := 40 + float64(i%97)/2 + 900/float64(10+i%211)
		fmt.Fprintf(&rows, "%.1f bhp,s%d,<b>%d,%.2f\n", power, i/5, i%7, math.Sin(power/9)+float64(i/5%3+i%7%2))
	}
	return rows.String()
}

func TestSQLInPostgres(t *testing.T) {
	longTest(t)
	address, stop, err := postgrestest.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if address == "" {
		t.Skip(postgrestest.Missing)
	}
	c, err := pgconn.Connect(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	p, rows := newPlace(t), carRows(100)+",new,,0\nbhp,,new,0\n70,s1,,0\n7e1bhp,s1,,0\n"
	p.write("cars.csv", carRows(1500))
	p.write("new.csv", rows)
	const load = "create table input (power text, shop text, town text, y text); copy input from stdin csv header"
	if _, err := c.CopyFrom(t.Context(), strings.NewReader(rows+"70 kW,,,\n$70,,,\n- bhp,,,\n"), load); err != nil {
		t.Fatal(err)
	}
	for _, model := range [][]string{{"gbdt", "model.trees=20"}, {"linear"}} {
		p.ok(append([]string{"train", "cars.csv", "--label", "y", "--force", "output=out", "--model"}, model...)...)
		results, err := c.Exec(t.Context(), p.ok("model", "export", "out", "--to", "sql", "--dialect", "postgres")).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		for i, text := range append(strings.Fields(p.ok("predict", "out", "new.csv")), "NULL", "NULL", "NULL") {
			row := results[0].Rows[i]
			got, _ := strconv.ParseFloat(string(row[4]), 64)
			want, _ := strconv.ParseFloat(text, 64)
			if math.Abs(got-want) > 1e-5 || (row[4] == nil) != (text == "NULL") {
				t.Errorf("%s: got %q, want %s", model[0], row, text)
			}
		}
	}
}
