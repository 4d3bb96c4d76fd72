package stage

import (
	"context"
	"os"
	"path"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/storage/checkpoint"
)

// This file deletes staged rows when their job has ended. Errors are ignored: what stays is private, and is evicted
// once the area is full.

// Folders returns the names of the directories with staged rows.
func (p Area) Folders(ctx context.Context) (names []string) {
	all, err := p.store()
	if err != nil {
		return nil
	}
	files, _ := all.List(ctx, "")
	for _, file := range files {
		name := path.Dir(file)
		if isStaged(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// FoldersOf returns the names of the directories that a job with pinned tables reads.
func FoldersOf(j *job.Job) (names []string) {
	for _, s := range []*job.Source{&j.Data.Train, j.Data.Test} {
		if s != nil && j.Data.Stage != "" && Wrote(j.Data.Stage, s.Path.Full()) {
			names = append(names, FolderOf(s.Path.Full()))
		}
	}
	return names
}

// FolderOf returns the name of the directory of a path that Ensure or Run has returned.
func FolderOf(staged string) string { return path.Base(strings.TrimSuffix(staged, "/"+commandFile)) }

// Release deletes those of the named directories that no later job can reuse. Their source has no versions, so
// nothing would show that its rows are still the same.
func (p Area) Release(ctx context.Context, names ...string) {
	all, err := p.store()
	if err != nil {
		return
	}
	for _, name := range names {
		var m Manifest
		err := readJSON(ctx, all, name+"/"+ManifestFile, &m)
		if strings.HasPrefix(name, commandPrefix) || err == nil && m.Version == "" {
			p.Remove(ctx, name)
		}
	}
}

// Remove deletes a directory with staged rows.
func (p Area) Remove(ctx context.Context, name string) {
	if !p.isRemote() {
		os.RemoveAll(p.url(name))
		return
	}
	all, err := p.store()
	if err != nil {
		return
	}
	files, _ := all.List(ctx, name+"/")
	_ = removeAll(ctx, all, files)
}

func (p Area) store() (checkpoint.Store, error) {
	if p.isRemote() {
		return p.Open(p.Dir)
	}
	return checkpoint.Folder(p.Dir), nil
}
