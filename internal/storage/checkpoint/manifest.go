package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"time"

	"parley/internal/param"
)

// Manifest lists the parts of a checkpoint, and has what a job needs to resume from it.
type Manifest struct {
	// Format is set by Commit.
	Format int `json:"format"`
	// Job is the job that wrote it, Name what its user calls it.
	Job  param.JobID `json:"job"`
	Name string      `json:"name"`
	// Spec is the canonical job.
	Spec json.RawMessage `json:"spec"`
	// PlanHash and DataHash are those of the plan and the data; a job whose hashes
	// differ does not continue from here.
	PlanHash string `json:"plan_hash"`
	DataHash string `json:"data_hash"`
	// Version is the number of rounds that every range has applied, Epoch the epoch
	// that the next round lies in, Rounds how many the whole run has.
	Version param.Version `json:"version"`
	Epoch   int           `json:"epoch"`
	Rounds  param.Round   `json:"rounds"`
	// Keys is the number of parameters.
	Keys param.Key `json:"keys"`
	// Created is set by the caller of Commit.
	Created time.Time `json:"created"`
	// Run names the run that it belongs to: jobs that were resumed keep it.
	Run string `json:"run"`
	// Parts are those of all ranges, 0 to the last.
	Parts []Part `json:"parts"`
	// Fitted are the files of the job's fitted data, in this directory or an earlier one. [Complete] leaves them out if
	// one is missing.
	Fitted []BasePart `json:"fitted,omitempty"`
	// Extra is opaque state of the coordinator.
	Extra json.RawMessage `json:"extra,omitempty"`
}

// manifestEnvelope wraps a manifest with its format version and checksum. It is the same in all
// formats, so that every release can read the version.
type manifestEnvelope struct {
	Format   int             `json:"parley_checkpoint"`
	CRC32C   string          `json:"crc32c"` // of the manifest's bytes as they stand
	Manifest json.RawMessage `json:"manifest"`
}

// maxManifest bounds how much is read of a manifest, in bytes.
const maxManifest = 64 << 20

// Commit makes the checkpoint dir complete. All calls of WritePart must have returned. It checks that the parts exist,
// since the servers may not share the storage. Errors are Invalid if the manifest is at fault, Retryable if a part is
// not there (yet), and those of the store. After an error the checkpoint may be complete all the same.
func Commit(ctx context.Context, s Store, dir string, m *Manifest) error {
	name := dir + "/" + manifestFile
	sealed := *m
	sealed.Format = Format
	if err := sealed.check(dir); err != nil {
		return fmt.Errorf("%s: %w", displayName(s, name), err)
	}
	text, err := seal(sealed.Format, &sealed)
	if err != nil {
		return param.Errorf(param.Invalid, "%s: %w", displayName(s, name), err)
	}
	there, err := sealed.list(ctx, s, dir)
	if err != nil {
		return err
	}
	if _, p, ok := missing(sealed.allFiles(dir), there); ok {
		return param.Errorf(param.Retryable, "%s: the part of range %d (%s) is missing: the server that wrote it may see different storage; use a directory shared by all nodes, or an s3:// prefix", displayName(s, name), p.Range, p.File)
	}
	return s.Write(ctx, name, func(w io.Writer) error { return write(w, text) })
}

// seal encodes a manifest in its envelope.
func seal(format int, manifest any) ([]byte, error) {
	text, err := json.Marshal(manifest)
	if err != nil {
		return nil, err
	}
	text, err = json.Marshal(manifestEnvelope{format, checksum(text), text})
	return append(text, '\n'), err
}

func checksum(text []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli)) }

// unseal decodes and verifies the manifest of the checkpoint dir. Errors are Corrupt
// or, for another format, Invalid, and do not name the file.
func unseal(text []byte, dir string) (*Manifest, error) {
	var e manifestEnvelope
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, param.Errorf(param.Corrupt, "not a checkpoint manifest, or truncated: %w", err)
	}
	again, err := json.Marshal(e)
	if err != nil || e.CRC32C != checksum(e.Manifest) || !bytes.Equal(append(again, '\n'), text) {
		return nil, param.Errorf(param.Corrupt, "corrupt, or edited by hand: its checksum does not match")
	}
	if e.Format < 1 || e.Format > Format {
		return nil, otherFormat(e.Format)
	}
	var m Manifest
	if err := json.Unmarshal(e.Manifest, &m); err != nil {
		return nil, param.Errorf(param.Corrupt, "manifest: %w", err)
	}
	if m.Format != e.Format {
		return nil, param.Errorf(param.Corrupt, "declares format %d, but its contents are in format %d", e.Format, m.Format)
	}
	if err := m.check(dir); err != nil {
		return nil, param.Errorf(param.Corrupt, "%w", err)
	}
	return &m, nil
}

