package datashard

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/parquet-go/parquet-go"

	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/plan"
)

// trainers are datasets of one source that get rows from each other. Their addresses are "0", "1", ….
type trainers struct {
	t    *testing.T
	all  []*Scanner
	dead sync.Map     // of addresses
	sent atomic.Int64 // bytes of rows
}

func newTrainers(t *testing.T, source Source, n int, splitBytes int64) *trainers {
	c := &trainers{t: t}
	for range n {
		d, err := Start(t.Context(), source, Options{Peers: c.fetch, Trainers: func() int { return n }, CacheBytes: -1, MemoryLimit: 20_000, TempDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		d.listing.sizes.Split, d.listing.sizes.Chunk = splitBytes, 3000
		t.Cleanup(func() { _ = d.Close() })
		c.all = append(c.all, d)
	}
	return c
}

func (c *trainers) fetch(_ context.Context, holder string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
	if _, dead := c.dead.Load(holder); dead {
		return nil, nil
	}
	e, err := c.all[holder[0]-'0'].splits.Extent(r, buffer)
	if err == nil {
		c.sent.Add(int64(len(e.Data)))
	}
	return e, err
}

// scan deals the units in turn, and has the first trainer assemble them.
func (c *trainers) scan() (*ScanResult, error) {
	ctx := c.t.Context()
	listing, err := c.all[0].listing.Divide(ctx)
	if err != nil {
		return nil, err
	}
	results := make([][]byte, listing.ScanUnits())
	for i := range results {
		n := (i + 1) % len(c.all)
		if results[i], err = c.all[n].ScanUnit(ctx, listing, i, fmt.Sprint(n)); err != nil {
			return nil, err
		}
	}
	return c.all[0].Assemble(ctx, listing, results, "0")
}

func (c *trainers) use(m *plan.Manifest) {
	for _, d := range c.all {
		if err := use(d, m); err != nil {
			c.t.Fatal(err)
		}
	}
}

// describe scans and fits, each unit on another trainer.
func (c *trainers) describe() *plan.Manifest {
	c.t.Helper()
	scan, err := c.scan()
	if err != nil {
		c.t.Fatal(err)
	}
	m := scan.Manifest
	if !scan.NeedsFit() {
		c.use(m)
		return m
	}
	findings, err := datastats.New("", c.all[0].source.Spec, m)
	for i := 0; err == nil && i < m.FitUnits(); i++ {
		fitter, failed := c.all[i%len(c.all)].Fitter(c.t.Context(), m)
		if failed != nil {
			c.t.Fatal(failed)
		}
		var part *datastats.UnitStats
		if part, err = fitter.Fit(c.t.Context(), plan.Unit{Number: i}, 100); err == nil {
			err = findings.Add(part)
		}
	}
	if err == nil {
		m, err = findings.Train(m)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.use(m)
	return m
}

// decoders returns how many trainers have decoded a split.
func (c *trainers) decoders(s plan.Split) (n int) {
	for _, d := range c.all {
		if d.splits.Decoded(s.SplitID) {
			n++
		}
	}
	return n
}

type saleRow struct {
	Label int64    `parquet:"label"`
	Price *float64 `parquet:"price"`
	Shop  string   `parquet:"shop,dict"`
}

func sales(n int) (rows []saleRow) {
	r := rand.New(rand.NewPCG(3, 4))
	for range n {
		row := saleRow{Label: r.Int64N(2), Shop: fmt.Sprint("shop-", r.IntN(40))}
		if price := float64(r.IntN(90_000)) / 8; r.IntN(9) > 0 {
			row.Price = &price
		}
		rows = append(rows, row)
	}
	return rows
}

func salesAs(format string, rows []saleRow) string {
	var b bytes.Buffer
	if format == "parquet" {
		if err := parquet.Write(&b, rows, parquet.MaxRowsPerRowGroup(700)); err != nil {
			panic(err)
		}
		return b.String()
	}
	for _, r := range rows {
		price := ""
		if r.Price != nil {
			price = fmt.Sprint(*r.Price)
		} else if strings.HasPrefix(format, "{") {
			price = "null"
		}
		fmt.Fprintf(&b, format+"\n", r.Label, price, r.Shop)
	}
	return b.String()
}

func salesSpec() fitting.Spec {
	return fitting.Spec{Rules: job.Rules, Label: &job.Label{Column: "label"}}
}

// TestSharedScan: however files are divided and dealt, the manifest and the rows are those that one
// process finds in whole files, and each split is decoded once.
func TestSharedScan(t *testing.T) {
	rows, sparse := sales(3000), generate(3000, 5)
	const header, plain = "label,price,shop\n", "%d,%s,%s"
	const object = `{"label": %d, "price": %s, "shop": "%s"}`
	for name, c := range map[string]struct {
		files   []string
		divided bool
	}{
		"libsvm":            {[]string{"x.svm", "# head\n\n" + strings.TrimSuffix(strings.ReplaceAll(sparse, "\n-1", "\r\n\n-1"), "\n")}, true},
		"libsvm, mixed":     {layouts(sparse)["mixed"], true},
		"vw":                {[]string{"x.vw", salesAs("%d |p x%s |s %s", rows)}, true},
		"csv":               {[]string{"x.csv", header + salesAs(plain, rows)}, true},
		"csv, other orders": {[]string{"a.csv", "\n", "b.csv", header + salesAs(plain, rows[:900]), "c.csv.gz", gzipped("shop,label,price\n" + salesAs("%[3]s,%[1]d,%[2]s", rows[900:]))}, true},
		"csv, quotes":       {[]string{"x.csv", header + salesAs(`%d,%s,"%s`+"\n"+`"`, rows)}, false},
		"spaces":            {[]string{"x.txt", "# label price shop\n" + salesAs("%d %s s%s", rows) + "# the end\n"}, true},
		"spaces, aligned":   {[]string{"x", "label  price  shop\n" + salesAs("%5d %8s0\ts%s ", rows)}, true},
		"jsonl, late field": {[]string{"x.jsonl", salesAs(object, rows[:2900]) + salesAs(`{"late": 1, `+object[1:], rows[2900:])}, true},
		"parquet":           {[]string{"a.parquet", salesAs("parquet", rows[:2500]), "b.parquet", salesAs("parquet", rows[2500:])}, true},
	} {
		t.Run(name, func(t *testing.T) {
			source := Source{Path: job.Location(write(t, c.files...)), Spec: salesSpec()}
			if strings.HasPrefix(name, "libsvm") || name == "vw" {
				source.Spec.Label = nil
			}
			alone := openAs(t, source, Options{})
			want := manifestOf(t, alone)
			cluster := newTrainers(t, source, 3, 7001)
			got := cluster.describe()
			if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(plan.Manifest{}, "Splits")); diff != "" {
				t.Errorf("(-alone +shared)\n%s", diff)
			}
			if divided := len(got.Splits) > len(got.Files); divided != c.divided {
				t.Errorf("%d files have %d splits", len(got.Files), len(got.Splits))
			}
			cluster.sent.Store(0)
			checkSameRows(t, alone, cluster.all[1])
			size := int64(0)
			for _, f := range got.Files {
				size += f.Bytes
			}
			if sent := cluster.sent.Load(); sent > 3*size {
				t.Errorf("%d bytes were sent for rows of %d", sent, size)
			}
			for _, s := range got.Splits {
				if n := cluster.decoders(s); n != 1 {
					t.Errorf("%d trainers have decoded %+v", n, s)
				}
			}
			cluster.dead.Store("1", true)
			checkSameRows(t, alone, cluster.all[2])
		})
	}
}

// checkSameRows compares all rows of two datasets, and the lines of some.
func checkSameRows(t *testing.T, want, got *Scanner) {
	t.Helper()
	if diff := cmp.Diff(all(t, want), all(t, got)); diff != "" {
		t.Errorf("rows: (-want +got)\n%.2000s", diff)
	}
	for row := int64(0); row < want.last.Manifest().Rows; row += 271 {
		wantFile, wantLine, _ := want.last.Place(t.Context(), row)
		if file, line, err := got.last.Place(t.Context(), row); file != wantFile || line != wantLine || err != nil {
			t.Errorf("row %d is at %s:%d, not %s:%d (%v)", row, file, line, wantFile, wantLine, err)
		}
	}
}

// TestScannedAgain: a file whose quotes begin after its head is scanned again as a whole, and so is one
// whose separator is not that of the first file.
func TestScannedAgain(t *testing.T) {
	early := strings.Repeat(salesAs("%d,%s,%s"+strings.Repeat("x", 500), sales(100)), 21)
	source := Source{Path: job.Location(write(t, "x.csv", "label,price,shop\n"+early+salesAs(`%d,%s,"%s`+strings.Repeat("\n1,2,x", 20)+`"`, sales(400)))), Spec: salesSpec()}
	alone, cluster := openAs(t, source, Options{}), newTrainers(t, source, 3, 300_000)
	want, got := manifestOf(t, alone), cluster.describe()
	if got.Rows != 2500 || got.SHA256 != want.SHA256 || len(got.Splits) != 1 || got.Splits[0].Separator != ',' {
		t.Errorf("%d rows in the splits %+v", got.Rows, got.Splits)
	}
	checkSameRows(t, alone, cluster.all[1])

	source.Path = job.Location(write(t, "a.csv", "label,x\n1,2\n", "b.csv", "label;x\n0;3\n"))
	_, opening := Open(t.Context(), source, Options{})
	if _, err := newTrainers(t, source, 3, 20_000).scan(); err == nil || opening == nil || err.Error() != opening.Error() {
		t.Errorf("two separators: %v, and in one process %v", err, opening)
	}
}

// TestSameRowsInEveryFormat: typed columns give the features of their text, and the same data hash
// however they are cut into files.
func TestSameRowsInEveryFormat(t *testing.T) {
	rows := sales(3000)
	text := openAs(t, Source{Path: job.Location(write(t, "x.csv", "label,price,shop\n"+salesAs("%d,%s,%s", rows))), Spec: salesSpec()}, Options{})
	hashes := map[string]bool{manifestOf(t, text).SHA256: true}
	for _, cut := range []int{1, 512, 1777} {
		typed := openAs(t, Source{Path: job.Location(write(t, "a.parquet", salesAs("parquet", rows[:cut]), "b.parquet", salesAs("parquet", rows[cut:]))), Spec: salesSpec()}, Options{})
		hashes[manifestOf(t, typed).SHA256] = true
		if diff := cmp.Diff(all(t, text), all(t, typed)); diff != "" {
			t.Errorf("cut at %d: (-csv +parquet)\n%.2000s", cut, diff)
		}
	}
	rows[5], rows[2000] = rows[2000], rows[5]
	swapped := manifestOf(t, openAs(t, Source{Path: job.Location(write(t, "a.parquet", salesAs("parquet", rows))), Spec: salesSpec()}, Options{}))
	if len(hashes) != 1 || hashes[swapped.SHA256] {
		t.Errorf("the hashes are %v, and %s with two rows swapped", hashes, swapped.SHA256)
	}
}

// TestHashOfLongNumbers: only the current rules take numbers by their bits, and only those with many decimals.
func TestHashOfLongNumbers(t *testing.T) {
	for price, long := range map[float64]bool{-1.234567: false, 1e-6: false, 1.2345678: true, float64(float32(0.1)): true} {
		rows, spec := sales(3), salesSpec()
		rows[1].Price = &price
		hashOf := func(name, data string) string {
			return manifestOf(t, openAs(t, Source{Path: job.Location(write(t, name, data)), Spec: spec}, Options{})).SHA256
		}
		for _, spec.Rules = range []compat.DataRules{4, job.Rules} {
			same := hashOf("x.csv", "label,price,shop\n"+salesAs("%d,%s,%s", rows)) == hashOf("x.parquet", salesAs("parquet", rows))
			if want := !long || spec.Rules == 4; same != want {
				t.Errorf("%v under rules %d: csv and Parquet have the same hash: %v", price, spec.Rules, same)
			}
		}
	}
}

// TestSplitErrors: errors in a later split name the line of the file, and a file that changes is noticed
// both by its holder and by a trainer that decodes it again.
func TestSplitErrors(t *testing.T) {
	text := generate(3000, 6)
	long := newTrainers(t, Source{Path: job.Location(write(t, "x.svm", text+"1"+strings.Repeat(" 1:1", 2000)+"\n"))}, 2, 7001)
	for _, d := range long.all {
		d.listing.sizes.Line = 4000
	}
	if _, err := long.scan(); err == nil || !strings.Contains(err.Error(), "x.svm:3001: the line is longer than 4000 bytes") {
		t.Errorf("a long line: %v", err)
	}

	dir := write(t, "x.svm", text)
	cluster := newTrainers(t, Source{Path: job.Location(dir)}, 2, 7001)
	m := cluster.describe()
	if err := os.WriteFile(filepath.Join(dir, "x.svm"), []byte(strings.Replace(text, ":", ";", 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"x.svm:1: the file has changed since it was scanned", "x.svm: the file has changed since it was scanned, or differs between nodes"} {
		if _, err := cluster.all[0].last.Load(t.Context(), 0, nil); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		cluster.dead.Store(m.Splits[0].Holder, true)
	}
}

// TestGrowsWhileScanned: the splits of a file are ranges of its listed size, so it must not have another.
func TestGrowsWhileScanned(t *testing.T) {
	text := generate(3000, 7)
	dir := write(t, "x.svm", text)
	cluster := newTrainers(t, Source{Path: job.Location(dir)}, 2, 7001)
	if err := os.WriteFile(filepath.Join(dir, "x.svm"), []byte(text+text), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.scan(); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "since it was listed") {
		t.Error(err)
	}
}
