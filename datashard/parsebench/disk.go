package parsebench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/datashard"
	"parley/datashard/shardcache"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/rows/batch"
)

// The cache benchmark writes and reads this many blocks of blockRows rows. A block has a few hundred KB, as in
// datashard.
const (
	blockRows = 2048
	blocks    = 16
)

// key returns a valid cache key for dataset n.
func key(n int) string { return fmt.Sprintf("%064x", n) }

// cacheSpeed measures reading, and what writing adds to parsing.
func cacheSpeed(dir string) (read Bandwidth, build float64, err error) {
	cache, err := shardcache.Open(dir, 4<<30, time.Now)
	if err != nil {
		return read, 0, err
	}
	t := libsvmText(blockRows)
	rows := new(batch.CSR)
	parse := parser(rows, t)
	n := 0
	best := alternate(cpuTime, len(t), parse, func() {
		parse()
		if e := cache.Put(key(n/blocks), uint64(n%blocks), rows); e != nil {
			err = e
		}
		n++
	})
	build = best[0] / best[1]
	if err != nil || n < blocks {
		return read, build, err
	}
	i := 0
	var spare batch.RowBuffer
	best = alternate(cpuTime, int(rows.Bytes()), func() {
		got, e := cache.Get(key(0), uint64(i%blocks), 0, blockRows, &spare)
		if e != nil || got == nil {
			err = fmt.Errorf("a block that was written is missing: %w", e)
		}
		i++
	})
	return Bandwidth{best[0] / 1e9}, build, err
}

// scanBytes is the size of the file that is scanned.
const scanBytes = 256 << 20

// scanSpeed measures the search for rows in a file that the system has in memory.
func scanSpeed(ctx context.Context, dir string) (Bandwidth, error) {
	path, t := filepath.Join(dir, "a.svm"), libsvmText(10_000)
	file, err := os.Create(path)
	if err != nil {
		return Bandwidth{}, err
	}
	size := 0
	for ; size < scanBytes && err == nil; size += len(t) {
		_, err = file.Write(t)
	}
	if err := cmp.Or(err, file.Close()); err != nil {
		return Bandwidth{}, err
	}
	d, err := datashard.Open(ctx, datashard.Source{Path: job.Location(path), Spec: fitting.Spec{Hash: &job.Hash{Bits: 22}}}, datashard.Options{})
	if err != nil {
		return Bandwidth{}, err
	}
	defer d.Close()
	best := alternate(wallTime, size, func() {
		if _, e := d.Scan(ctx); e != nil {
			err = e
		}
	})
	return Bandwidth{best[0] / 1e9}, err
}
