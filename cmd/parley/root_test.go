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

func TestUnknownFlagsSuggestJobKeys(t *testing.T) {
	const hint = "; job settings are given as key=value: did you mean "
	for _, c := range []struct{ command, flag, want string }{
		{"train", "--lr", hint + "optimizer.rate?"},
		{"train", "--epochs", hint + "run.epochs?"},
		{"train", "--run.epochs", hint + "run.epochs?"},
		{"tune", "--learning-rate", hint + "optimizer.rate?"},
		{"train", "--fast", ""},
		{"status", "--lr", ""},
	} {
		root := rootCommand()
		root.SetArgs([]string{c.command, c.flag + "=1"})
		want := "unknown flag: " + c.flag + c.want + " (see parley " + c.command + " --help)"
		if err := root.Execute(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
