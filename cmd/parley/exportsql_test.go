package main

import (
	"fmt"
	"strings"
	"testing"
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
