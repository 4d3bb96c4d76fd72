package main

import (
	"os"

	"parley/runner/survey"
)

// TestMain adds this file to the command, so that the tests of sampling do not need a million rows.
func init() {
	if os.Getenv("PARLEY_TEST_SMALL_SAMPLE") != "" {
		survey.DraftLimit.Rows = 50_000
	}
}
