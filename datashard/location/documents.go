package location

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/connector/objectstore"
	"parley/datashard/format/compression"
	"parley/datashard/format/document"
	"parley/datashard/rawfile"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// In the format documents a file is a row. Consecutive files form a group, which the rest of the package treats as
// one file of typed rows, so that manifests stay small. A group ends at either of these limits.
const (
	groupFiles = 2048
	groupBytes = 4 << 20
)

// Document is a file with its slash-separated path below the root of the dataset.
type Document struct {
	File
	Name string // is the value of the column path
}

// DocumentGroups returns the documents at a path in groups, and warnings about the files that are skipped. It is an
// error if there are none.
func DocumentGroups(ctx context.Context, path string,
	access *objectstore.Access) (groups []File, skipped []param.Warning, err error) {
	found, root, skipped, err := findDocuments(ctx, path, access)
	if err != nil {
		return nil, nil, err
	}
	if len(found) == 0 {
		return nil, nil, document.EmptyError(path, skipped)
	}
	slices.SortFunc(found, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	for len(found) > 0 {
		group := File{Path: found[0].Path}
		for ; len(found) > 0 && len(group.Documents) < groupFiles && group.Stored < groupBytes; found = found[1:] {
			name := strings.ToValidUTF8(strings.TrimPrefix(filepath.ToSlash(found[0].Path), root), "\uFFFD")
			group.Documents = append(group.Documents, Document{found[0], name})
			group.Stored += found[0].Stored
		}
		if n := len(group.Documents); n > 1 {
			group.Path = fmt.Sprintf("%s and the next %d files", strings.ToValidUTF8(group.Path, "\uFFFD"), n-1)
		}
		groups = append(groups, group)
	}
	return groups, skipped, nil
}

// findDocuments returns the files at a path, and the prefix of their paths that is not part of their names.
func findDocuments(ctx context.Context, path string,
	access *objectstore.Access) (found []File, root string, skipped []param.Warning, err error) {
	if u := access.Uploaded(path); u != nil {
		return uploadLocations(u), documentRoot(u), u.Warnings, nil
	}
	if objectstore.IsURL(path) {
		objects, err := access.List(ctx, path)
		found = buffer.Map(objects, func(o objectstore.Object) File { return OfObject(o, path) })
		return found, fixedDirectory(path), nil, err
	}
	if err := access.Permit.Read(path); err != nil {
		return nil, "", nil, err
	}
	path = filepath.Clean(path)
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		found, err = Resolve(ctx, path, access)
		return found, fixedDirectory(filepath.ToSlash(path)), nil, err
	}
	notes := document.Notes{}
	names, err := datafile.Documents(path, notes.Add)
	if err != nil {
		return nil, "", nil, param.Errorf(param.Invalid, "%s: cannot be listed: %w", path, err)
	}
	return buffer.Map(names, localFile), filepath.ToSlash(path) + "/", notes.Warnings(), nil
}

// documentRoot returns the prefix of the files' paths that is not part of their names as documents.
func documentRoot(u *objectstore.Uploaded) string {
	if u.IsDir() {
		return filepath.Clean(u.Path) + "/"
	}
	return fixedDirectory(filepath.Clean(u.Path))
}

// fixedDirectory returns the directories of a path before its first wildcard, with a trailing slash.
func fixedDirectory(path string) string {
	path = path[:strings.IndexAny(path+"*", "*?[")]
	return path[:strings.LastIndexByte(path, '/')+1]
}

// ReadDocument returns the decompressed content of a file, up to one byte more than a document may have.
func ReadDocument(ctx context.Context, p File, access *objectstore.Access) ([]byte, error) {
	f := &rawfile.File{Path: p.Path}
	if p.Object == nil {
		if err := f.OpenLocal(access.Open); err != nil {
			return nil, err
		}
		defer f.Close() // read only
	}
	stored, end := p.Stream(ctx, f)
	defer end()
	content := bytes.NewBuffer(make([]byte, 0, min(p.Stored, document.MaxBytes)+bytes.MinRead))
	if _, err := content.ReadFrom(io.LimitReader(stored, document.MaxBytes+1)); err != nil {
		return nil, rawfile.OpenError(p.Path, err)
	}
	text := content.Bytes()
	codec := compression.ByContent(text[:min(len(text), datafile.HeadBytes)])
	if codec == nil || len(text) > document.MaxBytes {
		return text, nil
	}
	plain, release, err := codec.Open(content)
	defer release()
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(plain, document.MaxBytes+1))
	}
	if err != nil {
		return nil, codec.Explain(p.Path, err)
	}
	return text, nil
}
