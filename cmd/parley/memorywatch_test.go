package main

import (
	"strings"
	"testing"

	"parley/node/exit"
)

func TestAwaitFullMemory(t *testing.T) {
	if err := awaitFullMemory(func() (int64, int64) { return 1e12, 0 }); err != nil {
		t.Errorf("without a limit: %v", err)
	}
	for limit, want := range map[int64]string{1e9: "960 of the 1000 MB", 64e9: "63800 of the 64000 MB"} {
		used := limit - 240e6
		err := awaitFullMemory(func() (int64, int64) {
			used += 20e6
			return used, limit
		})
		if exit.Code(err) != exit.Failed || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
