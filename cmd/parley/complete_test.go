package main

import "testing"

// TestCompletionOfAll: every command says what its arguments may be.
func TestCompletionOfAll(t *testing.T) {
	t.Parallel()
	for _, c := range commandsOf(t) {
		if !c.HasSubCommands() && c.ValidArgsFunction == nil && c.ValidArgs == nil {
			t.Errorf("nothing is proposed for the arguments of %s, and files neither ruled out nor in", c.CommandPath())
		}
	}
}
