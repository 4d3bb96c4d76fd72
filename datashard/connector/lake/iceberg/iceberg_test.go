package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/laketest"
	"parley/datashard/format/avro"
	"parley/internal/param"
)

type memory = laketest.Directory

// metadataAt returns a metadata file without snapshots, whose only column is called by its time.
func metadataAt(updated int) string {
	return fmt.Sprintf(`{"format-version":2,"last-updated-ms":%d,"schemas":[{"schema-id":0,"fields":[{"id":1,"name":"c%d","type":"int"}]}]}`, updated, updated)
}

// TestFind chooses the metadata file that counts.
func TestFind(t *testing.T) {
	for _, c := range []struct {
		files memory
		path  string
		want  string // the column, or the error
	}{
		{files: memory{"metadata/v1.metadata.json": metadataAt(1), "metadata/v10.metadata.json": metadataAt(10), "metadata/v9.metadata.json": metadataAt(9)}, want: "c10"},
		{files: memory{"metadata/v1.metadata.json": metadataAt(1), "metadata/v2.metadata.json": metadataAt(2), "metadata/version-hint.text": "1\n"}, want: "c2"},
		{files: memory{"metadata/v1.metadata.json": metadataAt(1), "metadata/version-hint.text": "3"}, want: `t: metadata/version-hint.text names version "3" of the Iceberg table, whose metadata file is missing`},
		{files: memory{"metadata/00002-a.metadata.json": metadataAt(7), "metadata/00002-b.metadata.json": metadataAt(8), "metadata/00001-c.metadata.json": metadataAt(9)}, want: "c8"},
		{files: memory{"metadata/00002-a.metadata.json": metadataAt(7), "metadata/00001-c.metadata.json": metadataAt(9)}, path: "metadata/00001-c.metadata.json", want: "c9"},
		{files: memory{"metadata/v1.metadata.json": metadataAt(1)}, path: "metadata/v2.metadata.json", want: "t: the Iceberg table has no metadata file metadata/v2.metadata.json"},
		{files: memory{"metadata/v1.metadata.json": metadataAt(1)[:50]}, want: "metadata/v1.metadata.json: is not a complete Iceberg metadata file"},
		{files: memory{"metadata/v1.metadata.json": `{"format-version":4}`}, want: "t: the Iceberg table has format version 4, and Parley supports 1 to 3"},
		{files: memory{"metadata/v1.metadata.json": `{"format-version":2,"current-schema-id":3}`}, want: "t: metadata/v1.metadata.json has no schema 3"},
		{files: memory{"metadata/x": ""}, want: "t: the Iceberg table has no metadata file"},
	} {
		table, err := Read(t.Context(), c.files, lake.VersionSelector{Records: c.path})
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			got = table.Columns[0].Name
		}
		if !strings.HasPrefix(got, c.want) || err != nil && param.KindOf(err) == param.Unknown {
			t.Errorf("%s; want %s", got, c.want)
		}
	}
}

// TestRelative finds the files of tables that were moved, and leaves others where they are.
func TestRelative(t *testing.T) {
	for _, c := range []struct{ location, path, want string }{
		{"/warehouse/t", "/warehouse/t/data/a.parquet", "data/a.parquet"},
		{"file:///warehouse/t/", "/warehouse/t/data/a.parquet", "data/a.parquet"},
		{"/warehouse/t", "file:/warehouse/t//data/a.parquet", "data/a.parquet"},
		{"s3a://bucket/t", "s3://bucket/t/data/x=1:2/a b%20.parquet", "data/x=1:2/a b%20.parquet"},
		{"hdfs://node:8020/t", "hdfs://node:8020/t/metadata/x.avro", "metadata/x.avro"},
		{"/warehouse/t", "/warehouse/t2/data/a.parquet", "/warehouse/t2/data/a.parquet"},
		{"s3://bucket/t", "/t/data/a.parquet", "/t/data/a.parquet"},
	} {
		if got := (&metadata{path: "metadata/v1.metadata.json", Location: c.location}).relative(c.path); got != c.want {
			t.Errorf("%s in %s: %s, not %s", c.path, c.location, got, c.want)
		}
	}
}

// TestScopeOfDeletes has files of data and of deletes that came into a table one after the other.
func TestScopeOfDeletes(t *testing.T) {
	data := func(path string, sequence int64, partition string) manifestEntry {
		return manifestEntry{Record: avro.Record{}, path: path, sequence: sequence, partition: partition}
	}
	deleted := func(content, sequence int64, partition string, more avro.Record) manifestEntry {
		r := avro.Record{fileContent: content, fileFormat: "PARQUET"}
		for id, value := range more {
			r[id] = value
		}
		return manifestEntry{Record: r, path: "d", sequence: sequence, partition: partition}
	}
	for _, c := range []struct {
		name string
		file manifestEntry
		want string // the files of data that have deleted rows
	}{
		{"by position, in the same commit too", deleted(positionalFile, 2, "a", nil), "old same "},
		{"by value, in earlier commits alone", deleted(equalityFile, 2, "a", nil), "old "},
		{"by value, in all partitions", deleted(equalityFile, 3, "", nil), "old same other "},
		{"by position in one file", deleted(positionalFile, 4, "a", avro.Record{fileReferenced: "same"}), "same "},
		{"by a vector", deleted(positionalFile, 4, "b", avro.Record{fileReferenced: "other", fileFormat: "PUFFIN"}), "other "},
	} {
		r := &snapshotReader{metadata: new(metadata), data: []manifestEntry{data("old", 1, "a"), data("same", 2, "a"), data("other", 1, "b"), data("new", 9, "a")}, deletes: []manifestEntry{c.file}}
		d, err := r.deletesOf(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for i := range r.data {
			if d.of(&r.data[i]) != nil {
				got += r.data[i].path + " "
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
	orc := deleted(equalityFile, 1, "", avro.Record{fileFormat: "ORC"})
	if _, err := (&snapshotReader{metadata: new(metadata), deletes: []manifestEntry{orc}}).deletesOf(t.Context()); err == nil || !strings.Contains(err.Error(), "in the format ORC, and only Parquet is supported") {
		t.Error(err)
	}
}

// TestNames reads a branch, which has the columns of now, and a tag, which has those of its
// snapshot.
func TestNames(t *testing.T) {
	folder := memory{"metadata/v1.metadata.json": `{"format-version":2,"current-snapshot-id":3,"current-schema-id":1,
		"schemas":[{"schema-id":0,"fields":[{"id":1,"name":"old","type":"int"}]},{"schema-id":1,"fields":[{"id":1,"name":"new","type":"int"}]}],
		"snapshots":[{"snapshot-id":2,"schema-id":0},{"snapshot-id":3,"schema-id":1}],
		"refs":{"main":{"snapshot-id":3,"type":"branch"},"audit":{"snapshot-id":2,"type":"branch"},"2024":{"snapshot-id":3,"type":"tag"},"first":{"snapshot-id":2,"type":"tag"}}}`}
	for name, want := range map[string]string{"": "3 new", "main": "3 new", "audit": "2 new", "first": "2 old", "last": "t: the Iceberg table has no branch or tag last: it has 2024, audit, first, main"} {
		table, err := Read(t.Context(), folder, lake.VersionSelector{Name: name})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(table.Version, " ", table.Columns[0].Name)
		}
		if got != want {
			t.Errorf("%q: %s; want %s", name, got, want)
		}
	}
}
