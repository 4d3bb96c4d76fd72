package main

import (
	"os"

	"parley/internal/net/protocol"
	"parley/runner/survey"
)

// TestMain adds this file to the command, so that tests can change what no flag or job key changes.
func init() {
	// The tests of sampling would otherwise need a million rows.
	if os.Getenv("PARLEY_TEST_SMALL_SAMPLE") != "" {
		survey.DraftLimit.Rows = 50_000
	}
	if os.Getenv("PARLEY_TEST_EARLIER_RELEASE") != "" {
		protocol.Own.Release = "0.0.1"
	}
}
