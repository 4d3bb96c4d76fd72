package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"parley/datashard/connector/lake"
	"parley/datashard/format/avro"
)

// history adds metadata files of a table with the numbers from first to last. They were written
// at the times at+number.
func history(to memory, name, uuid string, first, last, at int) memory {
	for n := first; n <= last; n++ {
		to[fmt.Sprintf("metadata/"+name+".metadata.json", n)] = strings.Replace(metadataAt(at+n), "{", `{"table-uuid":"`+uuid+`",`, 1)
	}
	return to
}

func TestStaleHintsAndOtherTables(t *testing.T) {
	hinted := func(word string) memory { return memory{"metadata/version-hint.text": word} }
	dropped := func(first, last int) memory { return history(memory{}, "%05d-old", "A", first, last, 0) }
	const two = "t: has two Iceberg tables, as when one was dropped and created again: "
	for name, c := range map[string]struct {
		files         memory
		want, warning string // the file or the error, and what the warning has
	}{
		"stale hint":       {history(hinted("1"), "v%d", "A", 1, 11, 0), "metadata/v11.", ""},
		"compressed":       {history(history(hinted("1"), "v%d", "A", 1, 1, 0), "v%d.gz", "A", 2, 3, 0), "metadata/v3.gz.", ""},
		"empty hint":       {history(hinted(""), "v%d", "A", 1, 3, 0), "metadata/v3.", ""},
		"hint and catalog": {history(history(hinted("2"), "v%d", "A", 1, 2, 0), "%05d-x", "A", 3, 4, 0), "metadata/v2.", "00004-x.metadata.json was written later"},
		"one table":        {dropped(0, 9), "metadata/00009-old.", ""},
		"half a file":      {history(memory{"metadata/00001-lost.metadata.json": "{"}, "%05d-x", "A", 0, 3, 0), "metadata/00003-x.", ""},
		"created again":    {history(dropped(0, 3), "%05d-new", "B", 0, 1, 100), two + "metadata/00003-old.metadata.json belongs to one, and the later metadata/00000-new.", ""},
		"old ones deleted": {history(dropped(5, 9), "%05d-new", "B", 0, 4, 100), two, ""},
		"both cleaned up":  {history(dropped(2, 9), "%05d-new", "B", 4, 6, 100), two, ""},
		"overtaken":        {history(dropped(0, 3), "%05d-new", "B", 0, 5, 100), "metadata/00005-new.", "belongs to another, earlier table"},
	} {
		table, err := Read(t.Context(), c.files, lake.VersionSelector{})
		got, warning := fmt.Sprint(err), ""
		if err == nil {
			got = table.Records
			for _, w := range table.Warnings {
				warning += w.Message
			}
		}
		if !strings.HasPrefix(got, c.want) || !strings.Contains(warning, c.warning) || c.warning == "" && warning != "" {
			t.Errorf("%s: %s, warning %q; want %s, %q", name, got, warning, c.want, c.warning)
		}
	}
}

// TestWidenedPartition: a decimal has more bytes in manifests that were written after its column was widened.
func TestWidenedPartition(t *testing.T) {
	m, err := load(t.Context(), memory{"m": `{"format-version":2,"schemas":[{"fields":[{"id":1,"type":"decimal(18, 0)"},{"id":2,"type":"binary"},
		{"id":3,"type":{"type":"struct","fields":[{"id":4,"type":"decimal(9,2)"}]}}]}],"partition-specs":[
		{"spec-id":1,"fields":[{"source-id":1,"field-id":1000,"transform":"identity"}]},
		{"spec-id":2,"fields":[{"source-id":2,"field-id":1000,"transform":"identity"}]},
		{"spec-id":4,"fields":[{"source-id":4,"field-id":1000,"transform":"truncate[10]"}]}]}`}, "m")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		spec int64
		a, b string
		same bool
	}{
		{1, "\x01\x02", "\x00\x00\x01\x02", true}, {1, "\xfe", "\xff\xff\xfe", true}, {1, "\xfe", "\x00\xfe", false},
		{2, "\x01", "\x00\x01", false}, {4, "\x0a", "\x00\x0a", true},
	} {
		r := snapshotReader{metadata: m}
		for _, value := range []string{c.a, c.b} {
			if err := r.addEntry(avro.Record{manifestSpec: c.spec}, avro.Record{entryFile: avro.Record{filePartition: avro.Record{1000: value}}}); err != nil {
				t.Fatal(err)
			}
		}
		if same := r.data[0].partition == r.data[1].partition; same != c.same {
			t.Errorf("spec %d: %x and %x are one partition: %v", c.spec, c.a, c.b, same)
		}
	}
}

// TestMetadataElsewhere: with write.metadata.path the folder of the metadata is not the table's.
func TestMetadataElsewhere(t *testing.T) {
	for _, c := range []struct{ elsewhere, file, path, want string }{
		{"/records/a", "v1.metadata.json", "/records/a/list.avro", "list.avro"},
		{"/records/a", "v1.metadata.json", "/t/data/a.parquet", "/t/data/a.parquet"},
		{"file:///b/metadata/", "metadata/v1.metadata.json", "/b/metadata/list.avro", "metadata/list.avro"},
		{"/b/metadata", "metadata/v1.metadata.json", "/t/data/a.parquet", "/t/data/a.parquet"},
		{"/t/metadata", "metadata/v1.metadata.json", "/t/data/a.parquet", "data/a.parquet"},
		{"", "v1.metadata.json", "/t/metadata/list.avro", "/t/metadata/list.avro"},
	} {
		m := &metadata{path: c.file, Location: "/t", Options: map[string]string{"write.metadata.path": c.elsewhere}}
		if got := m.relative(c.path); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
