package access

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var shellSafe = regexp.MustCompile(`^[\w/.+,:@%=[:^ascii:]-]+$`)

// Quoted quotes a word for a shell.
func Quoted(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// ShortPath returns the path relative to the working directory, if that is shorter.
func ShortPath(path string) string {
	if wd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(wd, path); err == nil && len(rel) < len(path) {
			return rel
		}
	}
	return path
}

// SharedPath returns a path as other nodes need it: absolute, unless it is empty or a URL.
func SharedPath(path string) string {
	if whole, err := filepath.Abs(path); err == nil && path != "" && !strings.Contains(path, "://") {
		return whole
	}
	return path
}

// CheckNotInput rejects an output file that is the input, or one that its pattern matches.
func CheckNotInput(flag, out, input string) error {
	written, err := os.Stat(out)
	if err != nil || !written.Mode().IsRegular() {
		return nil
	}
	matches, _ := filepath.Glob(input)
	for _, name := range append(matches, input) {
		if read, err := os.Stat(name); err == nil && os.SameFile(read, written) {
			return fmt.Errorf("%s %s is the input, which would be lost: choose another file", flag, out)
		}
	}
	return nil
}
