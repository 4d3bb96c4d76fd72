//go:build !race

package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

// TestLargePages: asking for large pages takes no memory, also when a part of the heap was used and is
// free again. In a container with a small limit the process would be killed.
func TestLargePages(t *testing.T) {
	const alone = "PARLEY_TEST_ALONE" // in a process of its own, because other tests have used the heap
	if os.Getenv(alone) == "" {
		c := exec.Command(os.Args[0], "-test.run=^TestLargePages$")
		c.Env = append(os.Environ(), alone+"=1")
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	used := make([]byte, 32<<20)
	for i := 0; i < len(used); i += 4096 {
		used[i] = 1
	}
	runtime.KeepAlive(used)
	runtime.GC()
	before := residentPages(t)
	useLargePages(4 * maxHugeHeap)
	if grown := (residentPages(t) - before) * os.Getpagesize() >> 20; grown > 200 {
		t.Errorf("it takes %d MB", grown)
	}
}

func residentPages(t *testing.T) (pages int) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/statm")
	if err == nil {
		_, err = fmt.Sscan(string(text), new(int), &pages)
	}
	if err != nil {
		t.Fatal(err)
	}
	return pages
}
