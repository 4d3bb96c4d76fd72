package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/runner"
)

func TestDraftProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		report, stop := (&progress{out: &out}).Drafting("sampling", runner.FirstDraftLine)
		time.Sleep(3 * time.Second)
		report("sampling", 0.25)
		time.Sleep(27 * time.Second)
		stop()
		want := "drafting the job: sampling\ndrafting the job: sampling, 25%, about 1m6s left\n"
		if out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}
