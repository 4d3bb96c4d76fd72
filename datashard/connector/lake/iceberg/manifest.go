package iceberg

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/lake"
	"parley/datashard/format/avro"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// The fields of lists of manifests and of manifests, by the numbers that the format gives them.
const (
	manifestPath     = 500
	manifestSpec     = 502
	manifestSequence = 515
	manifestContent  = 517

	entryStatus   = 0
	entryFile     = 2
	entrySequence = 3

	fileContent    = 134
	filePath       = 100
	fileFormat     = 101
	filePartition  = 102
	fileRows       = 103
	fileNulls      = 110
	fileLeast      = 125
	fileMost       = 128
	fileKey        = 131
	fileEquality   = 135
	fileReferenced = 143
	fileOffset     = 144
	fileSize       = 145

	firstPartition = 1000 // from here on are the fields of partitions
)

var wantedFields = []int{manifestPath, manifestSpec, manifestSequence, manifestContent, entryStatus, entryFile, entrySequence,
	fileContent, filePath, fileFormat, filePartition, fileKey, fileEquality, fileReferenced, fileOffset, fileSize}

// boundFields are the ids of the manifest fields with column statistics. The literal ids are the keys and values of the
// three maps among them.
var boundFields = []int{fileRows, fileNulls, fileLeast, fileMost, 121, 122, 126, 127, 129, 130}

// isWanted says which fields of records are read.
func (r *snapshotReader) isWanted(id int) bool {
	return id >= firstPartition || slices.Contains(wantedFields, id) || r.bounds && slices.Contains(boundFields, id)
}

// The values of the field content, which says what a manifest or a file holds.
const (
	dataFile       = 0
	positionalFile = 1 // deletes by position, or deletion vectors
	equalityFile   = 2 // deletes by value
)

// statusDeleted is that of an entry whose file is not in the table any more.
const statusDeleted = 2

// manifestEntry is a data file or delete file of a snapshot.
type manifestEntry struct {
	avro.Record
	path      string // as lake.Directory.Open takes it
	sequence  int64  // the sequence number of the commit that added it
	spec      int
	partition string // its partition values, encoded for comparison within a spec
}

// snapshotReader reads the manifests of a snapshot, and builds the table's list of data files.
type snapshotReader struct {
	*metadata
	folder  lake.Directory
	table   *lake.Table
	data    []manifestEntry
	deletes []manifestEntry
	bounds  bool // whether column statistics are read too
}

func (r *snapshotReader) read(ctx context.Context, s *snapshot) error {
	manifests := buffer.Map(s.Own, func(path string) avro.Record { return avro.Record{manifestPath: path} })
	if s.Manifests != "" {
		if err := r.each(ctx, []string{s.Manifests}, func(_ int, m avro.Record) error {
			manifests = append(manifests, m)
			return nil
		}); err != nil {
			return err
		}
	}
	paths := buffer.Map(manifests, func(m avro.Record) string { return m.Text(manifestPath) })
	if err := r.each(ctx, paths, func(i int, entry avro.Record) error { return r.addEntry(manifests[i], entry) }); err != nil {
		return err
	}
	d, err := r.deletesOf(ctx)
	if err != nil {
		return err
	}
	for i := range r.data {
		p, err := r.part(&r.data[i])
		if err != nil {
			return err
		}
		p.Deletes = d.of(&r.data[i])
		r.table.Parts = append(r.table.Parts, p)
	}
	return nil
}

// each calls do with the records of some Avro files in order; i is the position of the file.
func (r *snapshotReader) each(ctx context.Context, paths []string, do func(i int, record avro.Record) error) error {
	return lake.ReadAll(ctx, r.folder, buffer.Map(paths, r.relative), func(i int, data []byte, name string) error {
		if err := avro.Each(data, r.isWanted, func(record avro.Record) error { return do(i, record) }); err != nil {
			return param.Errorf(param.KindOf(err), "%s: %w", name, err)
		}
		return nil
	})
}

