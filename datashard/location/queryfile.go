package location

import (
	"context"
	"slices"
	"strings"

	"parley/datashard/connector/objectstore"
)

// querySuffix follows the name of a libsvm file in that of the file where LightGBM keeps the sizes of its groups.
const querySuffix = ".query"

// TakeQueryFiles removes from files each query file whose data file is listed too, and returns them by path.
func TakeQueryFiles(files []File) (rest []File, taken map[string]File) {
	taken = map[string]File{}
	listed := map[string]bool{}
	rest = slices.DeleteFunc(files, func(f File) bool { // they are sorted, so the data comes first
		if data, is := strings.CutSuffix(f.Path, querySuffix); is && listed[data] {
			taken[f.Path] = f
			return true
		}
		listed[f.Path] = true
		return false
	})
	return rest, taken
}

// AttachQueryFiles gives each libsvm file of the dataset at a path its query file, if it has one. It removes those
// that it uses from listed.
func AttachQueryFiles(ctx context.Context, path string, files []File, listed map[string]File,
	access *objectstore.Access) {
	for i := range files {
		f := &files[i]
		sizes, found := listed[f.Path+querySuffix]
		delete(listed, sizes.Path)
		// Of remote files, only a single one is worth the request.
		if !found && access.Uploaded(path) == nil && (f.Object == nil || f.Path == path) {
			beside, _ := Resolve(ctx, f.Path+querySuffix, access) // if it fails, a row without a qid is reported
			if found = len(beside) == 1; found {
				sizes = beside[0]
				beside = nil
			}
			Close(beside)
		}
		if found {
			// the stamp would not show a change of the groups
			f.Queries = &sizes
			f.Stamp = Stamp{}
		}
	}
}
