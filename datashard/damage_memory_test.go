package datashard

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
)

// hugeInput is an input that becomes gigabytes. Its content is head, then either holes
// of a file, which read as NUL bytes, or a packed part again and again: members of
// gzip and frames of zstd may follow each other.
type hugeInput struct {
	name   string
	format string
	spec   fitting.Spec
	head   string
	holes  int64
	part   string
	times  int
	want   string
}

// write makes the file in a directory.
func (h *hugeInput) write(t *testing.T, dir string) string {
	path := filepath.Join(dir, h.name)
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(h.head + strings.Repeat(h.part, h.times)); err != nil {
		t.Fatal(err)
	}
	if h.holes > 0 {
		if err := f.Truncate(h.holes); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

const (
	gigabyte  = 1 << 30
	maxMemory = 400 << 20
)

// TestHuge reads lines of 1 GB and bombs in bounded memory.
func TestHuge(t *testing.T) {
	if testing.Short() {
		t.Skip("reads gigabytes")
	}
	const part = 16 << 20
	same := func(c string) string { return strings.Repeat(c, part) }
	newlines := zstdded(same("\n"))
	const long = "the line is longer than 67108864 bytes: split it, or correct its line endings"
	defer debug.SetGCPercent(debug.SetGCPercent(10)) // the peak should be that of live memory, not of garbage
	var before runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, h := range []hugeInput{
		{name: "x.svm", format: "libsvm", head: "1 1:1\n", holes: gigabyte, want: "x.svm:2: " + long},
		{name: "x.vw", format: "vw", head: "1 | a\n", holes: gigabyte, want: "x.vw:2: " + long},
		{name: "x.txt", format: "text", spec: documentsSpec, holes: gigabyte, want: "x.txt:1: " + long},
		{name: "x.csv", format: "csv", spec: label(numberX), head: "y,x\n1,2\n", holes: gigabyte, want: "x.csv:3: " + long},
		{name: "x.csv.gz", format: "csv", spec: label(numberX), head: gzipped("y,x\n1,\""), part: gzipped(same("\n")), times: 8,
			want: "x.csv.gz:2: the row that begins here is longer than 67108864 bytes: close its quotes, or split it"},
		{name: "x.csv", format: "csv", spec: label(numberX), holes: gigabyte, want: "x.csv:1: is binary data, not csv text in UTF-8: name the columns in the first line"},
		{name: "x.jsonl", format: "jsonl", spec: label(numberX), head: `{"y":1,"x":2}` + "\n", holes: gigabyte, want: "x.jsonl:2: " + long},
		{name: "x.jsonl", format: "jsonl", spec: label(numberX), holes: gigabyte, want: "x.jsonl:1: the line is longer than 67108864 bytes: write one JSON object per line"},
		{name: "docword.txt", format: "uci-bow", holes: gigabyte, want: "docword.txt:1: is longer than 1048576 bytes: is it the right file?"},
		{name: "docword.txt", format: "uci-bow", head: "2147483647\n1\n0\n",
			want: "docword.txt:3: the header declares 2147483647 documents but only 0 counts, so nearly all documents would be empty: correct the header"},
		{name: "x.idx", format: "idx", head: arrayOf(8, []uint32{1 << 31, 1}, ""), holes: 1 << 20, want: "x.idx: ends within row 1048565 of 2147483648, at byte 1048576: copy or download it again"},
		{name: "x.parquet", format: "parquet", holes: gigabyte, want: "x.parquet: is not a Parquet file: correct the file's suffix or the format"},
		{name: "x.arrow", format: "arrow", holes: gigabyte, want: "x.arrow: is not Arrow IPC data: correct the file's suffix or the format"},
		{name: "x.svm.zst", format: "libsvm", part: zstdded(same("a")), times: 64, want: "x.svm.zst:1: " + long},
		{name: "x.csv.gz", format: "csv", spec: label(numberX), head: gzipped("y,x\n"), part: gzipped(same("\n")), times: 16, want: "x.csv.gz: no rows: give data with at least one"},
		{name: "x.svm.zst", format: "libsvm", part: newlines, times: 80, want: fmt.Sprintf(
			"x.svm.zst: decompresses to more than %d bytes, which is implausible for its size: copy or write it again, or decompress it yourself", gigabyte+1024*80*len(newlines))},
	} {
		t.Run(h.name, func(t *testing.T) {
			if raceDetector && h.part != "" {
				t.Skip("the race detector makes minutes of it, and has nothing to find in one goroutine that unpacks")
			}
			h.check(t, before.Sys)
		})
	}
}

// check reads the file, and compares the peak memory of the process with its value before the first input.
func (h *hugeInput) check(t *testing.T, before uint64) {
	dir := t.TempDir()
	path := h.write(t, dir)
	// Buffers of earlier inputs must not count. Those in a sync.Pool survive one collection.
	runtime.GC()
	runtime.GC()
	err := readAll(t, Source{Path: job.Location(path), Format: h.format, Spec: h.spec})
	var after runtime.MemStats
	runtime.ReadMemStats(&after)
	if err == nil || strings.ReplaceAll(err.Error(), dir+"/", "") != h.want || param.KindOf(err) != param.Invalid {
		t.Errorf("\n got %v\nwant %s", err, h.want)
	}
	took := after.Sys - before // Sys never falls, so it is the peak
	t.Logf("took %d MiB of memory", took>>20)
	if took > maxMemory {
		t.Errorf("want at most %d MiB", maxMemory>>20)
	}
}
