package stage

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/datafile"
)

// usedFile holds the usageRecord of a directory in a remote Area, since an object store does not record when a
// directory was last used.
const usedFile = "_used.json"

// usageRecord holds the size of a staged directory, and when it was last used.
type usageRecord struct {
	Bytes int64     `json:"bytes,omitempty"`
	Used  time.Time `json:"used"`
}

// abandonedAfter is the age at which an unfinished directory is assumed to belong to a process that has died.
const abandonedAfter = 24 * time.Hour

func (p Area) isRemote() bool { return strings.Contains(p.Dir, "://") }

// url returns the URL of a name within the area.
func (p Area) url(name string) string { return strings.TrimRight(p.Dir, "/") + "/" + name }

// ensureRemote is Ensure in an object store.
func (p Area) ensureRemote(ctx context.Context, t store.Table, r store.Request, version string) (url string, m *Manifest, err error) {
	all, err := p.Open(p.Dir)
	if err != nil {
		return "", nil, err
	}
	key := keyOf(&r)
	if folder, m, err := findRemote(ctx, all, key, version); m != nil || err != nil {
		return p.url(folder), m, err
	}
	folder := key + "-" + rand.Text()[:8] + "/"
	to, err := p.Open(p.url(folder))
	if err != nil {
		return "", nil, err
	}
	f, err := NewRemoteOutputDir(ctx, to, p.url(folder), p.Temp, false)
	if err != nil {
		return "", nil, err
	}
	defer f.Drop()
	f.shared = true
	if m, err = fill(ctx, t, r, f, nil); err != nil {
		return "", nil, err
	}
	return p.url(folder), m, p.trimRemote(ctx, all, folder)
}

// findRemote returns the directory with a version of some rows, if it is there, and notes that it is
// used.
func findRemote(ctx context.Context, all checkpoint.Store, key, version string) (folder string, m *Manifest, err error) {
	if version == "" {
		return "", nil, nil
	}
	names, err := all.List(ctx, key+"-")
	if err != nil {
		return "", nil, err
	}
	for _, name := range names {
		folder, file := path.Split(name)
		if file != ManifestFile || slices.Contains(names, folder+datafile.Unfinished) {
			continue
		}
		var found Manifest
		var u usageRecord
		if readJSON(ctx, all, name, &found) != nil || found.Version != version || readJSON(ctx, all, folder+usedFile, &u) != nil {
			continue // somebody is removing it
		}
		u.Used = time.Now()
		return folder, &found, writeJSON(ctx, all, folder+usedFile, u)
	}
	return "", nil, nil
}

// trimRemote is trim in an object store. It also removes what processes that died have left.
func (p Area) trimRemote(ctx context.Context, all checkpoint.Store, keep string) error {
	names, err := all.List(ctx, "")
	if err != nil {
		return err
	}
	usage := map[string]usageRecord{}
	for _, name := range names {
		in, file := path.Split(name)
		var u usageRecord
		if file != usedFile && file != datafile.Unfinished || readJSON(ctx, all, name, &u) != nil {
			continue
		}
		if file == usedFile {
			usage[in] = u
		} else if time.Since(u.Used) > abandonedAfter {
			_ = removeAll(ctx, all, within(names, in)) // it is tried again with the next rows
		}
	}
	p.evict(usage, keep, func(folder string) error { return removeAll(ctx, all, within(names, folder)) })
	return nil
}

// within returns the names that are in a directory.
func within(names []string, folder string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, folder) })
}

// runRemote is Run in an object store.
func (p Area) runRemote(ctx context.Context, command string) (url string, err error) {
	dir, locked, err := newTemporary(p.Temp)
	if err != nil {
		return "", err
	}
	defer locked.Close()
	defer os.RemoveAll(dir)
	file, err := Area{Dir: dir, Limit: p.Limit}.Run(ctx, command)
	if err != nil {
		return "", err
	}
	all, err := p.Open(p.Dir)
	if err != nil {
		return "", err
	}
	folder := filepath.Base(filepath.Dir(file)) + "-" + rand.Text()[:8] + "/"
	if err := writeJSON(ctx, all, folder+usedFile, usageRecord{sizeOf(dir), time.Now()}); err != nil {
		return "", err
	}
	if err := sendFile(ctx, all, folder+filepath.Base(file), file); err != nil {
		return "", err
	}
	return p.url(folder + filepath.Base(file)), p.trimRemote(ctx, all, folder)
}

func writeJSON(ctx context.Context, to checkpoint.Store, name string, value any) error {
	return to.Write(ctx, name, func(w io.Writer) error { return json.NewEncoder(w).Encode(value) })
}

func readJSON(ctx context.Context, from checkpoint.Store, name string, into any) error {
	r, err := from.Open(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close() // read only
	return json.NewDecoder(r).Decode(into)
}