// addEntry notes a file that an entry of a manifest names.
func (r *snapshotReader) addEntry(manifest, entry avro.Record) error {
	record, ok := entry[entryFile].(avro.Record)
	if entry.Int(entryStatus) == statusDeleted || !ok {
		return nil
	}
	f := manifestEntry{Record: record, path: r.relative(record.Text(filePath)), spec: int(manifest.Int(manifestSpec))}
	if f.sequence, ok = entry[entrySequence].(int64); !ok { // it is inherited from the manifest
		f.sequence = manifest.Int(manifestSequence)
	}
	if record.Text(fileKey) != "" {
		return param.Errorf(param.Invalid, "the file %s is encrypted: write the rows of the table without encryption", f.path)
	}
	values, _ := record[filePartition].(avro.Record)
	for _, by := range r.partitionsOf(f.spec) {
		value := values[by.ID]
		// A decimal is compared by value, since it takes more bytes after its column is widened.
		if bytes, ok := value.(string); ok && by.decimal {
			value = decimal.Unscaled([]byte(bytes)).String()
		}
		f.partition += fmt.Sprintf("%d=%#v;", by.ID, value)
	}
	if f.Int(fileContent) == dataFile {
		r.data = append(r.data, f)
	} else {
		r.deletes = append(r.deletes, f)
	}
	return nil
}

// check rejects a file that is not in the Parquet format.
func (f *manifestEntry) check(folder string) error {
	if format := f.Text(fileFormat); !strings.EqualFold(format, "parquet") {
		return param.Errorf(param.Invalid, "%s: the Iceberg table has the file %s in the format %s, and only Parquet is supported: rewrite the table with write.format.default=parquet", folder, f.path, strings.ToUpper(format))
	}
	return nil
}

// part returns the lake.DataFile of a manifest entry. Its identity partition values fill in for columns that the file
// lacks, as files imported from Hive do.
func (r *snapshotReader) part(f *manifestEntry) (lake.DataFile, error) {
	p := lake.DataFile{Path: f.path, Fallback: map[int]lake.Scalar{}}
	if err := f.check(r.metadata.folder); err != nil {
		return p, err
	}
	if r.bounds {
		p.Known = func() map[int]lake.ColumnStats { return f.columnStats(r.table.Columns) }
	}
	values, _ := f.Record[filePartition].(avro.Record)
	for _, by := range r.partitionsOf(f.spec) {
		column := slices.IndexFunc(r.table.Columns, func(c lake.Column) bool { return c.ID == by.Source })
		if value, ok := values[by.ID]; ok && column >= 0 && by.Transform == "identity" {
			p.Fallback[column] = cellOf(r.table.Columns[column].Type, value)
		}
		if column >= 0 && r.isOutermost(by) {
			p.Partition = partitionValue(by.Transform, r.table.Columns[column].Type, values[by.ID])
		}
	}
	return p, nil
}

// partitionsOf returns the fields of a partition spec, without dropped ones, which have the transform void.
func (m *metadata) partitionsOf(spec int) (all []partitionField) {
	for _, s := range m.Specs {
		for _, by := range s.Fields {
			if s.ID == spec && by.Transform != "void" {
				all = append(all, by)
			}
		}
	}
	return all
}

// cellOf returns a value of a partition.
func cellOf(t lake.Type, value any) lake.Scalar {
	var text string
	switch v := value.(type) {
	case nil:
		return lake.Scalar{}
	case int64:
		switch t {
		case lake.Date:
			return lake.At(time.Unix(v*86_400, 0))
		case lake.Time, lake.LocalTime:
			return lake.At(time.UnixMicro(v))
		case lake.FineTime, lake.FineLocalTime:
			return lake.At(time.Unix(0, v))
		}
		text = fmt.Sprint(v)
	case string:
		if text = v; t.IsDecimal() {
			text = t.Scaled(decimal.Unscaled([]byte(v)))
		}
	case float64:
		text = string(table.AppendNumber(nil, v))
	default:
		text = fmt.Sprint(v)
	}
	c, _ := t.Cell(text)
	return c
}
