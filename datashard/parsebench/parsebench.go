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
	CSV    Speed `json:"csv"`  // to numbers
	Text   Speed `json:"text"` // words counted into a vocabulary
	// Cache reads blocks of parsed rows from disk, by the bytes of the rows.
	Cache Bandwidth `json:"cache"`
	// Scan finds the rows of libsvm text in a file and hashes them, on all cores.
	Scan Bandwidth `json:"scan"`
	// Build parses libsvm text and writes the cache, as the time that parsing alone
	// takes.
	Build float64 `json:"cache_build_ratio"`
	// Cores is how much faster all cores parse libsvm text than one.
	Cores Scaling `json:"cores"`
}

// Scaling compares one core with all.
type Scaling struct {
	Cores int     `json:"cores"`
	Ratio float64 `json:"ratio"`
}

// sample is the time that is measured at a time; the best of rounds counts, as
// whatever disturbs makes it slower.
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

// alternate measures ways to do the same with so many bytes, in turn, and returns
// the best rate of each in bytes a second of the clock that is given.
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

// cpuTime is the time that this process has had on all cores, the garbage
// collector's too. What runs on one core is measured by it: other programs then
// count for little.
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
