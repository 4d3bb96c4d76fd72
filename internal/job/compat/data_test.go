package compat

import (
	"os"
	"regexp"
	"testing"
)

func TestListIsFrozen(t *testing.T) {
	source, err := os.ReadFile("data.go")
	if err != nil {
		t.Fatal(err)
	}
	if n := len(regexp.MustCompile(`DataBehavior = `).FindAll(source, -1)); n > 58 {
		t.Errorf("there are %d behaviors: change the fitter without a new one, since checkpoints have their transform", n)
	}
}
