// Package permit restricts the files and URLs that jobs may read and write on a node (--data-roots,
// --outputs). Its main type is Policy. The agent checks it before it accesses any location that a job names.
//
// Paths are compared after resolving symbolic links, and URLs by scheme, host and whole path segments. A
// Policy is safe for concurrent use.
package permit

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Policy lists the locations that jobs may access. Its fields must not change while it is in use. A nil Policy
// allows everything.
type Policy struct {
	// Reads and Writes are the directories and URLs below which jobs may read and write. nil allows
	// every place, and an empty list none.
	Reads, Writes []string
	// Never are directories in which jobs may do neither, whatever the lists say.
	Never []string
}

// Read returns an error if jobs may not read a file, directory, glob or URL. It names the place.
func (p *Policy) Read(place string) error {
	if p == nil {
		return nil
	}
	_, _, err := p.check(place, p.Reads, "read", "--data-roots")
	return err
}

// Write returns an error if jobs may not write to a directory, file or URL. It names the place.
func (p *Policy) Write(place string) error {
	if p == nil {
		return nil
	}
	if slices.Contains(strings.Split(place, "/"), "..") { // after a symbolic link, .. leads elsewhere than it seems
		return param.Errorf(param.Invalid, "%s: the path must not contain ..: specify the directory directly", redacted(place))
	}
	_, _, err := p.check(place, p.Writes, "write to", "--outputs")
	return err
}

// Also returns a Policy that also allows reading below root, which is a directory or URL.
func (p *Policy) Also(root string) *Policy {
	if p == nil || p.Reads == nil {
		return p
	}
	return &Policy{Reads: append(slices.Clip(p.Reads), root), Writes: p.Writes, Never: p.Never}
}

// ForModels returns the Policy for reading models, which may also be where jobs write them.
func (p *Policy) ForModels() *Policy {
	if p == nil || p.Reads == nil {
		return p
	}
	return &Policy{Reads: append(slices.Clip(p.Reads), p.Writes...), Writes: p.Writes, Never: p.Never}
}

// Missing reports whether an absolute path, or the directory in which a glob begins, does not exist. It is false for
// whatever jobs may not read, so that they learn nothing about it.
func (p *Policy) Missing(path string) bool {
	if at := strings.IndexAny(path, `*?[\`); at >= 0 {
		path = filepath.Dir(path[:at])
	}
	_, err := os.Stat(path)
	return filepath.IsAbs(path) && os.IsNotExist(err) && p.Read(path) == nil
}

// Open opens a file of this machine if jobs may read it. Links that are put into the path meanwhile
// do not lead out of the allowed directories.
func (p *Policy) Open(path string) (*os.File, error) {
	if p == nil {
		return os.Open(path)
	}
	real, root, err := p.check(path, p.Reads, "read", "--data-roots")
	switch {
	case err != nil:
		return nil, err
	case root == "":
		return os.Open(real)
	case real == root: // the list names the file itself
		root = filepath.Dir(root)
	}
	folder, err := os.OpenRoot(root)
	if err != nil {
		return nil, err
	}
	defer folder.Close() // read only
	name, err := filepath.Rel(root, real)
	if err != nil {
		return nil, err
	}
	return folder.Open(name)
}

// check returns the resolved path and the root that contains it, which is "" if everything is allowed.
func (p *Policy) check(place string, roots []string, verb, flag string) (real, root string, err error) {
	if isURL.MatchString(place) {
		return place, "", p.checkURL(place, roots, verb, flag)
	}
	if real, err = resolve(place); err != nil {
		return "", "", err
	}
	if p.IsForbidden(real) {
		return "", "", param.Errorf(param.Invalid, "%s: contains the node's secrets, which jobs may not %s: use another location", place, verb)
	}
	if roots == nil {
		return real, "", nil
	}
	for _, r := range roots {
		if isURL.MatchString(r) {
			continue
		}
		if root, err = resolve(r); err == nil && below(real, root) {
			return real, root, nil
		}
	}
	return "", "", notAllowedError(place, roots, verb, flag)
}

// IsForbidden reports whether a path leads into a directory in which jobs may touch nothing.
func (p *Policy) IsForbidden(path string) bool {
	real, err := resolve(path)
	return err == nil && slices.ContainsFunc(p.Never, func(folder string) bool {
		folder, err := resolve(folder)
		return err == nil && below(real, folder)
	})
}

func notAllowedError(place string, roots []string, verb, flag string) error {
	allowed := "nothing"
	if len(roots) > 0 {
		names := buffer.Map(roots, redacted)
		allowed = "only locations under " + strings.Join(names, " or ")
	}
	return param.Errorf(param.Invalid, "%s: on this node, jobs may %s %s: use an allowed location, or add this one to %s of the node's agent", redacted(place), verb, allowed, flag)
}

// below reports whether path is folder or inside it. Both are absolute and clean.
func below(path, folder string) bool {
	return strings.HasPrefix(strings.TrimRight(path, "/")+"/", strings.TrimRight(folder, "/")+"/")
}

// resolve follows the symbolic links in a path. Elements that do not exist, such as globs, stay as they are.
func resolve(path string) (string, error) {
	at, err := filepath.Abs(path)
	for rest := ""; err == nil; at, rest = filepath.Dir(at), filepath.Join(filepath.Base(at), rest) {
		real, unresolved := filepath.EvalSymlinks(at)
		if unresolved == nil {
			return filepath.Join(real, rest), nil
		}
		// Reject a broken link, since a write through it would create its target. If Lstat finds anything else that
		// EvalSymlinks reported missing, it was created in between, which is no error.
		if info, err := os.Lstat(at); err == nil && (info.Mode()&os.ModeSymlink != 0 || !os.IsNotExist(unresolved)) {
			return "", param.Errorf(param.Invalid, "%s: %s is a broken symbolic link: correct or remove it", path, at)
		}
		if at == filepath.Dir(at) {
			return at, nil
		}
	}
	return "", param.Errorf(param.Invalid, "%s: %w", path, err)
}
