package datashard

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/shardcache"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// cachedSales is a Parquet file and a cache that trusts new files.
type cachedSales struct {
	*shardcache.Cache
	t         *testing.T
	dir, path string
	diskFull  bool
	decoded   atomic.Bool // since the last open
}

func newCachedSales(t *testing.T, limit int64) *cachedSales {
	if runtime.GOOS != "linux" {
		t.Skip("files have no stamps here")
	}
	dir := t.TempDir()
	cache, err := shardcache.Open(dir, limit, func() time.Time { return time.Now().Add(time.Minute) })
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(write(t, "a.parquet", salesAs("parquet", sales(1200))), "a.parquet")
	return &cachedSales{Cache: cache, t: t, dir: dir, path: path}
}

func (c *cachedSales) File(key string, changed time.Time, need int64, write func(io.Writer) error) (*os.File, int64, error) {
	return c.Cache.File(key, changed, need, func(w io.Writer) error {
		if err := write(w); err != nil || !c.diskFull {
			return err
		}
		return syscall.ENOSPC
	})
}

func (c *cachedSales) open(s Source) *Scanner {
	c.decoded.Store(false)
	s.Path = job.Location(c.path)
	return openAs(c.t, s, Options{Blocks: c, Progress: func() { c.decoded.Store(true) }})
}

// check compares all that a job reads with what it would read without a cache.
func (c *cachedSales) check(name string, cached *Scanner, decodes bool) {
	c.t.Helper()
	read := func(sc *Scanner) []any {
		scan, err := sc.Scan(c.t.Context())
		if err != nil {
			c.t.Fatal(err)
		}
		fitter, err := sc.Fitter(c.t.Context(), scan.Manifest)
		if err != nil {
			c.t.Fatal(err)
		}
		var units [][]byte
		for n := range scan.Manifest.FitUnits() {
			encoded, _, err := fitter.fitEncoded(c.t.Context(), []int{n}, 5, false)
			if err != nil {
				c.t.Fatal(err)
			}
			units = append(units, encoded)
		}
		return []any{units, manifestOf(c.t, sc), all(c.t, sc)}
	}
	if diff := cmp.Diff(read(openAs(c.t, *cached.source, Options{})), read(cached)); diff != "" {
		c.t.Errorf("%s: (-fresh +cached)\n%.2000s", name, diff)
	}
	if c.decoded.Load() != decodes {
		c.t.Errorf("%s: decoded: %v", name, !decodes)
	}
}

// Merged units have the statistics of all their rows, even if the first unit is in the cache.
func TestFitMergedUnits(t *testing.T) {
	sc := newCachedSales(t, 1<<30).open(Source{Spec: salesSpec()})
	scan, err := sc.Scan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fitter, err := sc.Fitter(t.Context(), scan.Manifest)
	if err != nil {
		t.Fatal(err)
	}
	sum := func(groups ...[]int) []byte {
		total, err := datastats.New(plan.SetTrain, sc.source.Spec, scan.Manifest)
		for _, units := range groups {
			encoded, _, fitErr := fitter.fitEncoded(t.Context(), units, 5, false)
			err = errors.Join(err, fitErr, total.Decode(encoded, nil))
		}
		m, trainErr := total.Train(scan.Manifest)
		if err := errors.Join(err, trainErr); err != nil {
			t.Fatal(err)
		}
		return fmt.Appendf(m.Transform, "%v", m.Labels)
	}
	if string(sum([]int{0}, []int{1})) != string(sum([]int{0, 1})) {
		t.Error("merged units have other statistics")
	}
	if n := fitter.MergedUnits(); n != 1 {
		t.Errorf("%d units without text are merged", n)
	}
	wide := fitter.loader.manifest
	for i := range 2000 {
		wide.Kinds[fmt.Sprint(i)] = string(cell.AsNumber)
	}
	if n := fitter.MergedUnits(); n < 2 {
		t.Errorf("%d units of many numbers are merged", n)
	}
	rows := wide.Rows
	wide.Rows = 1 << 20 * int64(wide.FitUnits())
	if n := fitter.MergedUnits(); n != 1 {
		t.Errorf("%d units are merged, although each may have a million categories", n)
	}
	wide.Rows = rows
	sc.source.Spec.Text = new(job.Text)
	if n := fitter.MergedUnits(); n < 2 {
		t.Errorf("%d small units are merged", n)
	}
	fitter.loader.manifest.Folds = new(plan.Folds)
	if n := fitter.MergedUnits(); n != 1 {
		t.Errorf("%d units are merged under data.split", n)
	}
}

// damage flips a bit of each decoded split, in place.
func (c *cachedSales) damage() {
	paths, _ := filepath.Glob(filepath.Join(c.dir, "*", "decoded"))
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			c.t.Fatal(err)
		}
		data[len(data)/2] ^= 1
		if err := os.WriteFile(path, data, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestSecondJobDecodesNothing(t *testing.T) {
	c, s := newCachedSales(t, 1<<30), Source{Spec: salesSpec()}
	c.check("the first job", c.open(s), true)
	before := c.Stats()
	c.check("the second job", c.open(s), false)
	if now := c.Stats(); now.Misses != before.Misses || now.Written != before.Written {
		t.Errorf("the counters went from %+v to %+v", before, now)
	}
	s.Spec.Holdout = 0.3
	c.check("a holdout", c.open(s), false)
	s.Spec.Target, s.Spec.Hash = fitting.ForNumbers, &job.Hash{Bits: 8}
	c.check("another model", c.open(s), false)
	s.Where = "label = 1"
	c.check("a filter", c.open(s), true)
	s.Spec.Hash = nil
	c.check("the same filter", c.open(s), false)
	if err := os.WriteFile(c.path, []byte(salesAs("parquet", sales(1300)[100:])), 0o600); err != nil {
		t.Fatal(err)
	}
	c.check("a changed file", c.open(s), true)
}

func TestSplitCacheFaults(t *testing.T) {
	c, s := newCachedSales(t, 1<<30), Source{Spec: salesSpec()}
	c.diskFull = true
	c.check("a full disk", c.open(s), true)
	c.diskFull = false
	c.check("after a full disk", c.open(s), true)
	c.damage()
	c.check("damage before the job", c.open(s), true)
	if c.Stats().Damaged != 2 { // the rows, and what their strings hold
		t.Errorf("the counters are %+v", c.Stats())
	}
	first, second := c.open(s), c.open(s)
	c.check("after the repair", first, false)
	c.damage()
	c.check("damage during the job", second, true)
	c.open(s)
	running := c.open(s)
	if err := os.RemoveAll(c.dir); err != nil {
		t.Fatal(err)
	}
	c.check("eviction during the job", running, false)

	c = newCachedSales(t, 1000)
	c.open(s)
	c.check("a small cache", c.open(s), true)
}
