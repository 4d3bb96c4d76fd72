package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// repository is a work tree of git. All its file names are relative to its root.
type repository struct{ root string }

func openRepository(dir string) (repository, error) {
	root, err := repository{dir}.git("rev-parse", "--show-toplevel")
	return repository{strings.TrimSuffix(root, "\n")}, err
}

func (r repository) git(args ...string) (string, error) {
	var stderr strings.Builder
	c := exec.Command("git", args...)
	c.Dir = r.root
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}

// list returns the distinct names that some git commands print with -z, in order.
func (r repository) list(commands ...[]string) ([]string, error) {
	var names []string
	for _, args := range commands {
		out, err := r.git(args...)
		if err != nil {
			return nil, err
		}
		names = append(names, strings.FieldsFunc(out, func(c rune) bool { return c == 0 })...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// files returns the tracked and untracked files. They include those whose deletion is not staged yet.
func (r repository) files() ([]string, error) {
	return r.list([]string{"ls-files", "-z", "--cached", "--others", "--exclude-standard"})
}

// changedFiles returns the files that differ from the last common ancestor of a revision and HEAD: in HEAD, in the
// index or on the disk. A renamed file counts under both of its names.
func (r repository) changedFiles(revision string) ([]string, error) {
	if revision == "" {
		revision = r.defaultRevision()
	}
	base, err := r.git("merge-base", "--end-of-options", revision, "HEAD")
	if err != nil {
		return nil, fmt.Errorf("%q is no revision that shares its history with HEAD: name another one (%w)", revision, err)
	}
	base = strings.TrimSpace(base)
	diff := func(args ...string) []string {
		return slices.Concat([]string{"diff", "-z", "--name-only", "--no-renames"}, args, []string{"--"})
	}
	untracked := []string{"ls-files", "-z", "--others", "--exclude-standard"}
	return r.list(diff(base, "HEAD"), diff("--cached", base), diff(base), untracked)
}

// defaultRevision prefers origin/main, so that commits on main count until they are pushed.
func (r repository) defaultRevision() string {
	if _, err := r.git("rev-parse", "--verify", "origin/main"); err == nil {
		return "origin/main"
	}
	return "main"
}
