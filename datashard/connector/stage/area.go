package stage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// The output of a command is the file commandFile in a directory whose name begins with commandPrefix.
const (
	commandPrefix = "exec-"
	commandFile   = "rows"
)

// create makes the directory of a local area, and returns the mode of its files.
func (p Area) create() (fs.FileMode, error) {
	err := os.MkdirAll(filepath.Dir(filepath.Clean(p.Dir)), 0o755)
	if err == nil {
		err = os.MkdirAll(p.Dir, 0o700)
	}
	if err != nil {
		return 0, param.Errorf(param.Invalid, "data.stage: %w", err)
	}
	return datafile.PrivateMode(p.Dir), nil
}

// admitReaders opens a new private directory to those who can read files of this mode.
func admitReaders(dir string, mode fs.FileMode) error {
	info, err := os.Stat(dir)
	if err != nil || mode == 0o600 {
		return err
	}
	return os.Chmod(dir, info.Mode()|mode|mode&0o444>>2)
}

// Run runs a command of the shell, and returns the file with its standard output. What the
// command says on standard error is in the error if it fails.
func (p Area) Run(ctx context.Context, command string) (file string, err error) {
	if p.isRemote() {
		return p.runRemote(ctx, command)
	}
	mode, err := p.create()
	if err != nil {
		return "", err
	}
	folder, err := os.MkdirTemp(p.Dir, commandPrefix)
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(folder)
		}
	}()
	if err := admitReaders(folder, mode); err != nil {
		return "", err
	}
	file = filepath.Join(folder, commandFile)
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return "", err
	}
	var said bytes.Buffer
	c := exec.CommandContext(ctx, "sh", "-c", command)
	c.Stdout, c.Stderr, c.WaitDelay = out, &said, time.Second
	err = cmp.Or(c.Run(), out.Close())
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case err != nil:
		return "", param.Errorf(param.Invalid, "exec:%s: %w: %s", job.Program(command), err, lastLine(said.String()))
	}
	p.trim(folder)
	return file, nil
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// trim evicts directories of a local area.
func (p Area) trim(keep string) {
	entries, err := os.ReadDir(p.Dir)
	if err != nil {
		return // it is tried again with the next rows
	}
	usage := map[string]usageRecord{}
	for _, e := range entries {
		path := filepath.Join(p.Dir, e.Name())
		info, err := e.Info()
		if err == nil && e.IsDir() && isStaged(e.Name()) {
			usage[path] = usageRecord{sizeOf(path), info.ModTime()}
		}
	}
	p.evict(usage, keep, os.RemoveAll)
}

// evict removes the least recently used directories but keep, until the area is within its limit.
func (p Area) evict(usage map[string]usageRecord, keep string, remove func(folder string) error) {
	var total int64
	for _, u := range usage {
		total += u.Bytes
	}
	older := func(a, b string) int { return cmp.Or(usage[a].Used.Compare(usage[b].Used), cmp.Compare(a, b)) }
	for _, folder := range slices.SortedFunc(maps.Keys(usage), older) {
		if total > p.Limit && folder != keep && remove(folder) == nil {
			total -= usage[folder].Bytes
		}
	}
}

// staged matches the paths that Ensure and Run return, relative to the area's directory.
var staged = regexp.MustCompile(`^([0-9a-f]{12}-[A-Z2-7]{8}/?|exec-[0-9]+(-[A-Z2-7]{8})?/rows)$`)

// Wrote reports whether a path below dir has the form of those that Ensure and Run return, on any node. Such a path has
// a random component, so it cannot be guessed.
func Wrote(dir, path string) bool {
	if !strings.Contains(dir, "://") {
		dir = filepath.Clean(dir)
	}
	rest, in := strings.CutPrefix(path, strings.TrimRight(dir, "/")+"/")
	return in && staged.MatchString(rest)
}

// isStaged reports whether Ensure or Run has created the directory of this name, so that it may be deleted.
func isStaged(name string) bool {
	return staged.MatchString(name+"/") || staged.MatchString(name+"/"+commandFile)
}

func sizeOf(folder string) (n int64) {
	err := filepath.WalkDir(folder, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && !d.IsDir() {
			n += info.Size()
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) { // somebody else has removed it
		return 0
	}
	return n
}