// check validates a manifest. It runs both before Commit writes one and after one is read.
func (m *Manifest) check(dir string) error {
	if err := checkDir(dir); err != nil {
		return err
	}
	switch {
	case dir != Dir(m.Job, m.Version):
		return param.Errorf(param.Invalid, "belongs to version %d of job %s but is in the directory %s: rename the directory to %s", m.Version, m.Job, dir, Dir(m.Job, m.Version))
	case len(m.Parts) == 0:
		return param.Errorf(param.Invalid, "lists no parts")
	}
	for i, p := range m.Parts {
		if p.Range != param.RangeID(i) {
			return param.Errorf(param.Invalid, "part %d belongs to range %d: there must be one part per range, in range order", i, p.Range)
		}
		if err := p.check(); err != nil {
			return err
		}
		if p.On == nil {
			continue
		}
		if err := cmp.Or(checkDir(p.On.Dir), p.On.check()); err != nil {
			return err
		}
		if p.On.Dir == dir || p.On.On != nil || p.On.Range != p.Range {
			return param.Errorf(param.Invalid, "range %d: is based on range %d of %s, which is not a full part of that range in an earlier checkpoint", i, p.On.Range, p.On.Dir)
		}
	}
	for _, p := range m.Fitted {
		if err := cmp.Or(checkDir(p.Dir), p.check()); err != nil {
			return err
		}
	}
	return nil
}

func (p Part) check() error {
	if p.File == "" || p.File == manifestFile || path.Base(p.File) != p.File || p.File == ".." || p.File == "." || p.Bytes <= 0 {
		return param.Errorf(param.Invalid, "range %d: invalid part with the name %q and %d bytes", p.Range, p.File, p.Bytes)
	}
	return nil
}

// dirs returns the directories of the checkpoint's files, its own first.
func (m *Manifest) dirs(dir string) []string {
	all := []string{dir}
	for name := range m.allFiles(dir) {
		if other := path.Dir(name); !slices.Contains(all, other) {
			all = append(all, other)
		}
	}
	return all
}

// files returns the names of all parts with the state of the ranges.
func (m *Manifest) files(dir string) iter.Seq2[string, Part] {
	return func(yield func(string, Part) bool) {
		for _, p := range m.Parts {
			if !yield(dir+"/"+p.File, p) || p.On != nil && !yield(p.On.Dir+"/"+p.On.File, p.On.Part) {
				return
			}
		}
	}
}

// list returns the names of what is in the checkpoint's directories.
func (m *Manifest) list(ctx context.Context, s Store, dir string) (names []string, err error) {
	for _, d := range m.dirs(dir) {
		some, err := s.List(ctx, d+"/")
		if err != nil {
			return nil, err
		}
		names = append(names, some...)
	}
	return names, nil
}

// missing returns a part that is not among the names of a listing.
func missing(parts iter.Seq2[string, Part], names []string) (name string, p Part, found bool) {
	there := map[string]bool{}
	for _, n := range names {
		there[n] = true
	}
	for name, p := range parts {
		if !there[name] {
			return name, p, true
		}
	}
	return "", Part{}, false
}

// readManifest reads and verifies a checkpoint's manifest. Errors name the file.
func readManifest(ctx context.Context, s Store, dir string) (*Manifest, error) {
	name := dir + "/" + manifestFile
	in, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer in.Close() // it was only read
	text, err := io.ReadAll(io.LimitReader(in, maxManifest))
	if err != nil {
		return nil, storageError("read", displayName(s, name), err)
	}
	m, err := unseal(text, dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", displayName(s, name), err)
	}
	return m, nil
}

// isRemoved reports that a manifest was removed since it was listed.
func isRemoved(err error) bool { return errors.Is(err, fs.ErrNotExist) }
