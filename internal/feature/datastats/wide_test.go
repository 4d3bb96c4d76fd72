package datastats

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

func wideManifest(columns int) *plan.Manifest {
	m := &plan.Manifest{Label: "y", Names: []string{"y"}, Read: map[string]string{}}
	for i := range columns {
		name := fmt.Sprintf("c%05d", i)
		m.Names, m.Read[name] = append(m.Names, name), string(cell.AsNumber)
	}
	return m
}

func processorTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// TestWideTableIsNotQuadratic compiles a job for one wide table, and for 100 with a hundredth of its
// columns. That takes about the same processor time, or up to 100 times as much if columns are
// searched for in lists.
func TestWideTableIsNotQuadratic(t *testing.T) {
	const columns, parts = 30_000, 100
	cost := func(tables int) time.Duration {
		m, begin := wideManifest(columns/tables), processorTime(t)
		for range tables {
			if _, err := CompileFor(fitting.Spec{Rules: job.Rules}, m); err != nil {
				t.Fatal(err)
			}
		}
		return processorTime(t) - begin
	}
	if narrow, wide := cost(parts), cost(1); wide > 15*narrow {
		t.Errorf("%d columns take %v in one table, and %v in %d tables", columns, wide, narrow, parts)
	}
}

// TestNewIsLight: the coordinator calls New under its lock, and stalled on very wide tables.
func TestNewIsLight(t *testing.T) {
	const columns = 10_000
	m := wideManifest(columns)
	m.Read = nil
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := New(plan.SetTrain, fitting.Spec{Rules: job.Rules}, m); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / columns; each > 1500 {
		t.Errorf("New allocates %d bytes a column", each)
	}
}
