package job

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/param"
)

// The keys of what a job writes.
const (
	outputKey      = "output"
	checkpointsKey = "run.checkpoint.to"
	stageKey       = "data.stage"
)

// pathSetting is a job key whose value is a file path or URL.
type pathSetting struct {
	key  string
	path *string
}

// pathSettings returns all file paths and URLs of the job.
func (j *Job) pathSettings() []pathSetting {
	all := append([]pathSetting{{outputKey, &j.Output}, {"model.init", (*string)(&j.Model.Init)},
		{"model.start_from", (*string)(&j.Model.StartFrom)}, {checkpointsKey, &j.Run.Checkpoint.To}, {stageKey, &j.Data.Stage}},
		j.Data.Train.pathSettings("data.train")...)
	if j.Data.Test != nil {
		all = append(all, j.Data.Test.pathSettings("data.test")...)
	}
	return all
}

func (s *Source) pathSettings(at string) []pathSetting {
	return []pathSetting{{at + ".path", (*string)(&s.Path)}, {at + ".labels", (*string)(&s.Labels)}, {at + ".vocab", (*string)(&s.Vocab)}}
}

// isURLOrEmpty reports whether the value needs no base directory: it is a URL, a command, or not set.
func (p pathSetting) isURLOrEmpty() bool {
	_, command := Location(*p.path).Command()
	return *p.path == "" || command || scheme.MatchString(*p.path)
}

// CheckSources rejects data paths that are relative or contain "..": a job that does not come from a
// file has no directory to resolve them against.
func (j *Job) CheckSources() error {
	var faults Faults
	for _, p := range append(j.pathSettings(), j.Model.codeSettings()...) {
		switch {
		case p.isOutput() || p.isURLOrEmpty():
		case !filepath.IsAbs(*p.path):
			faults = append(faults, Fault{Key: p.key,
				Text: "must be an absolute path or a URL, not " + printable(*p.path) + ": there is no job file that it could be relative to"})
		case p.hasDotDot():
			faults = append(faults, p.dotDotFault())
		}
	}
	return faults.invalid()
}

// Confine restricts the job's output paths to the roots, which are directories or URLs. Relative paths
// are resolved against the first root; paths outside all roots are rejected. The job must be valid.
func (j *Job) Confine(roots []string) error {
	var faults Faults
	byDefault := j.Run.Checkpoint.To == DefaultCheckpoints(j.Output)
	stageByDefault := j.Data.Stage == defaultStage(j.Output)
	for _, p := range j.pathSettings() {
		relative := !p.isURLOrEmpty() && !filepath.IsAbs(*p.path)
		switch {
		case !p.isOutput() || *p.path == "" || byDefault && p.key == checkpointsKey || stageByDefault && p.key == stageKey:
		case p.hasDotDot():
			faults = append(faults, p.dotDotFault())
		case isHome(*p.path):
			faults = append(faults, Fault{Key: p.key, Text: "is in a home directory, which a submitted job cannot refer to: give a relative path instead of " + printable(*p.path)})
		case relative && len(roots) > 0:
			*p.path = strings.TrimRight(roots[0], "/") + "/" + *p.path
		case !slices.ContainsFunc(roots, func(root string) bool { return isBelow(*p.path, root) }):
			faults = append(faults, Fault{Key: p.key, Text: printable(*p.path) + " is not below " + strings.Join(roots, " or ") +
				": give a relative path, which is resolved against it, or allow the location with --outputs of the coordinator's agent"})
		}
	}
	if byDefault {
		j.Run.Checkpoint.To = DefaultCheckpoints(j.Output)
	}
	if stageByDefault {
		j.Data.Stage = defaultStage(j.Output)
	}
	return faults.invalid()
}

// isOutput reports whether the job writes to the path.
func (p pathSetting) isOutput() bool {
	return p.key == outputKey || p.key == checkpointsKey || p.key == stageKey
}

func (p pathSetting) hasDotDot() bool { return slices.Contains(strings.Split(*p.path, "/"), "..") }

func (p pathSetting) dotDotFault() Fault {
	return Fault{Key: p.key, Text: "must not contain .., as " + printable(*p.path) + " does: name the directory directly"}
}

// isBelow reports whether a path without ".." is a root or lies below it.
func isBelow(path, root string) bool {
	if !scheme.MatchString(path) {
		path = filepath.Clean(path)
	}
	return strings.HasPrefix(path+"/", strings.TrimRight(root, "/")+"/")
}

// AtHome expands a leading ~ as shells do: ~/a is in the user's home directory, and ~bob/a in that of
// bob, if that user exists. Shells leave a ~ alone after = and in quotes. Other paths are unchanged.
func AtHome(path string) (string, error) {
	name, rest, _ := strings.Cut(path, "/")
	who, found := strings.CutPrefix(name, "~")
	switch {
	case !found:
		return path, nil
	case who != "":
		if u, err := user.Lookup(who); err == nil && u.HomeDir != "" {
			return filepath.Join(u.HomeDir, rest), nil
		}
		return path, nil // names of files may begin with ~
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", param.Errorf(param.Invalid, "%s: cannot determine your home directory (%w): use an absolute path", path, err)
	}
	return filepath.Join(home, rest), nil
}

// isHome reports whether a path begins with the current user's home directory, as ~.
func isHome(path string) bool { return path == "~" || strings.HasPrefix(path, "~/") }
