package main

import (
	"strings"
	"testing"
)

// An empty job ID would select the first job of a cluster.
func TestEmptyArgumentsAreRefused(t *testing.T) {
	for _, args := range [][]string{
		{"wait", ""}, {"wait", "a-1", ""}, {"job", "why", ""}, {"job", "stop", ""}, {"job", "rm", ""}, {"job", "fetch", "", "out"},
		{"resume", ""}, {"model", "rollback", ""}, {"serve", ""},
	} {
		c, rest, err := rootCommand().Find(args)
		if err == nil {
			err = c.ValidateArgs(rest)
		}
		if err == nil || !strings.Contains(err.Error(), "is empty: expected") {
			t.Errorf("%q: got %v", args, err)
		}
	}
}
