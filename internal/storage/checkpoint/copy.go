package checkpoint

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"parley/internal/param"
)

// Copy copies the checkpoint dir to another store, with the base parts that it needs. Between two directories of one
// file system it makes hard links. If the checkpoint has been pruned, errors.Is(err, fs.ErrNotExist).
func Copy(ctx context.Context, dst, src Store, dir string) error {
	m, err := readManifest(ctx, src, dir)
	if err != nil {
		return err
	}
	for name := range m.allFiles(dir) {
		if err := copyFile(ctx, dst, src, name); err != nil {
			return err
		}
	}
	return Commit(ctx, dst, dir, m)
}

func copyFile(ctx context.Context, dst, src Store, name string) error {
	if link(dst, src, name) {
		return nil
	}
	return dst.Write(ctx, name, func(w io.Writer) error { return ReadFile(ctx, w, src, name) })
}

// ReadFile writes the content of a file to dst.
func ReadFile(ctx context.Context, dst io.Writer, s Store, name string) error {
	in, err := s.Open(ctx, name)
	if err != nil {
		return err
	}
	defer in.Close() // it was only read
	_, err = io.Copy(dst, in)
	return err
}

// Transfer is Copy over a network. It verifies each part, and skips those that dst has, such as the bases of incremental
// parts or what an earlier attempt has left. begin is told how many bytes remain. One part at a time is in memory.
func Transfer(ctx context.Context, dst, src Store, e Entry, begin func(missing int64)) error {
	there, err := e.Manifest.list(ctx, dst, e.Dir)
	if err != nil {
		return err
	}
	var wanted []BasePart
	var bytes int64
	for name, p := range e.Manifest.allFiles(e.Dir) {
		if !slices.Contains(there, name) || differsLocally(ctx, dst, BasePart{path.Dir(name), p}) {
			wanted, bytes = append(wanted, BasePart{path.Dir(name), p}), bytes+p.Bytes
		}
	}
	begin(bytes)
	for _, p := range wanted {
		if _, err := rewritePart(ctx, dst, src, p, p.Dir); err != nil {
			return err
		}
	}
	return Commit(ctx, dst, e.Dir, e.Manifest)
}

// differsLocally reports whether a directory has a damaged or another file under the name of a part. Other stores are
// not checked, since reading a part from them takes as long as sending it.
func differsLocally(ctx context.Context, s Store, p BasePart) bool {
	if _, local := s.(*dirStore); !local {
		return false
	}
	_, err := ReadPart(ctx, s, p.Dir, p.Part, new(json.RawMessage))
	return err != nil
}

// rewritePart verifies a part, and writes it to the directory dir of dst.
func rewritePart(ctx context.Context, dst, src Store, p BasePart, dir string) (*BasePart, error) {
	var header json.RawMessage
	sections, err := ReadPart(ctx, src, p.Dir, p.Part, &header)
	if err != nil {
		return nil, err
	}
	part, err := WritePart(ctx, dst, dir, p.Range, header, sections)
	return &BasePart{Dir: dir, Part: part}, err
}

// link reports whether it has made a hard link. Files of a store are replaced, but never modified.
func link(dst, src Store, name string) bool {
	to, _ := dst.(*dirStore)
	from, _ := src.(*dirStore)
	if to == nil || from == nil {
		return false
	}
	path := filepath.Join(to.dir, name)
	dir := filepath.Dir(path)
	return to.makeDir(dir) == nil && os.Link(filepath.Join(from.dir, name), path) == nil && to.disk.syncDir(dir) == nil
}

// CopyParts verifies the parts of a checkpoint and writes them to dst as those of another job. The caller commits them.
func CopyParts(ctx context.Context, dst, src Store, e Entry, id param.JobID) ([]Part, error) {
	rewrite := func(dir string, p Part) (*BasePart, error) {
		return rewritePart(ctx, dst, src, BasePart{dir, p}, dir[:len(dir)-len(jobOf(dir))]+string(id))
	}
	parts := slices.Clone(e.Manifest.Parts)
	for i, p := range parts {
		written, err := rewrite(e.Dir, p)
		if err == nil && p.On != nil {
			written.On, err = rewrite(p.On.Dir, p.On.Part)
		}
		if err != nil {
			return nil, err
		}
		parts[i] = written.Part
	}
	return parts, nil
}
