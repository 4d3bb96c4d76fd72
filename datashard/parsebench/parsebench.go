// Package parsebench measures the parsing throughput on this machine. It compares each of Parley's
// parsers with a naive implementation. parley bench parse calls Run and prints the results. The
// inputs are generated in memory. Everything runs on one core, unless a result says otherwise.
// Calls of Run should not be concurrent, since they would slow each other down.
package parsebench

import (
	"context"
	"os"
	"syscall"
	"time"
)

// Speed is the throughput of a parser in MB/s of text (10^6 bytes), and that of the naive
// implementation in the same run.
type Speed struct {
	MB    float64 `json:"mb_per_s"`
	Naive float64 `json:"naive_mb_per_s"`
}

// Bandwidth is the throughput of a step that has no naive baseline, in GB/s (10^9 bytes).
type Bandwidth struct {
	GB float64 `json:"gb_per_s"`
}

// Results are the figures of a Run.
type Results struct {
	Libsvm Speed `json:"libsvm"`
	VW     Speed `json:"vw"`
	CSV    Speed `json:"csv"`  // including the conversion of cells to numbers
	Text   Speed `json:"text"` // words counted into a vocabulary
	// Cache is the rate at which parsed rows are read from the disk cache, in bytes of parsed rows.
	Cache Bandwidth `json:"cache"`
	// Scan finds the rows of libsvm text in a file and hashes them, on all cores.
	Scan Bandwidth `json:"scan"`
	// Build is the time to parse libsvm text and write it to the cache, divided by the time to parse it.
	Build float64 `json:"cache_build_ratio"`
	// Cores is how much faster all cores parse libsvm text than one.
	Cores Scaling `json:"cores"`
}

// Scaling compares one core with all.
type Scaling struct {
	Cores int     `json:"cores"`
	Ratio float64 `json:"ratio"`
}

// Each benchmark runs for the time sample, in several rounds. The best round counts, since interference can only slow
// one down.
const (
	sample = 300 * time.Millisecond
	rounds = 3
)

// Run measures everything. dir is a directory for temporary files.
func Run(ctx context.Context, dir string) (Results, error) {
	var r Results
	r.Libsvm, r.VW, r.CSV, r.Text = libsvmSpeed(), vwSpeed(), csvSpeed(), textSpeed()
	r.Cores = scaling()
	dir, err := os.MkdirTemp(dir, "parley-bench-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	if r.Cache, r.Build, err = cacheSpeed(dir); err != nil {
		return r, err
	}
	r.Scan, err = scanSpeed(ctx, dir)
	return r, err
}

// alternate benchmarks several implementations of a task that processes the given number of bytes, taking turns between
// them. It returns the best throughput of each, in bytes per second of clock.
func alternate(clock func() time.Duration, bytes int, ways ...func()) []float64 {
	best := make([]float64, len(ways))
	for range rounds {
		for i, way := range ways {
			n, began := 0, clock()
			for clock()-began < sample {
				way()
				n++
			}
			best[i] = max(best[i], float64(n)*float64(bytes)/(clock()-began).Seconds())
		}
	}
	return best
}

// cpuTime returns the CPU time of this process, including garbage collection. Single-core benchmarks use it, so that
// other programs on the machine affect them little.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return wallTime()
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

var start = time.Now()

// wallTime is the time of a clock on the wall, for what runs on all cores.
func wallTime() time.Duration { return time.Since(start) }

func speed(bytes int, ours, naive func()) Speed {
	best := alternate(cpuTime, bytes, ours, naive)
	return Speed{MB: best[0] / 1e6, Naive: best[1] / 1e6}
}
