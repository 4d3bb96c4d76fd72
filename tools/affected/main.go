// Command affected lists the checks that a change can affect, for scripts/test.sh --changed.
//
//	go -C tools run -trimpath ./affected [REV]
//
// The change is everything that differs from the last common ancestor of REV and HEAD: commits, staged and unstaged
// edits, and untracked files. REV is origin/main by default, or main in a repository without that.
//
// Each line of the output has a target, a tab, and the reason why it is selected. A target is the directory of a Go
// package, such as ./ps, or one of the steps in rules.go, or the word "everything".
package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) > 2 {
		fmt.Fprintln(os.Stderr, "usage: affected [REV]")
		os.Exit(2)
	}
	if err := run(os.Stdout, ".", strings.Join(os.Args[1:], "")); err != nil {
		fmt.Fprintln(os.Stderr, "affected:", err)
		os.Exit(1)
	}
}

// run prints the targets of the repository that contains dir.
func run(out io.Writer, dir, revision string) error {
	repo, err := openRepository(dir)
	if err != nil {
		return err
	}
	changed, err := repo.changedFiles(revision)
	if err != nil {
		return err
	}
	files, err := repo.files()
	if err != nil {
		return err
	}
	tree, err := readTree(os.DirFS(repo.root), files)
	if err != nil {
		return err
	}
	reasons := tree.affectedBy(changed)
	for _, target := range slices.Sorted(maps.Keys(reasons)) {
		if _, err := fmt.Fprintf(out, "%s\t%s\n", target, reasons[target]); err != nil {
			return err
		}
	}
	return nil
}
