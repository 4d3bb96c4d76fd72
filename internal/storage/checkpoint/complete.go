package checkpoint

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"parley/internal/param"
)

// Entry is a complete checkpoint.
type Entry struct {
	// Dir is its directory within the store.
	Dir string
	// Manifest is verified; the bytes of its parts are when [ReadPart] has read them.
	Manifest *Manifest
}

// Files returns the names of all files that the checkpoint needs, the manifest last.
func (e Entry) Files() (names []string) {
	for name := range e.Manifest.allFiles(e.Dir) {
		names = append(names, name)
	}
	return append(names, e.Dir+"/"+manifestFile)
}

// Is reports whether m, which may be nil, is the manifest of this checkpoint. The directory alone does not tell, since a
// job may reach a version twice.
func (e Entry) Is(m *Manifest) bool {
	return m != nil && e.Dir == Dir(m.Job, m.Version) && e.Manifest.Created.Equal(m.Created)
}

// Complete returns all checkpoints that have a sound manifest and all of their parts, the oldest first by Created, then
// Version. Those that are damaged, or of another format, are reported in damaged, each with the name of its file. It
// fails if the store cannot be reached: an older checkpoint must not be taken for the newest.
func Complete(ctx context.Context, s Store) (found []Entry, damaged []error, err error) {
	c, err := listStore(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	for _, dir := range c.dirs {
		if err := c.damaged[dir]; err != nil {
			damaged = append(damaged, err)
		}
	}
	return c.complete, damaged, nil
}

type storeListing struct {
	files    map[string][]string // by checkpoint directory, sorted
	dirs     []string            // those directories, sorted
	complete []Entry             // the oldest first
	owners   map[string]Owner    // of complete checkpoints, by directory
	damaged  map[string]error    // by directory
	probes   []param.JobID       // jobs that have a probe file: they run, or were killed
}

func listStore(ctx context.Context, s Store) (*storeListing, error) {
	names, err := s.List(ctx, "")
	if err != nil {
		return nil, err
	}
	c := &storeListing{files: map[string][]string{}, owners: map[string]Owner{}, damaged: map[string]error{}}
	for _, name := range names {
		dir, file, below := strings.Cut(name, "/")
		if id, is := strings.CutPrefix(name, probePrefix); is && !below {
			c.probes = append(c.probes, param.JobID(id))
		}
		if !below || strings.Contains(file, "/") || !dirs.MatchString(dir) {
			continue // not ours
		}
		c.files[dir] = append(c.files[dir], name)
	}
	c.dirs = slices.Sorted(maps.Keys(c.files))
	for _, dir := range c.dirs {
		if err := c.add(ctx, s, dir); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(c.complete, func(a, b Entry) int {
		return cmp.Or(a.Manifest.Created.Compare(b.Manifest.Created), cmp.Compare(a.Manifest.Version, b.Manifest.Version))
	})
	return c, nil
}

func (c *storeListing) add(ctx context.Context, s Store, dir string) error {
	if _, ok := slices.BinarySearch(c.files[dir], dir+"/"+manifestFile); !ok {
		return nil
	}
	m, err := readManifest(ctx, s, dir)
	if err == nil {
		err = c.parts(ctx, s, dir, m)
	}
	switch {
	case err == nil:
		c.complete, c.owners[dir] = append(c.complete, Entry{dir, m}), OwnerOf(m.Spec)
	case isRemoved(err):
		return nil // another node has just pruned this checkpoint
	case ctx.Err() != nil || param.KindOf(err) == param.Retryable:
		return err
	default:
		c.damaged[dir] = err
	}
	return nil
}

// parts checks that all parts exist. If one is missing it lists again, since the listing may have raced with a commit
// or a prune.
func (c *storeListing) parts(ctx context.Context, s Store, dir string, m *Manifest) error {
	var listed []string
	for _, d := range m.dirs(dir) {
		listed = append(listed, c.files[d]...)
	}
	if _, _, lacks := missing(m.allFiles(dir), listed); !lacks {
		return nil
	}
	now, err := m.list(ctx, s, dir)
	if err != nil {
		return err
	}
	name, p, lacks := missing(m.files(dir), now)
	if !lacks {
		if _, _, lacks := missing(m.allFiles(dir), now); lacks {
			m.Fitted = nil
		}
		return nil
	}
	if _, err := readManifest(ctx, s, dir); err != nil {
		return err
	}
	return param.Errorf(param.Corrupt, "%s: the part of range %d is missing, so this checkpoint cannot be used", displayName(s, name), p.Range)
}
