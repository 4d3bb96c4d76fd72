package delta

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/laketest"
	"parley/internal/param"
)

type memory = laketest.Directory

// commit returns the path of a commit.
func commit(version int64) string { return commitPath(version) }

const begin = `{"commitInfo":{"timestamp":1000}}
{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"format":{"provider":"parquet"},"schemaString":"{\"fields\":[{\"name\":\"a\",\"type\":\"long\"},{\"name\":\"d\",\"type\":\"date\"}]}","partitionColumns":["d"],"configuration":{}}}
`

// add is the line of a file with a value of the column d.
func add(path, day string) string {
	return fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{"d":%s}}}`+"\n", path, day)
}

func remove(path string) string { return fmt.Sprintf(`{"remove":{"path":%q}}`+"\n", path) }

// at is a line with the time of a commit.
func at(ms int) string { return fmt.Sprintf(`{"commitInfo":{"timestamp":%d}}`+"\n", ms) }

// tableOf is a table of three versions.
func tableOf() memory {
	return memory{
		commit(0): begin + add("a%20b", "null") + add("c", `"2024-01-31"`),
		commit(1): at(2000) + add("e", `""`) + remove("c"),
		commit(2): at(3000) + add("0", "null"),
	}
}

func read(m memory, want lake.VersionSelector) (paths string, t *lake.Table, err error) {
	t, err = Read(context.Background(), m, want)
	if err != nil {
		return "", nil, err
	}
	for _, p := range t.Parts {
		paths += p.Path + ";"
	}
	return paths, t, nil
}

func TestVersions(t *testing.T) {
	number := func(n int64) *int64 { return &n }
	for _, c := range []struct {
		want    lake.VersionSelector
		version int64
		paths   string
	}{
		{lake.VersionSelector{}, 2, "0;a b;e;"},
		{lake.VersionSelector{Version: number(0)}, 0, "a b;c;"},
		{lake.VersionSelector{Version: number(1)}, 1, "a b;e;"},
		{lake.VersionSelector{AsOf: number(1000)}, 0, "a b;c;"},
		{lake.VersionSelector{AsOf: number(2999)}, 1, "a b;e;"},
		{lake.VersionSelector{AsOf: number(9000)}, 2, "0;a b;e;"},
	} {
		paths, table, err := read(tableOf(), c.want)
		if err != nil || paths != c.paths || table.Version != c.version {
			t.Errorf("version %d: %s, %v", c.version, paths, err)
		}
	}
	_, table, err := read(tableOf(), lake.VersionSelector{Version: number(0)})
	if err != nil {
		t.Fatal(err)
	}
	want := []map[int]lake.Scalar{{1: {}}, {1: {There: true, Time: 1706659200e9}}}
	if diff := cmp.Diff(want, []map[int]lake.Scalar{table.Parts[0].Set, table.Parts[1].Set}); diff != "" {
		t.Error(diff)
	}
}

// TestFaults changes the log of a table.
func TestFaults(t *testing.T) {
	three := int64(3)
	for _, c := range []struct {
		path, text string // "" removes the file
		want       lake.VersionSelector
		fault      string
	}{
		{path: commit(1), fault: "t: the log of the Delta table lacks _delta_log/00000000000000000001.json, so version 2 cannot be read: copy the directory _delta_log again, or choose one of the versions 0"},
		{path: commit(0), fault: "t: the log of the Delta table lacks _delta_log/00000000000000000000.json, and there is no checkpoint: copy the whole directory _delta_log again"},
		{path: commit(2), text: at(3000) + `{"add":{"path":"x","parti`, fault: "_delta_log/00000000000000000002.json:2: is not a complete line of JSON, so the commit was only partly written or copied: copy it again, or choose an older version"},
		{path: commit(2), text: "\x00", fault: "_delta_log/00000000000000000002.json:1: is not a complete line"},
		{want: lake.VersionSelector{Version: &three}, fault: "t: the Delta table has no version 3: choose one of 0, 1, 2"},
		{path: commit(2), text: `{"protocol":{"minReaderVersion":4}}`, fault: "t: the Delta table requires reader protocol version 4"},
		{path: commit(2), text: `{"protocol":{"minReaderVersion":3,"readerFeatures":["deletionVectors","catalogManaged"]}}`, fault: "t: the Delta table uses catalogManaged, which Parley does not support"},
		{path: commit(2), text: `{"metaData":{"format":{"provider":"orc"},"schemaString":"{}"}}`, fault: "t: the Delta table stores its rows as orc"},
		{path: commit(2), text: add("x", `"soon"`), fault: `t: the log of the Delta table says that the file x has "soon" in the column "d", which is not a valid date`},
		{path: commit(2), text: `{"add":{"path":"x","partitionValues":{}}}`, fault: `t: the log of the Delta table lacks the partition value of the file x for the column "d"`},
		{path: commit(2), text: `{"add":{"path":"e","partitionValues":{"d":null},"deletionVector":{"storageType":"i","pathOrInlineDv":"x"}}}`, fault: "t: the table metadata lists the file e twice"},
	} {
		m := tableOf()
		if m[c.path] = c.text; c.text == "" {
			delete(m, c.path)
		}
		_, _, err := read(m, c.want)
		if err == nil || !strings.Contains(err.Error(), c.fault) || param.KindOf(err) == param.Unknown {
			t.Errorf("%s: %v", c.path, err)
		}
	}
}

