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
)

// Run runs a command of the shell, and returns the file with its standard output. What the
// command says on standard error is in the error if it fails.
func (p Area) Run(ctx context.Context, command string) (file string, err error) {
	if p.isRemote() {
		return p.runRemote(ctx, command)
	}
	if err := os.MkdirAll(p.Dir, 0o755); err != nil {
		return "", err
	}
	folder, err := os.MkdirTemp(p.Dir, "exec-")
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(folder)
		}
	}()
	file = filepath.Join(folder, "rows")
	out, err := os.Create(file)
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
		if err == nil && e.IsDir() && isStaged(path) {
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

// isStaged reports whether a directory was created by Ensure or Run, and may therefore be evicted.
func isStaged(folder string) bool {
	if strings.HasPrefix(filepath.Base(folder), "exec-") {
		return true
	}
	_, err := ReadManifest(folder)
	return err == nil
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
