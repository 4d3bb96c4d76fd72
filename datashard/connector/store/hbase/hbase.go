// Package hbase reads Apache HBase tables through the REST gateway. A part is a range of row keys,
// aligned with the table's regions. If the table keeps deleted cells, and has no cells with future
// timestamps, all parts are read as of one point in time. Concurrent writes are then invisible,
// provided that the clocks of the servers and of this machine agree to within a second.
//
// An HBase table has no schema, so Open infers the columns from the first rows. A column that
// appears later is an error, so that no cell is silently dropped.
package hbase

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/rest"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/rows/table"
)

const (
	// gatewayPort is where REST gateways listen unless they are set otherwise.
	gatewayPort = "8080"
	// keyColumn is the name of the column that has the row keys. Other columns have a colon.
	keyColumn = "key"
	// inferenceRows is how many rows are looked at for columns.
	inferenceRows = 1000
)

// Table is a table of HBase.
type Table struct {
	server  *rest.Server
	name    string
	where   string
	columns []string
	place   map[string]int // the position of each column, by name
	all     bool           // no columns were selected, so an unknown one is an error
	end     int64          // in milliseconds since 1970: cells from then on are not read; 0 without a snapshot
	parts   []keyRange
}

// keyRange is a range of row keys. An empty key is unbounded.
type keyRange struct{ start, end []byte }

