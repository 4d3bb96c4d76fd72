#!/bin/sh
# Runs a tool of the Go toolchain (the compiler, the linker or vet) with settings that make it faster. The test scripts
# pass it to "go -toolexec". Unlike compiler flags, that keeps the keys of the build cache, so they reuse the packages of
# README's first command.

# These tools are short-lived, so garbage collection is a waste until memory gets short.
export GOGC=off GOMEMLIMIT=2GiB

# go test links without debug information, so a package that is compiled with its tests needs none.
case $* in
*/compile\ *_test.go*)
	compiler=$1
	shift
	set -- "$compiler" -dwarf=false "$@"
	;;
esac

# Tests that run at the same time may have timeouts, so they get the processor first.
exec nice -n 5 "$@"
