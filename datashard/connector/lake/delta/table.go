package delta

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// supportedFeatures are the Delta reader features that this package supports.
var supportedFeatures = []string{"columnMapping", "deletionVectors", "timestampNtz", "typeWidening", "typeWidening-preview", "v2Checkpoint", "vacuumProtocolCheck",
	// Tables with the variant type are accepted, but their variant columns cannot be read.
	"variantType", "variantType-preview", "variantShredding", "variantShredding-preview"}

// check rejects tables that this reader would misread.
func (p *protocol) check(folder string) error {
	if p.MinReaderVersion > 3 {
		return param.Errorf(param.Invalid, "%s: the Delta table requires reader protocol version %d, and Parley supports up to 3: export its rows as Parquet with the tool that writes the table", folder, p.MinReaderVersion)
	}
	unknown := slices.DeleteFunc(slices.Clone(p.ReaderFeatures), func(name string) bool { return slices.Contains(supportedFeatures, name) })
	if p.MinReaderVersion == 3 && len(unknown) > 0 {
		return param.Errorf(param.Invalid, "%s: the Delta table uses %s, which Parley does not support: drop the feature from the table, or export its rows as Parquet with the tool that writes the table", folder, strings.Join(unknown, ", "))
	}
	return nil
}

// schema is the type of the rows.
type schema struct {
	Fields []struct {
		Name     string          `json:"name"`
		Type     json.RawMessage `json:"type"`
		Metadata struct {
			ID       int    `json:"delta.columnMapping.id"`
			Physical string `json:"delta.columnMapping.physicalName"`
		} `json:"metadata"`
	} `json:"fields"`
}

var types = map[string]lake.Type{
	"boolean": lake.Bool, "byte": lake.Int, "short": lake.Int, "integer": lake.Int, "long": lake.Long, "float": lake.Float, "double": lake.Double,
	"string": lake.Text, "binary": lake.Bytes, "date": lake.Date, "timestamp": lake.Time, "timestamp_ntz": lake.LocalTime,
	"decimal": lake.Decimal(10, 0),
}

// table returns the columns and files of a state.
func (s *tableState) table(ctx context.Context, folder lake.Directory, version int64, records string) (*lake.Table, error) {
	if err := s.protocol.check(folder.Name()); err != nil {
		return nil, err
	}
	if p := s.metaData.Format.Provider; p != "" && p != "parquet" {
		return nil, param.Errorf(param.Invalid, "%s: the Delta table stores its rows as %s, and only Parquet is supported", folder.Name(), p)
	}
	var rows schema
	if err := json.Unmarshal([]byte(s.metaData.SchemaString), &rows); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: the log of the Delta table has a malformed schema: copy the directory %s again (%w)", folder.Name(), Log, err)
	}
	t := &lake.Table{Kind: "Delta", Version: version, Records: records}
	mode := s.metaData.Configuration["delta.columnMapping.mode"]
	partitions := map[string]int{} // the position of each partition column, by its name in the log
	for i, f := range rows.Fields {
		c := lake.Column{Name: f.Name, Type: lake.TypeOf(f.Type, types), Names: []string{f.Name}}
		if mode == "name" || mode == "id" {
			c.Names[0] = f.Metadata.Physical
		}
		if mode == "id" {
			c.ID = f.Metadata.ID
		}
		if slices.Contains(s.metaData.PartitionColumns, f.Name) {
			partitions[c.Names[0]] = i
		}
		t.Columns = append(t.Columns, c)
	}
	outermost := -1
	if names := s.metaData.PartitionColumns; len(names) > 0 {
		outermost = slices.IndexFunc(t.Columns, func(c lake.Column) bool { return c.Name == names[0] })
		t.PartitionedBy = names[0]
	}
	zoneless := map[string]bool{}
	for _, file := range s.files {
		p := lake.DataFile{Path: partition.Unescape(file.Path), Set: map[int]lake.Scalar{}}
		for name, i := range partitions {
			value, ok := file.PartitionValues[name]
			if !ok {
				return nil, param.Errorf(param.Corrupt, "%s: the log of the Delta table lacks the partition value of the file %s for the column %s: copy the directory %s again", folder.Name(), p.Path, table.Quote(t.Columns[i].Name), Log)
			}
			if p.Set[i] = (lake.Scalar{}); value == nil || *value == "" {
				continue
			}
			if p.Set[i], ok = t.Columns[i].Type.Cell(*value); !ok {
				return nil, param.Errorf(param.Corrupt, "%s: the log of the Delta table says that the file %s has %s in the column %s, which is not a valid %s", folder.Name(), p.Path, table.Quote(*value), table.Quote(t.Columns[i].Name), t.Columns[i].Type)
			}
			if t.Columns[i].Type == lake.Time && !hasZone(*value) {
				zoneless[t.Columns[i].Name] = true
			}
		}
		if outermost >= 0 {
			p.Partition = p.Set[outermost].Partition(t.Columns[outermost].Type)
		}
		if file.Stats != "" {
			p.Known = func() map[int]lake.ColumnStats { return file.columnStats(t.Columns) }
		}
		if v := file.DeletionVector; v != nil {
			p.Deletes = func(ctx context.Context) (d lake.Deletes, err error) {
				d.At, err = v.read(ctx, folder)
				return d, err
			}
		}
		t.Parts = append(t.Parts, p)
	}
	for _, name := range slices.Sorted(maps.Keys(zoneless)) {
		t.Warnings = append(t.Warnings, param.Warningf("partition_time_zone", "%s: the log of the Delta table stores the timestamps of the partition column %s without a time zone, so they are read as UTC: if the writer used another zone, they are off by its offset", folder.Name(), table.Quote(name)))
	}
	return t, t.Finish(folder.Name())
}

// hasZone reports whether a time ends in Z or an offset. Partition values without either are in the
// zone of the writer, which the log does not name.
func hasZone(time string) bool {
	return strings.ContainsAny(time[min(len(time), len("2006-01-02")):], "Z+-")
}
