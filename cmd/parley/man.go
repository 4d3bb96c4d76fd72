//go:build manpages

package main

import (
	"os"

	"parley/cmd/parley/manpage"
	"parley/node/exit"
)

// With the build tag manpages, this program is the tool that writes the man pages for scripts/package.sh:
//
//	go run -tags manpages ./cmd/parley DIR
//
// It cannot be a program of its own, since none can import the commands from package main.
func init() {
	if len(os.Args) != 2 {
		exitWith(exit.Usagef("give the directory for the man pages"))
	}
	exitWith(manpage.Write(rootCommand(), os.Args[1]))
}
