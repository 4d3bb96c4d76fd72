package delta

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// action is a line of a commit, of which one field is set.
type action struct {
	Add        *fileAction `json:"add"`
	Remove     *fileAction `json:"remove"`
	MetaData   *metaData   `json:"metaData"`
	Protocol   *protocol   `json:"protocol"`
	Sidecar    *sidecar    `json:"sidecar"`
	CommitInfo *struct {
		Timestamp         int64  `json:"timestamp"`
		InCommitTimestamp *int64 `json:"inCommitTimestamp"`
		Operation         string `json:"operation"`
	} `json:"commitInfo"`
}

// fileAction is an add or remove action: it names a data file of the table.
type fileAction struct {
	Path             string             `json:"path"`
	PartitionValues  map[string]*string `json:"partitionValues"`
	DeletionVector   *deletionVector    `json:"deletionVector"`
	Stats            string             `json:"stats"` // cleared unless transactionLog.stats is set
	Size             int64              `json:"size"`
	ModificationTime int64              `json:"modificationTime"`
	DataChange       *bool              `json:"dataChange"`
}

// changesData reports whether the action changes the table's rows, and does not only rearrange them.
func (a *fileAction) changesData() bool { return a.DataChange == nil || *a.DataChange }

// id names a file together with its deletion vector. A file that gets another vector is removed
// and added in one commit, in any order.
func (a *fileAction) id() string {
	if a.DeletionVector == nil {
		return a.Path
	}
	return a.Path + "\x00" + a.DeletionVector.id()
}

// metaData is the action that sets the table's schema, partitioning and properties.
type metaData struct {
	Format struct {
		Provider string `json:"provider"`
	} `json:"format"`
	SchemaString     string            `json:"schemaString"`
	PartitionColumns []string          `json:"partitionColumns"`
	Configuration    map[string]string `json:"configuration"`
}

// protocol is the action that says which reader version and features the table requires.
type protocol struct {
	MinReaderVersion int      `json:"minReaderVersion"`
	ReaderFeatures   []string `json:"readerFeatures"`
}

// sidecar is a file that has a part of a checkpoint.
type sidecar struct {
	Path string `json:"path"`
}

// checkpointColumns are the columns that are read from a checkpoint. Its remove actions are not needed, since they only
// describe files that are no longer in the table.
var checkpointColumns = []string{"add.path", "add.partitionValues", "add.deletionVector", "metaData.format.provider", "metaData.schemaString",
	"metaData.partitionColumns", "metaData.configuration", "protocol.minReaderVersion", "protocol.readerFeatures", "sidecar.path"}

// eachAction calls do with the actions of some files in order: commits, or parts of a checkpoint.
func (l *transactionLog) eachAction(ctx context.Context, paths []string, do func(*action) error) error {
	if len(paths) > 0 && strings.HasSuffix(paths[0], ".parquet") {
		for _, path := range paths {
			if err := l.eachRecord(ctx, path, do); err != nil {
				return err
			}
		}
		return nil
	}
	return lake.ReadAll(ctx, l.folder, paths, func(_ int, text []byte, name string) error {
		return eachLine(text, name, func(a *action) error {
			if a.Add != nil && !l.stats {
				a.Add.Stats = ""
			}
			return do(a)
		})
	})
}

// eachLine calls do with the actions of a commit.
func eachLine(text []byte, name string, do func(*action) error) error {
	line := 0
	for text := range bytes.Lines(text) {
		if line++; len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		a := new(action)
		if err := json.Unmarshal(text, a); err != nil {
			return param.Errorf(param.Corrupt, "%s:%d: is not a complete line of JSON, so the commit was only partly written or copied: copy it again, or choose an older version of the table (%w)", name, line, err)
		}
		if err := do(a); err != nil {
			return err
		}
	}
	if line == 0 {
		return param.Errorf(param.Corrupt, "%s: is empty, so the commit was not written or copied: copy it again, or choose an older version of the table", name)
	}
	return nil
}