// TestInlineVector reads a bitmap that pyroaring has written, behind the magic number of deletion
// vectors.
func TestInlineVector(t *testing.T) {
	v := &deletionVector{StorageType: "i", PathOrInline: "^Bg9^0rr910000000000iXQKl0rr91000f55c8Xg0@@D72lkbi5=-{L", Size: 44, Cardinality: 6}
	set, err := v.read(context.Background(), memory{})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []uint64{3, 4, 7, 11, 18, 29} {
		if !set.Contains(row) {
			t.Errorf("row %d is not deleted", row)
		}
	}
	v.Cardinality = 7
	if _, err := v.read(context.Background(), memory{}); param.KindOf(err) != param.Corrupt {
		t.Error(err)
	}
}

// TestVectorPath has the example of the protocol of Delta, with a folder before the UUID.
func TestVectorPath(t *testing.T) {
	for _, c := range []struct{ kind, path, want string }{
		{"u", "ab^-aqEH.-t@S}K{vb[*k^", " ab/deletion_vector_d2c639aa-8816-431a-aaf6-d3fe2512ff61.bin "},
		{"p", "file:/a%20table/x.bin", " file:/a table/x.bin "},
		{"u", "short", "has an invalid deletion vector name"},
		{"x", "short", `of the unknown storage type "x"`},
	} {
		v := &deletionVector{StorageType: c.kind, PathOrInline: c.path, Size: 40}
		if _, err := v.read(context.Background(), memory{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.path, err)
		}
	}
}

// TestUnpack85 has the example of the specification of Z85.
func TestUnpack85(t *testing.T) {
	if got := fmt.Sprintf("%x", decodeZ85("HelloWorld")); got != "864fd26fb559f75b" {
		t.Error(got)
	}
	for _, text := range []string{"Hell", "Hell~", "#####"} {
		if decodeZ85(text) != nil {
			t.Errorf("%s is taken", text)
		}
	}
}

// TestCheckpointNames puts the files of checkpoints together: those that are not whole do not
// count.
func TestCheckpointNames(t *testing.T) {
	const v = "_delta_log/0000000000000000000"
	m := memory{v + "1.checkpoint.parquet": "", v + "2.checkpoint.0000000001.0000000002.parquet": "", v + "2.checkpoint.0000000002.0000000002.parquet": "",
		v + "3.checkpoint.0000000002.0000000002.parquet": "", v + "4.checkpoint.3d0b8463-af68-4422-89b0-64c154ea8ebf.json": "", v + "4.crc": "", v + "5.json.tmp": "",
		v + "6.checkpoint.0000000001.0000000002.parquet": "", v + "1.00000000000000000002.compacted.json": ""}
	l, err := list(context.Background(), m)
	if err != nil {
		t.Fatal(err)
	}
	got := map[int64]int{}
	for version, all := range l.checkpoints {
		got[version] = len(all[0].files)
	}
	if diff := cmp.Diff(map[int64]int{1: 1, 2: 2, 4: 1}, got); diff != "" {
		t.Error(diff)
	}
	if _, err := list(context.Background(), memory{}); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a log without a commit: %v", err)
	}
}
