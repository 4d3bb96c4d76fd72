package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/internal/job"
)

// setting is a node in the JSON tree of a canonical job. That form has every key, including those that Parley derived.
type setting struct {
	key, path string // key is empty in a list
	value     string // JSON, of a leaf
	children  []*setting
	omitted   bool // of an object: it is left out if all of its children are, and otherwise written as {}
}

// readable undoes what encoding/json escapes for HTML.
var readable = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// readSetting reads valid JSON. Lists of plain values are leaves.
func readSetting(key, path string, text json.RawMessage) *setting {
	s, object := &setting{key: key, path: path}, bytes.HasPrefix(text, []byte("{"))
	if !object && !bytes.HasPrefix(text, []byte("[{")) || len(text) == 2 {
		s.value = readable.Replace(string(text))
		return s
	}
	d := json.NewDecoder(bytes.NewReader(text))
	for d.Token(); d.More(); {
		key, at := "", fmt.Sprintf("%s[%d]", path, len(s.children))
		if object {
			name, _ := d.Token()
			key, _ = name.(string)
			at = strings.TrimPrefix(path+"."+key, ".")
		}
		var value json.RawMessage
		if d.Decode(&value) != nil {
			break
		}
		s.children = append(s.children, readSetting(key, at, value))
	}
	return s
}

// all returns the settings below s, each before its children.
func (s *setting) all() (list []*setting) {
	for _, c := range s.children {
		list = append(append(list, c), c.all()...)
	}
	return list
}

// plainText is what YAML reads as a string without quotes.
var plainText = regexp.MustCompile(`^"[A-Za-z/][\w./+-]*"$`)

func unquoted(text string) string {
	if plainText.MatchString(text) && !slices.Contains(strings.Fields(`"true" "false" "null" "yes" "no" "y" "n"`), strings.ToLower(text)) {
		return text[1 : len(text)-1]
	}
	return text
}

// yaml returns the lines of the children that are not omitted.
func (s *setting) yaml() (lines []string) {
	for _, c := range s.children {
		inner := c.yaml()
		if c.omitted && len(inner) == 0 {
			continue
		}
		key, _ := json.Marshal(c.key)
		for i := range inner {
			inner[i] = "  " + inner[i]
		}
		switch {
		case c.key == "" && len(inner) > 0:
			inner[0] = "-" + inner[0][1:]
		case len(inner) > 0:
			lines = append(lines, unquoted(string(key))+":")
		case c.children != nil:
			lines = append(lines, unquoted(string(key))+": {}")
		default:
			lines = append(lines, unquoted(string(key))+": "+unquoted(c.value))
		}
		lines = append(lines, inner...)
	}
	return lines
}

// joinColumns restores a feature's list of columns, whose canonical form has all but the first in the key more.
func (s *setting) joinColumns() {
	more := slices.IndexFunc(s.children, func(c *setting) bool { return c.key == "more" && strings.HasPrefix(c.value, `["`) })
	for _, c := range s.children {
		if more >= 0 && len(c.value) > 2 && slices.Contains([]string{"numeric", "category", "time", "ignore"}, c.key) {
			c.value = "[" + c.value + "," + s.children[more].value[1:]
		}
	}
}

// omit omits a setting with all that is below it.
func (s *setting) omit() {
	for _, c := range append(s.all(), s) {
		c.omitted = true
	}
}

func (s *setting) file() string { return strings.Join(s.yaml(), "\n") + "\n" }

// jobFile is a job file that was derived from a canonical job.
type jobFile struct {
	root    *setting
	wanted  map[string]string
	parses  int
	Differs []string // settings that the file does not reproduce
}

// maxParses bounds the search for the shortest file, for jobs with thousands of features.
const maxParses = 1000

// newJobFile reconstructs a short job file that parses to the canonical job spec, since the coordinator does not keep
// the original. Omitting a key matters, because Parley then chooses its value, and only the parser knows the outcome.
// So this searches by trial: first from a file without training settings and, if that does not reproduce spec, from one
// with all keys.
func newJobFile(spec []byte) *jobFile {
	f := searchFile(spec, "model", "optimizer", "run", "data.text.")
	if len(f.Differs) > 0 {
		if other := searchFile(spec); len(other.Differs) < len(f.Differs) {
			return other
		}
	}
	return f
}

// searchFile is a greedy search for a job file. It starts without the keys that have one of the prefixes in without. It
// then adds each key that brings the parsed file closer to spec, and drops each whose absence does no harm.
func searchFile(spec []byte, without ...string) *jobFile {
	f := &jobFile{root: readSetting("", "", spec)}
	f.wanted = valuesOf(f.root)
	for _, s := range f.root.all() {
		s.joinColumns()
		s.omitted = slices.ContainsFunc(without, func(prefix string) bool { return strings.HasPrefix(s.path, prefix) }) && s.path != "model.kind"
	}
	f.omitRejected()
	f.Differs, _ = f.differences()
	for changed := true; changed; {
		changed = false
		for _, s := range f.root.all() {
			if f.parses >= maxParses || s.key == "" || s.path == "name" {
				continue
			}
			s.omitted = !s.omitted
			if differs, err := f.differences(); err == nil && (len(differs) < len(f.Differs) || len(differs) == len(f.Differs) && s.omitted) {
				f.Differs, changed = differs, true
			} else {
				s.omitted = !s.omitted
			}
		}
	}
	return f
}

func valuesOf(root *setting) map[string]string {
	values := map[string]string{}
	for _, s := range root.all() {
		if s.children == nil {
			values[s.path] = s.value
		}
	}
	return values
}

// omitRejected omits the keys that a job file may not have: derived ones, and those without effect.
func (f *jobFile) omitRejected() {
	for changed := true; changed; {
		var faults job.Faults
		_, err := f.differences()
		errors.As(err, &faults)
		changed = false
		for _, s := range f.root.all() {
			if !s.omitted && (s.value == "null" || slices.ContainsFunc(faults, func(x job.Fault) bool { return x.Key == s.path })) {
				s.omit()
				changed = true
			}
		}
	}
}

// differences returns the paths at which the parsed file differs from the job.
func (f *jobFile) differences() (paths []string, err error) {
	f.parses++
	j, err := job.Parse("job.yaml", []byte(f.Text()), nil)
	if err != nil {
		return slices.Collect(maps.Keys(f.wanted)), err
	}
	got := valuesOf(readSetting("", "", j.Canonical()))
	for path, value := range f.wanted {
		if got[path] != value {
			paths = append(paths, path)
		}
		delete(got, path)
	}
	return slices.AppendSeq(paths, maps.Keys(got)), nil
}

// Text returns the file as YAML.
func (f *jobFile) Text() string { return f.root.file() }

// redirect gives the file another output, and drops the locations that belong to the old one.
func (f *jobFile) redirect(output string) {
	for _, s := range f.root.all() {
		switch s.path {
		case "output":
			s.value = `"` + output + `"`
		case "run.checkpoint.to", "data.stage":
			s.omitted = true
		}
	}
}
