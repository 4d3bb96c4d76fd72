package stream

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// testTable is a Delta table with the column id and the partition column day.
type testTable struct {
	*testDir
	version int
	files   []string
}

func newTestTable(t *testing.T) *testTable {
	d := &testTable{testDir: newTestDir(t)}
	d.create()
	return d
}

func schemaAction(moreFields string) string {
	schema := `{"fields":[{"name":"id","type":"string"},{"name":"day","type":"long"}` + moreFields + `]}`
	return fmt.Sprintf(`{"metaData":{"schemaString":%q,"partitionColumns":["day"]}}`, schema)
}

func (d *testTable) create() {
	d.version, d.files = -1, nil
	d.commit("CREATE TABLE", `{"protocol":{"minReaderVersion":1}}`, schemaAction(""))
}

func (d *testTable) commit(operation string, actions ...string) {
	d.version++
	info := fmt.Sprintf(`{"commitInfo":{"operation":%q,"txnId":%q,"timestamp":%d}}`, operation, rand.Text(), d.now.UnixMilli())
	d.append(d.commitName(d.version), strings.Join(append([]string{info}, actions...), "\n"))
}

func (d *testTable) commitName(version int) string {
	return fmt.Sprintf("_delta_log/%020d.json", version)
}

// add writes a data file and returns its action.
func (d *testTable) add(from, to int, dataChange bool) string {
	name := "day=7/" + rand.Text() + ".parquet"
	var text strings.Builder
	var ids table.Column
	for id := from; id < to; id++ {
		ids.Start = append(ids.Start, uint32(len(ids.Text)))
		ids.Text = strconv.AppendInt(ids.Text, int64(id), 10)
		ids.End = append(ids.End, uint32(len(ids.Text)))
	}
	w := must(columnar.NewParquetWriter(&text, columnar.Schema{Fields: []columnar.Field{{Name: "id"}}}))(d.t)
	d.check(w.Table(&table.Batch{Rows: to - from, Columns: []table.Column{ids}}))
	d.check(w.Close())
	d.append(name, text.String())
	d.files = append(d.files, name)
	return fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{"day":"7"},"size":1,"modificationTime":%d,"dataChange":%t,"stats":"{\"numRecords\":%d}"}}`, name, d.now.UnixMilli(), dataChange, to-from)
}

func (d *testTable) write(from, to int) {
	d.commit("STREAMING UPDATE", d.add(from, from+1, true), d.add(from+1, to, true))
}

// removeAll returns the actions that remove all files, and what deletes them.
func (d *testTable) removeAll(dataChange bool) (actions []string, vacuum func()) {
	files := d.files
	for _, name := range files {
		actions = append(actions, fmt.Sprintf(`{"remove":{"path":%q,"dataChange":%t}}`, name, dataChange))
	}
	d.files = nil
	return actions, func() {
		for _, name := range files {
			d.check(os.Remove(filepath.Join(d.path, name)))
		}
	}
}

func (d *testTable) compact(from, to int) (vacuum func()) {
	actions, vacuum := d.removeAll(false)
	d.commit("OPTIMIZE", append(actions, d.add(from, to, false))...)
	return vacuum
}

func TestDelta(t *testing.T) {
	conform(t, func(t *testing.T) fixture {
		d := newTestTable(t)
		return fixture{Config{Path: job.Location(d.path)}, d.write, func() { d.compact(0, 10)() }}
	})
}

func TestDeltaSnapshotThenAppends(t *testing.T) {
	d := newTestTable(t)
	d.write(100, 110)
	actions, vacuum := d.removeAll(true)
	d.commit("DELETE", actions...)
	vacuum()
	d.write(0, 5)
	d.write(5, 10)
	r := newReader(t, Config{Path: job.Location(d.path)})
	r.limit.Rows = 1
	d.compact(0, 10)
	d.commit("ADD COLUMNS", schemaAction(`,{"name":"more","type":"long"}`))
	d.write(10, 12)
	if got := strings.Join(cells(r.drain(nil)), " "); got != "0 1 2 3 4 5 6 7 8 9 10 11" {
		t.Errorf("got %s", got)
	}
	r.column = "day"
	if got := cells(r.read(open(t, r.config), r.segments[0])); len(got) != 1 || got[0] != "7" {
		t.Errorf("the partition column has %q", got)
	}

	r.column, r.limit = "id", Limit{}
	d.write(12, 14)
	actions, _ = d.removeAll(true)
	d.commit("UPDATE", append(actions, d.add(0, 14, true))...)
	s := must(r.source.Cut(t.Context(), r.at, nil, r.limit))(t)
	wantIDs(t, r.read(r.source, s), 12, 14)
	r.at = r.at.After(s)
	wantError(t, r.cutError(), param.Invalid, "version 9 (UPDATE) updates or deletes rows", "on_gap")
	d.write(14, 16)
	r.source = open(t, Config{Path: job.Location(d.path), SkipGone: true})
	wantIDs(t, r.drain(nil), 14, 16)
	if last := r.segments[len(r.segments)-1]; len(last.Skipped) != 1 {
		t.Errorf("the skipped commit is not reported: %+v", last)
	}
}

func TestDeltaCleanedUpAndRecreated(t *testing.T) {
	d := newTestTable(t)
	r := newReader(t, Config{Path: job.Location(d.path)})
	d.write(0, 2)
	wantIDs(t, r.drain(nil), 0, 2)
	d.write(2, 4)
	d.compact(0, 4)()
	d.write(4, 6)
	_, err := r.source.Read(t.Context(), must(r.source.Cut(t.Context(), r.at, nil, r.limit))(t))
	wantError(t, err, param.Invalid, "of version 2 is missing, so VACUUM")
	strict := r.source
	r.source = open(t, Config{Path: job.Location(d.path), SkipGone: true})
	if wantIDs(t, r.drain(nil), 4, 6); len(r.segments[1].Skipped) != 2 {
		t.Errorf("%+v", r.segments)
	}

	d.write(6, 8)
	d.write(8, 10)
	d.append("_delta_log/00000000000000000006.checkpoint.00000000-0000-0000-0000-000000000000.json", `{"protocol":{"minReaderVersion":1}}`+"\n"+schemaAction(""))
	for version := range 6 {
		d.check(os.Remove(filepath.Join(d.path, d.commitName(version))))
	}
	_, err = strict.Cut(t.Context(), r.at, nil, r.limit)
	wantError(t, err, param.Invalid, "version 5 can no longer be read, and the oldest commit in the log is 6")
	wantIDs(t, r.drain(nil), 8, 10)

	d.check(os.RemoveAll(d.path))
	d.create()
	wantError(t, r.cutError(), param.Invalid, "deleted and recreated")
	for range 8 {
		d.commit("WRITE")
	}
	wantError(t, r.cutError(), param.Invalid, "deleted and recreated")
}
