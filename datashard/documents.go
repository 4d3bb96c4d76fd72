package datashard

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// In the format documents a file is a row. Consecutive files form a group, which the rest of the package treats as
// one file of typed rows, so that manifests stay small. A group ends at either of these limits.
const groupFiles, groupBytes = 2048, 4 << 20

// document is a file with its slash-separated path below the root of the dataset.
type document struct {
	fileLocation
	name string
}

// listDocuments sets the files of the listing to the groups of the source's documents.
func (l *Listing) listDocuments(ctx context.Context) (err error) {
	if l.source.LastPartitions > 0 {
		return param.Errorf(param.Invalid, "%s: documents have no partitions: remove last_partitions", l.source.Path)
	}
	l.files, l.unlisted, err = documentGroups(ctx, l.source.Path, l.access)
	if err != nil {
		return err
	}
	l.source.Format = job.Documents
	l.source.FormatByName = false
	return l.prepare(ctx, nil)
}

// documentGroups returns the documents at a path in groups, and warnings about the files that are skipped. It is an error
// if there are none.
func documentGroups(ctx context.Context, path string, access *fileAccess) (groups []fileLocation, skipped []param.Warning, err error) {
	found, root, skipped, err := findDocuments(ctx, path, access)
	if err != nil {
		return nil, nil, err
	}
	if len(found) == 0 {
		return nil, nil, noDocuments(path, skipped)
	}
	slices.SortFunc(found, func(a, b fileLocation) int { return strings.Compare(a.path, b.path) })
	for len(found) > 0 {
		group := fileLocation{path: found[0].path}
		for ; len(found) > 0 && len(group.documents) < groupFiles && group.stored < groupBytes; found = found[1:] {
			name := strings.ToValidUTF8(strings.TrimPrefix(filepath.ToSlash(found[0].path), root), "\uFFFD")
			group.documents = append(group.documents, document{found[0], name})
			group.stored += found[0].stored
		}
		if n := len(group.documents); n > 1 {
			group.path = fmt.Sprintf("%s and the next %d files", strings.ToValidUTF8(group.path, "\uFFFD"), n-1)
		}
		groups = append(groups, group)
	}
	return groups, skipped, nil
}

// findDocuments returns the files at a path, and the prefix of their paths that is not part of their names.
func findDocuments(ctx context.Context, path string, access *fileAccess) (found []fileLocation, root string, skipped []param.Warning, err error) {
	if u := access.uploaded(path); u != nil {
		return uploadLocations(u), documentRoot(u), u.Warnings, nil
	}
	if isURL(path) {
		objects, err := access.list(ctx, path)
		found = buffer.Map(objects, func(o Object) fileLocation { return locationOf(o, path) })
		return found, fixedDirectory(path), nil, err
	}
	if err := access.Permit.Read(path); err != nil {
		return nil, "", nil, err
	}
	path = filepath.Clean(path)
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		found, err = resolve(ctx, path, access)
		return found, fixedDirectory(filepath.ToSlash(path)), nil, err
	}
	notes := fileNotes{}
	names, err := datafile.Documents(path, notes.add)
	if err != nil {
		return nil, "", nil, param.Errorf(param.Invalid, "%s: cannot be listed: %w", path, err)
	}
	return buffer.Map(names, localFile), filepath.ToSlash(path) + "/", notes.warnings(), nil
}

// storedFiles returns the files of the listing, with their documents in place of groups.
func (l *Listing) storedFiles() (all []fileLocation) {
	if l.source.Format != job.Documents {
		return l.files
	}
	for _, group := range l.files {
		for _, d := range group.documents {
			all = append(all, d.fileLocation)
		}
	}
	return all
}

// place returns the file and line number that a message should give for a line of the run. In a group of documents each
// row is a file of its own, so the result is that file and line 1.
func (r *rowRun) place(line int64) (string, int64) {
	left := line
	for i, d := range r.file.documents {
		if r.layout.Rowless == nil || r.layout.Rowless.Bit(i) == 0 {
			left--
		}
		if left == 0 {
			return strings.ToValidUTF8(d.path, "\uFFFD"), 1
		}
	}
	return r.file.path, line
}

// fixedDirectory returns the directories of a path before its first wildcard, with a trailing slash.
func fixedDirectory(path string) string {
	path = path[:strings.IndexAny(path+"*", "*?[")]
	return path[:strings.LastIndexByte(path, '/')+1]
}

func noDocuments(path string, skipped []param.Warning) error {
	text := path + ": has no text documents: give a directory of text files"
	for _, w := range skipped {
		text += "\n" + w.Message
	}
	return param.Errorf(param.Invalid, "%s", text)
}

// fileNotes counts documents by what was unusual about them. The key is the reason why they were skipped, or
// windows1252 for those that were decoded with that encoding.
type fileNotes map[string]fileCount

type fileCount struct {
	Files int
	First []string // the names of the first few
}

func (n fileNotes) add(name, reason string) { n.merge(fileNotes{reason: {1, []string{name}}}) }

func (n fileNotes) merge(other fileNotes) {
	const named = 10
	for reason, c := range other {
		first := append(n[reason].First, c.First...)
		n[reason] = fileCount{n[reason].Files + c.Files, first[:min(len(first), named)]}
	}
}

func (n fileNotes) warnings() (all []param.Warning) {
	for _, reason := range slices.Sorted(maps.Keys(n)) {
		code, format := "skipped_files", "files that are %s are not read: %d, such as %s"
		if reason == windows1252 {
			code, format = "assumed_encoding", "files that are not UTF-8 are read as %s: %d, such as %s"
		}
		all = append(all, param.Warningf(code, format, reason, n[reason].Files, strings.Join(n[reason].First, ", ")))
	}
	return all
}

// documentWarnings names the documents that are not text, or whose encoding was guessed.
func (s *Schema) documentWarnings() []param.Warning {
	notes := fileNotes{}
	for _, l := range s.distinct {
		notes.merge(l.Notes)
	}
	return notes.warnings()
}