// eachRecord is like eachAction, for one Parquet file of a checkpoint.
func (l *transactionLog) eachRecord(ctx context.Context, path string, do func(*action) error) error {
	file, err := l.folder.Open(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return param.Errorf(param.Invalid, "%s: the checkpoint of the Delta table lacks its file %s: copy the directory %s again", l.folder.Name(), path, Log)
	}
	if err != nil {
		return err
	}
	defer file.Close() // read only
	wanted := checkpointColumns
	if l.stats {
		wanted = append(slices.Clone(wanted), "add.stats", "add.size", "add.modificationTime")
	}
	return columnar.EachRecord(file, file.Size(), file.Name(), wanted, func(r map[string]any) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		a := new(action)
		if add := record(r["add"]); add != nil {
			a.Add = &fileAction{Path: text(add["path"]), PartitionValues: map[string]*string{}, DeletionVector: vectorOf(record(add["deletionVector"])), Stats: text(add["stats"]),
				Size: number64(add["size"]), ModificationTime: number64(add["modificationTime"])}
			for name, value := range record(add["partitionValues"]) {
				if a.Add.PartitionValues[name] = nil; value != nil {
					a.Add.PartitionValues[name] = new(text(value))
				}
			}
		}
		if m := record(r["metaData"]); m != nil {
			a.MetaData = &metaData{SchemaString: text(m["schemaString"]), PartitionColumns: texts(m["partitionColumns"]), Configuration: map[string]string{}}
			a.MetaData.Format.Provider = text(record(m["format"])["provider"])
			for key, value := range record(m["configuration"]) {
				a.MetaData.Configuration[key] = text(value)
			}
		}
		if p := record(r["protocol"]); p != nil {
			a.Protocol = &protocol{MinReaderVersion: int(number64(p["minReaderVersion"])), ReaderFeatures: texts(p["readerFeatures"])}
		}
		if s := record(r["sidecar"]); s != nil {
			a.Sidecar = &sidecar{Path: text(s["path"])}
		}
		return do(a)
	})
}

func vectorOf(r map[string]any) *deletionVector {
	if r["storageType"] == nil {
		return nil
	}
	v := &deletionVector{StorageType: text(r["storageType"]), PathOrInline: text(r["pathOrInlineDv"]), Size: number64(r["sizeInBytes"]), Cardinality: number64(r["cardinality"])}
	if offset, ok := r["offset"].(int64); ok {
		v.Offset = &offset
	}
	return v
}

func record(v any) map[string]any {
	r, _ := v.(map[string]any)
	return r
}

func text(v any) string {
	s, _ := v.(string)
	return s
}

func texts(v any) []string {
	items, _ := v.([]any)
	return buffer.Map(items, text)
}

func number64(v any) int64 {
	n, _ := v.(int64)
	return n
}

// tableState is the table after replaying some actions.
type tableState struct {
	files    map[string]*fileAction // by id
	metaData *metaData
	protocol *protocol
}

// replay returns the state of the table at a version.
func (l *transactionLog) replay(ctx context.Context, version int64) (*tableState, error) {
	base, err := l.base(version)
	if err != nil {
		return nil, err
	}
	s := &tableState{files: map[string]*fileAction{}}
	if base >= 0 {
		if err := l.load(ctx, s, l.checkpoints[base][0]); err != nil {
			return nil, err
		}
	}
	var commits []string
	for v := base + 1; v <= version; v++ {
		commits = append(commits, commitPath(v))
	}
	if err := l.eachAction(ctx, commits, s.apply); err != nil {
		return nil, err
	}
	if s.metaData == nil || s.protocol == nil {
		return nil, param.Errorf(param.Corrupt, "%s: the log of the Delta table has no schema: copy the directory %s again", l.folder.Name(), Log)
	}
	return s, nil
}

// load reads a checkpoint, with the files that it refers to.
func (l *transactionLog) load(ctx context.Context, s *tableState, c checkpoint) error {
	var sidecars []string
	err := l.eachAction(ctx, c.files, func(a *action) error {
		if a.Sidecar != nil {
			path := a.Sidecar.Path
			if !strings.Contains(path, "/") {
				path = Log + "/_sidecars/" + path
			}
			sidecars = append(sidecars, path)
		}
		a.Remove = nil
		return s.apply(a)
	})
	if err != nil {
		return err
	}
	return l.eachAction(ctx, sidecars, func(a *action) error { return s.apply(&action{Add: a.Add}) })
}

func (s *tableState) apply(a *action) error {
	switch {
	case a.Add != nil:
		s.files[a.Add.id()] = a.Add
	case a.Remove != nil:
		delete(s.files, a.Remove.id())
	case a.MetaData != nil:
		s.metaData = a.MetaData
	case a.Protocol != nil:
		s.protocol = a.Protocol
	}
	return nil
}
