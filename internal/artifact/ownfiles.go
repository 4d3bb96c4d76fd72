package artifact

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/internal/param"
)

// ResultFiles are the files that every job replaces or removes in its output, beside its model.
var ResultFiles = []string{ReportFile, JobFile, EventsFile, QuarantineFile}

// QuarantineStart is a regular expression for the beginning of a file with bad rows.
const QuarantineStart = `^\{"set":"\w*","row":\d+,"file":"`

// signature says how the files of one name begin, in all releases.
type signature struct {
	start   string // the first bytes
	pattern string // matches the first head bytes
	head    int64
}

// signatures tell Parley's files from those of a user that have the same name.
var signatures = map[string]signature{
	ReportFile: {"{\n  \"job\": \"", `^\{\s*"job":\s*"[^"]*",\s*"parley":`, 1 << 10},
	// The canonical form is compact and has all sections, unlike a job file that a user has written.
	JobFile: {`{"name":"`, `^\{"name":"[^"]*","data":\{"train":\{.*\},"optimizer":\{.*\},"run":\{.*\},"output":"`, 16 << 20},
	EventsFile: {`{"time":"`, `^\{"time":"[^"]*","kind":"(start|resume|profile|decision|quarantine|assignment|balance|join|` +
		`leave|scale|checkpoint|restore|failure|recovery|fenced|refit|publish|replace|model|end|epoch|evaluation|stop|saved|` +
		`output)",("code":"\w*",)?"message":`, 1 << 10},
	QuarantineFile: {`{"set":"`, QuarantineStart, 1 << 10},
	FoldsFile:      {"row,fold,", `^row,fold,label,prediction\b`, 1 << 10},
}

// isOwn reports whether Parley has written a file with this name and content. That includes one that a crash has left
// empty, or cut within its first bytes.
func isOwn(name string, content io.Reader) (bool, error) {
	s := signatures[name]
	head, err := io.ReadAll(io.LimitReader(content, s.head))
	return strings.HasPrefix(s.start, string(head)) || regexp.MustCompile(s.pattern).Match(head), err
}

// CheckOwnFiles returns a param.Invalid error if an output has a file that Parley has not written under one of the
// names, which are FoldsFile or among ResultFiles. open opens a file of the output. It is nil for a directory.
func CheckOwnFiles(output string, open func(name string) (io.ReadCloser, error), names ...string) error {
	if open == nil {
		open = func(name string) (io.ReadCloser, error) { return openRegular(filepath.Join(output, name)) }
	}
	for _, name := range names {
		path := strings.TrimRight(output, "/") + "/" + name
		f, err := open(name)
		if errors.Is(err, fs.ErrNotExist) || param.KindOf(err) == param.Invalid { // S3 may deny access to a missing key
			continue
		}
		own := false
		if err == nil {
			own, err = isOwn(name, f)
			f.Close() // read only
		}
		if err != nil {
			return param.Errorf(param.Invalid, "%s would be replaced, and cannot be read: %w: choose another output",
				path, param.WithoutPath(err))
		}
		if !own {
			return InTheWay(path)
		}
	}
	return nil
}

// openRegular opens a regular file. Anything else counts as missing, since it has no content that a job could destroy.
func openRegular(path string) (io.ReadCloser, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil, fs.ErrNotExist
	}
	return os.Open(path)
}

// modelFile matches the names of the files of a model.
const modelFile = `^((model|transform|baseline|inference|objective)\.json|vocabulary\.txt|code\.zip|` +
	`(params(-\d+)?|covariance|hessian|users)\.safetensors)$`

// IsVersionFile reports whether the directory of a version may have a file of this name. One that has no such file is
// no version, nor what is left of one.
func IsVersionFile(name string) bool {
	return name == FoldsFile || slices.Contains(ResultFiles, name) || regexp.MustCompile(modelFile).MatchString(name)
}

// InTheWay returns the error for a user's file at a path that an output needs.
func InTheWay(path string) error {
	return param.Errorf(param.Invalid, "%s is in the way: Parley has not written it, so it does not replace it: "+
		"choose another output, or move it", path)
}
