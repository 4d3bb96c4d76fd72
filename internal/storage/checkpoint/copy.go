package checkpoint

import (
	"context"
	"encoding/json"
	"io"
	"os"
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
	for name := range m.files(dir) {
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
	in, err := src.Open(ctx, name)
	if err != nil {
		return err
	}
	defer in.Close() // it was only read
	return dst.Write(ctx, name, func(w io.Writer) error {
		_, err := io.Copy(w, in)
		return err
	})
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
		var header json.RawMessage
		sections, err := ReadPart(ctx, src, dir, p, &header)
		if err != nil {
			return nil, err
		}
		renamed := dir[:len(dir)-len(jobOf(dir))] + string(id)
		part, err := WritePart(ctx, dst, renamed, p.Range, header, sections)
		return &BasePart{Dir: renamed, Part: part}, err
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
