package iceberg

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// metadata is a metadata file.
type metadata struct {
	folder, path string

	Format    int               `json:"format-version"`
	UUID      string            `json:"table-uuid"`
	Location  string            `json:"location"`
	Updated   int64             `json:"last-updated-ms"`
	Current   int64             `json:"current-snapshot-id"`
	Snapshots []snapshot        `json:"snapshots"`
	Schemas   []schema          `json:"schemas"`
	Schema    *schema           `json:"schema"` // of old writers of version 1, instead of Schemas
	SchemaID  int               `json:"current-schema-id"`
	Specs     []partitionSpec   `json:"partition-specs"`
	SpecID    int               `json:"default-spec-id"`
	Spec      []partitionField  `json:"partition-spec"` // of the same writers, instead of Specs
	Options   map[string]string `json:"properties"`
	Refs      map[string]struct {
		ID   int64  `json:"snapshot-id"`
		Type string `json:"type"` // branch or tag
	} `json:"refs"`
	Log []struct {
		Time int64 `json:"timestamp-ms"`
		ID   int64 `json:"snapshot-id"`
	} `json:"snapshot-log"`
	Earlier []struct {
		File string `json:"metadata-file"`
	} `json:"metadata-log"`
}

// snapshot is one version of the table.
type snapshot struct {
	ID        int64    `json:"snapshot-id"`
	Time      int64    `json:"timestamp-ms"`
	Manifests string   `json:"manifest-list"`
	Own       []string `json:"manifests"` // of old writers of version 1, instead of Manifests
	SchemaID  *int     `json:"schema-id"`
}

// schema is one version of the table's columns.
type schema struct {
	ID     int     `json:"schema-id"`
	Fields []field `json:"fields"`
}

// field is a column of a schema.
type field struct {
	ID      int             `json:"id"`
	Name    string          `json:"name"`
	Type    json.RawMessage `json:"type"`
	Default json.RawMessage `json:"initial-default"`
}

// partitionSpec says how the files of a table are partitioned.
type partitionSpec struct {
	ID     int              `json:"spec-id"`
	Fields []partitionField `json:"fields"`
}

// partitionField derives a partition value from a source column.
type partitionField struct {
	ID        int    `json:"field-id"`
	Name      string `json:"name"`
	Source    int    `json:"source-id"`
	Transform string `json:"transform"`
	decimal   bool   // the source is one
}

// newestFormat is the newest version of the format that is known.
const newestFormat = 3

// mostMetadata bounds what a compressed metadata file may become.
const mostMetadata = 1 << 30

func load(ctx context.Context, folder lake.Directory, path string) (*metadata, error) {
	text, name, err := lake.Read(ctx, folder, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, param.Errorf(param.Invalid, "%s: the Iceberg table has no metadata file %s: correct the path", folder.Name(), path)
	}
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(text, []byte("\x1F\x8B")) {
		r, gzipErr := gzip.NewReader(bytes.NewReader(text))
		if err = gzipErr; err == nil {
			text, err = io.ReadAll(io.LimitReader(r, mostMetadata))
		}
	}
	m := &metadata{folder: folder.Name(), path: path}
	if err == nil {
		err = json.Unmarshal(text, m)
	}
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: is not a complete Iceberg metadata file: copy it again, or give the path of another one (%w)", name, err)
	}
	if m.Format > newestFormat || m.Format < 1 {
		return nil, param.Errorf(param.Invalid, "%s: the Iceberg table has format version %d, and Parley supports 1 to %d: export its rows as Parquet with the tool that writes the table", folder.Name(), m.Format, newestFormat)
	}
	if m.Schema != nil && len(m.Schemas) == 0 {
		m.Schemas, m.SchemaID = []schema{*m.Schema}, m.Schema.ID
	}
	if len(m.Specs) == 0 {
		m.Specs = []partitionSpec{{Fields: m.Spec}}
	}
	for _, s := range m.Specs {
		for i := range s.Fields {
			s.Fields[i].decimal = m.isDecimal(s.Fields[i].Source)
		}
	}
	return m, nil
}

var types = map[string]lake.Type{
	"boolean": lake.Bool, "int": lake.Int, "long": lake.Long, "float": lake.Float, "double": lake.Double, "date": lake.Date,
	"timestamp": lake.LocalTime, "timestamptz": lake.Time, "timestamp_ns": lake.FineLocalTime, "timestamptz_ns": lake.FineTime,
	"string": lake.Text, "binary": lake.Bytes,
}

// typeOf returns a type of a schema.
func typeOf(written json.RawMessage) lake.Type {
	t := lake.TypeOf(written, types)
	if strings.HasPrefix(string(t), "fixed[") {
		return lake.Bytes
	}
	return t
}

// isDecimal reports whether a field is a decimal. It may be nested, or dropped by now.
func (m *metadata) isDecimal(id int) bool {
	var in func(s schema) bool
	in = func(s schema) bool {
		return slices.ContainsFunc(s.Fields, func(f field) bool {
			if f.ID == id {
				return typeOf(f.Type).IsDecimal()
			}
			var nested schema
			return bytes.HasPrefix(f.Type, []byte("{")) && json.Unmarshal(f.Type, &nested) == nil && in(nested)
		})
	}
	return slices.ContainsFunc(m.Schemas, in)
}

// columns returns the columns of a schema.
func (m *metadata) columns(id int) ([]lake.Column, error) {
	i := slices.IndexFunc(m.Schemas, func(s schema) bool { return s.ID == id })
	if i < 0 {
		return nil, param.Errorf(param.Corrupt, "%s: %s has no schema %d, although it refers to it: copy the table again", m.folder, m.path, id)
	}
	names, err := m.names()
	if err != nil {
		return nil, err
	}
	all := buffer.Map(m.Schemas[i].Fields, func(f field) lake.Column { return f.column(names) })
	return all, nil
}

func (f *field) column(names map[int][]string) lake.Column {
	c := lake.Column{Name: f.Name, Type: typeOf(f.Type), ID: f.ID, Names: names[f.ID]}
	if names == nil {
		c.Names = []string{f.Name}
	}
	if len(f.Default) > 0 && string(f.Default) != "null" {
		text := string(f.Default)
		_ = json.Unmarshal(f.Default, &text) // numbers and booleans are as they are written
		if c.Type == lake.Bytes {
			c.Default = lake.Scalar{There: true, Text: text} // in hexadecimal digits already
		} else {
			c.Default, _ = c.Type.Cell(text)
		}
	}
	return c
}

// names returns the table's name mapping: for each field id, the column's possible names in files without field ids. It
// is nil if the table has no mapping.
func (m *metadata) names() (map[int][]string, error) {
	text := m.Options["schema.name-mapping.default"]
	if text == "" {
		return nil, nil
	}
	var mapping []struct {
		ID    int      `json:"field-id"`
		Names []string `json:"names"`
	}
	if err := json.Unmarshal([]byte(text), &mapping); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: %s has a malformed schema.name-mapping.default: correct the table property (%w)", m.folder, m.path, err)
	}
	names := map[int][]string{}
	for _, f := range mapping {
		names[f.ID] = f.Names
	}
	return names, nil
}
