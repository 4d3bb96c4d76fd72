package datashard

import (
	"context"
	"io/fs"
	"path/filepath"
	"strings"

	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/internal/job"
)

// This file has the client's side of an upload: choosing the local files that are sent to a cluster which cannot see
// them (docs/adr/0047-uploads.md). The nodes then read them as an objectstore.Uploaded.
//
// node/upload is the caller. A Delta or Iceberg table is a directory of Parquet data files, with metadata that says
// which of them belong to it. A source may read only some, because of data.where or last_partitions, which select among
// key=value partitions. A listing's lake is that table: All has its data files before this selection.

// ListUpload returns the local files that another machine needs in order to read a source, and the details that it
// cannot infer from these files, such as the format. For a Delta or Iceberg table they are all files in its directory,
// except the data files that the source excludes.
func ListUpload(ctx context.Context, s Source) (u job.Upload, files []string, err error) {
	u.Path = s.Path.Full()
	// folder is nil unless the path is a Delta or Iceberg table.
	folder, err := laketable.At(ctx, s.Path.Full(), new(objectstore.Access))
	if err != nil {
		return u, nil, err
	}
	if folder != nil {
		u.Format = "parquet"
		u.Table = folder.Kind
		excluded := excludedFiles(ctx, s)
		err := filepath.WalkDir(folder.Name()+"/", func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && !excluded[filepath.Clean(path)] {
				files = append(files, path)
			}
			return err
		})
		return u, files, err
	}
	l, err := List(ctx, s, Options{})
	if err != nil {
		return u, nil, err
	}
	u.Format = l.source.Format
	// These warn of files and subdirectories that the listing has skipped. The nodes never see those, so they could not
	// warn of them.
	for _, w := range l.skipped {
		w.Message = strings.ToValidUTF8(w.Message, "\uFFFD") // it becomes a part of the job
		u.Warnings = append(u.Warnings, w)
	}
	// storedFiles is l.files, except that a group of text documents is replaced by the files of its documents.
	for _, f := range l.storedFiles() {
		files = append(files, f.Path)
		// A libsvm file may have the sizes of its ranking groups in a second file.
		if f.Queries != nil {
			files = append(files, f.Queries.Path)
		}
	}
	return u, files, nil
}

// excludedFiles returns the cleaned paths of the data files of a table that a source does not read, because of its
// condition or its last partitions.
func excludedFiles(ctx context.Context, s Source) map[string]bool {
	// Nothing selects among the partitions, so all data files are read.
	if s.Partitions() == nil {
		return nil
	}
	l, err := List(ctx, s, Options{})
	if err != nil { // the job reports it
		return nil
	}
	excluded := map[string]bool{}
	for i := range l.lake.All {
		excluded[filepath.Clean(l.lake.PathOf(&l.lake.All[i]))] = true
	}
	for _, f := range l.files {
		delete(excluded, filepath.Clean(f.Path))
	}
	return excluded
}