// Open asks the gateway for the table. Errors are Invalid if the address, the login or the request
// is wrong.
func Open(ctx context.Context, r store.Request) (_ store.Table, err error) {
	server, err := rest.New(r.URL.Full(), gatewayPort)
	if err != nil {
		return nil, err
	}
	t := &Table{server: server, name: r.Table, where: r.Where, all: r.Select == nil}
	defer func() {
		if err != nil {
			t.Close()
		}
	}()
	switch {
	case r.Query != "":
		return nil, server.Invalid("query: HBase has no query language: set table, and a filter in where")
	case r.Order != "" && r.Order != keyColumn:
		return nil, server.Invalid("order: HBase returns rows only in row key order: write %s, or remove order", keyColumn)
	case r.Where != "" && !json.Valid([]byte(r.Where)):
		return nil, server.Invalid(`where: must be an HBase filter in JSON, such as {"type": "PrefixFilter", "value": "BASE64"}`)
	case r.Table == "":
		return nil, server.Invalid("no table given: set table; the tables are %s", t.tables(ctx))
	}
	families, err := t.families(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.findColumns(ctx, r.Select, families); err != nil {
		return nil, err
	}
	if t.keepAll(families) {
		if err := t.chooseSnapshotTime(ctx); err != nil {
			return nil, err
		}
	}
	return t, t.splitParts(ctx, max(1, r.Parts))
}

// path returns a path of the gateway below the table.
func (t *Table) path(rest string) string { return "/" + url.PathEscape(t.name) + rest }

// getJSON reads a small response in JSON. found is false if there is no such thing.
func (t *Table) getJSON(ctx context.Context, path string, into any) (found bool, err error) {
	answer, err := t.server.Do(ctx, http.MethodGet, path, nil, "Accept", "application/json")
	if err != nil {
		return false, err
	}
	if answer.StatusCode == http.StatusNotFound {
		answer.Body.Close()
		return false, nil
	}
	if answer.StatusCode != http.StatusOK {
		return false, t.refused(answer)
	}
	defer answer.Body.Close()
	if err := json.NewDecoder(answer.Body).Decode(into); err != nil {
		return false, t.server.Invalid("is not an HBase REST gateway, whose default port is %s (%w)", gatewayPort, err)
	}
	return true, nil
}

// refused converts an error response of the gateway to an error. A 5xx status gets no kind, since the gateway also
// returns it for invalid requests.
func (t *Table) refused(answer *http.Response) error {
	kind := param.Unknown
	if answer.StatusCode < http.StatusInternalServerError {
		kind = param.Invalid
	}
	return param.Errorf(kind, "%s: the gateway refuses to read the table %s: %s", t.server.Address, table.Quote(t.name), rest.TextOf(answer))
}

// tables lists the tables for a message.
func (t *Table) tables(ctx context.Context) string {
	var list struct{ Table []struct{ Name string } }
	if _, err := t.getJSON(ctx, "/", &list); err != nil {
		return "not available"
	}
	names := buffer.Map(list.Table, func(x struct{ Name string }) string { return x.Name })
	slices.Sort(names)
	return store.List(names)
}

// columnFamily is a column family with its settings.
type columnFamily struct {
	Name     string
	Versions string `json:"VERSIONS"`
	Keep     string `json:"KEEP_DELETED_CELLS"`
}

func (t *Table) families(ctx context.Context) ([]columnFamily, error) {
	var schema struct{ ColumnSchema []columnFamily }
	found, err := t.getJSON(ctx, t.path("/schema"), &schema)
	if err == nil && !found {
		err = t.server.Invalid("there is no table %s; the tables are %s", table.Quote(t.name), t.tables(ctx))
	}
	return schema.ColumnSchema, err
}

// keepAll reports whether all column families that are read keep deleted and overwritten cells, which reading as of a
// snapshot time requires.
func (t *Table) keepAll(families []columnFamily) bool {
	for _, f := range families {
		read := slices.ContainsFunc(t.columns, func(c string) bool { return strings.HasPrefix(c, f.Name+":") })
		if versions, _ := strconv.Atoi(f.Versions); read && (f.Keep != "TRUE" || versions < 2) {
			return false
		}
	}
	return true
}

// skew is how far the clocks on this machine and of the servers may differ. HBase has no call that
// tells its time.
var skew = time.Second

// chooseSnapshotTime picks a time that is later than the timestamps of all existing cells, and waits until every
// server's clock has passed it, so that later writes are not read. It picks none if some timestamps lie in the future:
// clients may give any timestamp, such as one in microseconds.
func (t *Table) chooseSnapshotTime(ctx context.Context) error {
	future := false
	if err := t.scan(ctx, scannerSpec{StartTime: time.Now().Add(skew).UnixMilli()}, func(p rowFragment) error {
		limit := uint64(time.Now().Add(skew).UnixMilli()) // the scan also finds what is written meanwhile
		if future = slices.ContainsFunc(p.cells, func(c cell) bool { return c.time >= limit }); future {
			return errEnough
		}
		return nil
	}); err != nil || future {
		return err
	}
	t.end = time.Now().Add(skew).UnixMilli()
	if !clock.Sleep(ctx, 2*skew) {
		return context.Cause(ctx)
	}
	return nil
}

// findColumns notes the wanted columns, or those of the first rows.
func (t *Table) findColumns(ctx context.Context, wanted []string, families []columnFamily) error {
	t.columns = wanted
	if t.all {
		var err error
		if t.columns, err = t.inferColumns(ctx); err != nil {
			return err
		}
	}
	t.place = map[string]int{}
	for i, name := range t.columns {
		group, _, ok := strings.Cut(name, ":")
		if name != keyColumn && (!ok || !slices.ContainsFunc(families, func(f columnFamily) bool { return f.Name == group })) {
			names := buffer.Map(families, func(f columnFamily) string { return f.Name + ":…" })
			return t.server.Invalid("select: there is no column %s; the columns are %s, %s", table.Quote(name), keyColumn, strings.Join(names, ", "))
		}
		if !t.all && name != keyColumn {
			if err := t.check(ctx, name); err != nil {
				return err
			}
		}
		t.place[name] = i
	}
	return nil
}

// check rejects a column of which no row has a cell.
func (t *Table) check(ctx context.Context, column string) error {
	found := false
	if err := t.scan(ctx, scannerSpec{Column: [][]byte{[]byte(column)}, Filter: t.where}, func(rowFragment) error { found = true; return errEnough }); err != nil {
		return err
	}
	if !found {
		return t.server.Invalid("select: no row has a column %s; read the table without select to see the columns", table.Quote(column))
	}
	return nil
}

// inferColumns returns the columns of the first rows, in order, after that of the keys.
func (t *Table) inferColumns(ctx context.Context) ([]string, error) {
	seen, rows := map[string]bool{}, 0
	err := t.scan(ctx, scannerSpec{Filter: t.where}, func(p rowFragment) error {
		if p.first {
			rows++
		}
		if rows > inferenceRows {
			return errEnough
		}
		for _, c := range p.cells {
			seen[string(c.column)] = true
		}
		return nil
	})
	return append([]string{keyColumn}, slices.Sorted(maps.Keys(seen))...), err
}

// splitParts makes parts of the regions, which are in the order of their keys.
func (t *Table) splitParts(ctx context.Context, most int) error {
	var list struct {
		Region []struct{ StartKey, EndKey []byte }
	}
	if _, err := t.getJSON(ctx, t.path("/regions"), &list); err != nil {
		return err
	}
	var starts []string
	for _, r := range list.Region {
		starts = append(starts, string(r.StartKey))
	}
	slices.Sort(starts)
	starts = slices.DeleteFunc(slices.Compact(starts), func(s string) bool { return s == "" })
	most = min(most, len(starts)+1)
	t.parts = make([]keyRange, most)
	for i := 1; i < most; i++ {
		bound := []byte(starts[(len(starts)+1)*i/most-1])
		t.parts[i-1].end, t.parts[i].start = bound, bound
	}
	return nil
}

// Schema implements [store.Table].
func (t *Table) Schema() columnar.Schema { return store.Cells(t.columns) }

// Snapshot implements [store.Table].
func (t *Table) Snapshot() string {
	if t.end == 0 {
		return ""
	}
	return "before " + time.UnixMilli(t.end).UTC().Format(time.RFC3339)
}

// Parts implements [store.Table].
func (t *Table) Parts() int { return len(t.parts) }

// Close implements [store.Table].
func (t *Table) Close() error {
	t.server.Close()
	return nil
}
