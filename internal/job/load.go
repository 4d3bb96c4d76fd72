package job

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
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
	if slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path))) ||
		!errors.As(err, &faults) || faults[0].Key != "" || strings.HasPrefix(faults[0].Where, "override") {
		return err
	}
	return append(slices.Clip(faults), Fault{Where: printable(path), Text: "a job file is needed; if this is data, parley data profile " + printable(path) + draft}).invalid()
}

// maxBytes bounds a job file. A larger file is probably data.
const maxBytes = 1 << 20

// Load reads the job file at path and applies overrides, each key.path=value. Relative paths in both are resolved
// against the directory of the job file. An error has the kind param.Invalid, and lists all faults. detect may be
// missing or nil.
func Load(path string, overrides []string, detect ...Detector) (*Job, error) {
	text, err := read(path)
	if err != nil {
		return nil, withDataFileHint(path, err)
	}
	return LoadText(path, text, overrides, detect...)
}

// LoadText is Load for the text of the file at path.
func LoadText(path string, text []byte, overrides []string, detect ...Detector) (*Job, error) {
	full, err := filepath.Abs(path)
	if err != nil {
		return nil, unreadable(path, "cannot determine its directory: "+err.Error())
	}
	j, err := parse(path, defaultName(full), text, overrides, true, detect)
	if err != nil {
		return nil, withDataFileHint(path, err)
	}
	folder := filepath.Dir(full)
	for _, p := range j.pathSettings() {
		if *p.path, err = AtHome(*p.path); err != nil {
			return nil, Faults{{Where: printable(path), Key: p.key, Text: err.Error()}}.invalid()
		}
		if !p.isURLOrEmpty() {
			*p.path = resolvePath(folder, *p.path)
		}
	}
	j.Model.resolveCode(folder, j.Output)
	if t := j.Data.Text; t != nil && t.Stop.File != "" {
		if fault := t.Stop.readFile(folder); fault != "" {
			return nil, Faults{{Where: printable(path), Key: stopFileKey, Text: fault}}.invalid()
		}
	}
	return j, nil
}

// Parse is like Load for the text of a job file, but does not resolve paths. name is the file name in messages.
func Parse(name string, text []byte, overrides []string) (*Job, error) {
	j, err := parse(name, defaultName(name), text, overrides, false, nil)
	if err == nil && j.Data.Text != nil && j.Data.Text.Stop.File != "" {
		return nil, Faults{{Where: name, Key: stopFileKey, Text: "is read only by the command line; list its words in data.text.stop.words"}}.invalid()
	}
	return j, err
}

// parse parses and checks a job. ownFiles says that its author may read this machine's files, so that errors may
// describe them. That is not so for a job that was sent to a coordinator.
func parse(file, name string, text []byte, overrides []string, ownFiles bool, detect []Detector) (*Job, error) {
	j, c := parseAndCheck(file, name, text, overrides, detect)
	c.pruneAdvice(func(override string) *checker {
		_, again := parseAndCheck(file, name, text, append(slices.Clip(overrides), override), detect)
		return again
	})
	if c.unseen != nil && len(c.faults) > 0 {
		if !ownFiles {
			c.unseen = fmt.Errorf("%s: no data is found there, so its format is unknown: correct the path or where",
				j.Data.Train.Path)
		}
		_, asTable := parseAndCheck(file, name, text, append(slices.Clip(overrides), "data.train.format=csv"), detect)
		c.blameUnseenData(asTable)
	}
	if err := c.err(); err != nil {
		return nil, err
	}
	defaultPaths(j)
	j.Origin = Origin{string(text), slices.Clone(overrides)}
	return j, nil
}

// parseAndCheck returns a job, which may be nil, and the checker that has its faults.
func parseAndCheck(file, name string, text []byte, overrides []string, detect []Detector) (*Job, *checker) {
	r := newFaultCollector(textSource{name: file, overrides: normalizeOverrides(overrides)})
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
	d := decoder{faultCollector: r, kind: modelKindOf(tree), detect: detect, derived: map[string]string{}}
	d.mapping("", tree, reflect.ValueOf(j).Elem())
	d.applyDefaults(j)
	j.IgnoredKeys = d.ignoredKeys(j)
	c.job(j)
	return j, c
}

// defaultName returns the file name without its extension, or the directory's name if the file is called job. Invalid
// characters become dashes.
func defaultName(path string) string {
	base := filepath.Base(path)
	base = strings.TrimSuffix(base, filepath.Ext(base))
	if folder := filepath.Base(filepath.Dir(path)); base == "job" && cleanName(folder) != "" {
		base = folder
	}
	return cmp.Or(cleanName(base), "job")
}

var notInNames = regexp.MustCompile(`[^\w.-]`)

func cleanName(s string) string {
	s = strings.TrimLeft(notInNames.ReplaceAllString(s, "-"), "._-")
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
	return Faults{{Where: printable(path), Text: text}}.invalid()
}
