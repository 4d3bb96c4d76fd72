package job

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"parley/internal/param"
)

// withDataFileHint adds advice to the error of a job file whose name suggests that it is a data file.
func withDataFileHint(path string, err error) error {
	const draft = " --job > job.yaml drafts one, and parley train job.yaml runs it"
	if _, missing := os.Stat(path); missing != nil && !scheme.MatchString(path) {
		return err
	}
	if format := FormatOf(path); format != "" && strings.ToLower(filepath.Ext(path)) != ".json" {
		return unreadable(path, "is "+format+" data, not a job file: parley data profile "+printable(path)+draft)
	}
	var faults Faults
	if slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path))) || !errors.As(err, &faults) || faults[0].Key != "" || strings.HasPrefix(faults[0].Where, "override") {
		return err
	}
	return append(slices.Clip(faults), Fault{Where: printable(path), Text: "a job file is needed; if this is data, parley data profile " + printable(path) + draft}).invalid()
}

// maxBytes bounds a job file. A job is some dozens of lines; a larger file is
// data given in a job's place.
const maxBytes = 1 << 20

// Load reads the job file at path and applies overrides, each key.path=value,
// over it. Paths in the job, those of overrides too, become absolute, relative
// to the directory of the job file; URLs stay as they are. An error is of kind param.Invalid and lists
// every fault of the job. look, if it is given, returns the format of the data behind a URL whose
// name does not tell, or "".
func Load(path string, overrides []string, look ...func(url string) string) (*Job, error) {
	text, err := read(path)
	if err != nil {
		return nil, withDataFileHint(path, err)
	}
	full, err := filepath.Abs(path)
	if err != nil {
		return nil, unreadable(path, "cannot determine its directory: "+err.Error())
	}
	j, err := parse(path, defaultName(full), text, overrides, look...)
	if err != nil {
		return nil, withDataFileHint(path, err)
	}
	folder := filepath.Dir(full)
	for _, p := range j.pathSettings() {
		if *p.path, err = AtHome(*p.path); err != nil {
			return nil, &param.Error{Kind: param.Invalid, Err: Faults{{Where: printable(path), Key: p.key, Text: err.Error()}}}
		}
		if !p.isURLOrEmpty() {
			*p.path = resolvePath(folder, *p.path)
		}
	}
	return j, nil
}

// Parse does what Load does to the text of a job file, and leaves the paths in
// it as they are. Messages call the file name.
func Parse(name string, text []byte, overrides []string) (*Job, error) {
	return parse(name, defaultName(name), text, overrides)
}

func parse(file, name string, text []byte, overrides []string, look ...func(url string) string) (*Job, error) {
	j, c := parseAndCheck(file, name, text, overrides, look)
	c.pruneAdvice(func(override string) *checker {
		_, again := parseAndCheck(file, name, text, append(slices.Clip(overrides), override), look)
		return again
	})
	if err := c.err(); err != nil {
		return nil, err
	}
	defaultPaths(j)
	return j, nil
}

// parseAndCheck returns a job, which may be nil, and the checker that has its faults.
func parseAndCheck(file, name string, text []byte, overrides []string, look []func(url string) string) (*Job, *checker) {
	r := newReport(textSource{name: file, overrides: normalizeOverrides(overrides)})
	c := &checker{faultCollector: r}
	if len(text) > maxBytes {
		r.add(textPosition{}, "", "is larger than 1 MiB, so it is not a job file; give the YAML file that names the data")
		return nil, c
	}
	tree := r.parse(text)
	if tree == nil {
		return nil, c
	}
	r.override(tree)
	j := &Job{Name: name}
	setDefaults(reflect.ValueOf(j).Elem())
	r.at = map[string]textPosition{"": tree.at}
	d := decoder{faultCollector: r, kind: modelKindOf(tree), look: look}
	d.mapping("", tree, reflect.ValueOf(j).Elem())
	d.applyDefaults(j)
	c.job(j)
	return j, c
}

// defaultName returns the name of a job that gives none: that of the file
// without its suffix, or that of the directory when the file is called job.
// Characters that a name may not have become dashes.
func defaultName(path string) string {
	base := filepath.Base(path)
	base = strings.TrimSuffix(base, filepath.Ext(base))
	if folder := filepath.Base(filepath.Dir(path)); base == "job" && cleanName(folder) != "" {
		base = folder
	}
	if name := cleanName(base); name != "" {
		return name
	}
	return "job"
}

func cleanName(s string) string {
	s = strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '_', r == '-':
			return r
		}
		return '-'
	}, s)
	s = strings.TrimLeft(s, "._-")
	return s[:min(len(s), 64)]
}

// resolvePath resolves path against a directory.
func resolvePath(folder, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(folder, path)
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, unreadable(path, "there is no such file; give the path of a job file")
	case errors.Is(err, fs.ErrPermission):
		return nil, unreadable(path, "is not readable by this user; change its permissions")
	case err != nil:
		return nil, unreadable(path, "cannot be opened: "+err.Error())
	}
	defer f.Close() // it is only read
	if info, err := f.Stat(); err == nil && info.IsDir() {
		return nil, unreadable(path, "is a directory; give the path of a job file")
	}
	text, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return nil, unreadable(path, "cannot be read: "+err.Error())
	}
	return text, nil
}

func unreadable(path, text string) error {
	return &param.Error{Kind: param.Invalid, Err: Faults{{Where: printable(path), Text: text}}}
}
