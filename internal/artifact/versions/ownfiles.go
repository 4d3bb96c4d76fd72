package versions

import (
	"context"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"parley/internal/artifact"
)

// replacedDir matches the directories that are replaced or pruned as a whole, at the start of a file's name.
var replacedDir = regexp.MustCompile(`^(` + artifact.RejectedDir + `|` + Dir + `/[1-9]\d*)/`)

// CheckOwnFiles returns a param.Invalid error if a publication in the output would replace or delete a user's files.
func (o *Output) CheckOwnFiles(ctx context.Context) error {
	var open func(name string) (io.ReadCloser, error)
	if !o.local() {
		open = func(name string) (io.ReadCloser, error) { return o.store.Open(ctx, name) }
	}
	names := slices.Concat(artifact.ResultFiles, []string{artifact.FoldsFile})
	if err := artifact.CheckOwnFiles(o.String(), open, names...); err != nil {
		return err
	}
	for _, parent := range []string{artifact.RejectedDir, Dir} {
		files, err := o.store.List(ctx, parent+"/")
		if err != nil {
			return err
		}
		if dir := foreignDir(files); dir != "" {
			return artifact.InTheWay(strings.TrimRight(o.String(), "/") + "/" + dir)
		}
	}
	return nil
}

// foreignDir returns a directory that matches replacedDir and has visible files, but none of a model. It returns "" if
// there is none.
func foreignDir(files []string) string {
	own := map[string]bool{}
	for _, file := range files {
		match := replacedDir.FindStringSubmatch(file)
		if match != nil && !strings.HasPrefix(path.Base(file), ".") {
			name, _, _ := strings.Cut(file[len(match[0]):], "/")
			own[match[1]] = own[match[1]] || artifact.IsVersionFile(name)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(own)) {
		if !own[dir] {
			return dir
		}
	}
	return ""
}
