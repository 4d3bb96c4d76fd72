package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/connector/store"
)

// splitParts builds the SQL conditions that divide the rows into consecutive parts: by ranges of the sort column, or
// else of ctid, the physical position of a row.
func (t *Table) splitParts(ctx context.Context, r *store.Request) (err error) {
	parts := max(1, r.Parts)
	if t.snapshot.id == "" {
		parts = 1
	}
	var bounds []string
	place := "ctid"
	switch {
	case parts == 1:
	case t.order != "":
		place = t.order
		bounds, err = t.quantiles(ctx, parts)
	case r.Query == "":
		bounds, err = t.pages(ctx, parts)
	}
	if err != nil {
		return err
	}
	if len(bounds) == 0 {
		t.parts = []string{""}
		return nil
	}
	t.parts = append(t.parts, place+" < "+bounds[0])
	for i, bound := range bounds[1:] {
		t.parts = append(t.parts, fmt.Sprintf("%s >= %s and %s < %s", place, bounds[i], place, bound))
	}
	last := place + " >= " + bounds[len(bounds)-1]
	if t.order != "" {
		last += " or " + place + " is null"
	}
	t.parts = append(t.parts, last)
	return nil
}

// pages returns ctid values that divide a table's pages into equal parts. It returns none for relations without storage
// of their own, such as views and partitioned tables, and for users with column-level privileges only, who may not read
// ctid.
func (t *Table) pages(ctx context.Context, parts int) (bounds []string, err error) {
	if t.kind != "r" && t.kind != "m" {
		return nil, nil
	}
	rows, err := queryStrings(ctx, t.first, "select pg_relation_size($1::regclass) / current_setting('block_size')::int * has_table_privilege($1::regclass, 'select')::int", t.from)
	if err != nil {
		return nil, t.wrapError("the size of "+t.from, err)
	}
	pages, err := strconv.Atoi(rows[0][0])
	if err != nil {
		return nil, fmt.Errorf("%s: the size of %s: %w", t.address, t.from, err)
	}
	for i := 1; i < parts; i++ {
		if at := pages * i / parts; at > 0 && (len(bounds) == 0 || bounds[len(bounds)-1] != pageAt(at)) {
			bounds = append(bounds, pageAt(at))
		}
	}
	return bounds, nil
}

func pageAt(page int) string { return fmt.Sprintf("'(%d,0)'::tid", page) }

// quantiles returns values of the sort column that divide the rows into parts of about equal size.
func (t *Table) quantiles(ctx context.Context, parts int) (bounds []string, err error) {
	var shares []string
	for i := 1; i < parts; i++ {
		shares = append(shares, strconv.FormatFloat(float64(i)/float64(parts), 'f', -1, 64))
	}
	rows, err := queryStrings(ctx, t.first, fmt.Sprintf("select unnest(percentile_disc(array[%s]::float8[]) within group (order by %s))::text", strings.Join(shares, ","), t.order)+t.rows(""))
	if err != nil {
		return nil, t.wrapError("order", err)
	}
	for _, row := range rows { // in order
		if row[0] != "" {
			bounds = append(bounds, literal(row[0]))
		}
	}
	return slices.Compact(bounds), nil
}
