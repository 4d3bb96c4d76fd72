package datashard

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"parley/datashard/format/libsvm"
	"parley/internal/plan"
)

// querySuffix follows the name of a libsvm file in that of the file where LightGBM keeps the sizes of its groups.
const querySuffix = ".query"

// takeQueryFiles removes from files each query file whose data file is listed too, and returns them by path.
func takeQueryFiles(files []fileLocation) (rest []fileLocation, taken map[string]fileLocation) {
	taken = map[string]fileLocation{}
	listed := map[string]bool{}
	rest = slices.DeleteFunc(files, func(f fileLocation) bool { // they are sorted, so the data comes first
		if data, is := strings.CutSuffix(f.path, querySuffix); is && listed[data] {
			taken[f.path] = f
			return true
		}
		listed[f.path] = true
		return false
	})
	return rest, taken
}

// attachQueryFiles gives each libsvm file of the dataset at a path its query file, if it has one. It removes those
// that it uses from listed.
func attachQueryFiles(ctx context.Context, path string, files []fileLocation, listed map[string]fileLocation, access *fileAccess) {
	for i := range files {
		f := &files[i]
		sizes, found := listed[f.path+querySuffix]
		delete(listed, sizes.path)
		// Of remote files, only a single one is worth the request.
		if !found && access.uploaded(path) == nil && (f.object == nil || f.path == path) {
			beside, _ := resolve(ctx, f.path+querySuffix, access) // if it fails, a row without a qid is reported
			if found = len(beside) == 1; found {
				sizes, beside = beside[0], nil
			}
			closeLocations(beside)
		}
		if found {
			f.queries, f.stamp = &sizes, FileStamp{} // the stamp would not show a change of the groups
		}
	}
}

// openWithQueries opens a libsvm file as if each row had the qid that follows from the query file. It closes f.
func (d *decoder) openWithQueries(ctx context.Context, f *textFile, id plan.SplitID) (*openSplit, error) {
	const idsPerFile = 1e12 // keeps the groups of different files apart
	defer f.close()         // read only
	sizes, err := d.openPlain(ctx, *d.files[id.File].queries, d.watchLines)
	if err != nil {
		return nil, err
	}
	defer sizes.close() // read only
	groups := libsvm.QueryFile{Name: sizes.path, Sizes: sizes.reader(ctx), FirstID: int64(id.File)*idsPerFile + 1}
	return d.convertToText(ctx, f.path, f.size, func(w io.Writer) (unpackedInfo, error) {
		err := groups.Insert(w, f.reader(ctx), int(d.sizes.line))
		if errors.Is(err, bufio.ErrTooLong) {
			err = cmp.Or(d.findLongLine(ctx, f), err)
		}
		return unpackedInfo{}, err
	})
}
