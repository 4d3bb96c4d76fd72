package datashard

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// changes are what may happen to a file while a job reads it. Its 200 rows are of
// the same length, in a file of a line each from line 2 on.
var changes = []struct {
	name string
	do   func(path, text string) error
	want string // of reading the rows behind the change; empty is none
}{
	{"overwritten", func(path, text string) error {
		return os.WriteFile(path, []byte(text[:len(text)/2]+strings.Repeat("7", len(text)-len(text)/2)), 0o644)
	},
		":2: the file has changed since it was scanned, in the 200 rows from here on: do not modify it while a job reads it, and restart the job"},
	{"other row", func(path, text string) error {
		return os.WriteFile(path, []byte(strings.Replace(text, "0,150\n", "1,150\n", 1)), 0o644)
	}, ":2: the file has changed since it was scanned, in the 200 rows from here on: do not modify it while a job reads it, and restart the job"},
	{"row gone", func(path, text string) error {
		return os.WriteFile(path, []byte(strings.Replace(text, "0,150\n", "", 1)), 0o644)
	},
		": was truncated after it was opened: do not modify it while a job reads it, and restart the job"},
	{"truncated", func(path, text string) error { return os.Truncate(path, int64(len(text)-1)) },
		": was truncated after it was opened: do not modify it while a job reads it, and restart the job"},
	{"emptied", func(path, _ string) error { return os.Truncate(path, 0) },
		": was truncated after it was opened: do not modify it while a job reads it, and restart the job"},
	{"appended", func(path, text string) error { return os.WriteFile(path, []byte(text+"1,1\n"), 0o644) }, ""},
	{"touched", func(path, text string) error { return os.WriteFile(path, []byte(text), 0o644) }, ""},
	{"removed", func(path, _ string) error { return os.Remove(path) }, ""},
	{"replaced", func(path, text string) error {
		if err := os.WriteFile(path+".new", []byte(strings.ReplaceAll(text, "0,", "1,")), 0o644); err != nil {
			return err
		}
		return os.Rename(path+".new", path)
	}, ""}, // an open file keeps its content
}

// changing is a csv of 200 rows.
func changing() string {
	var b strings.Builder
	b.WriteString("y,x\n")
	for i := range 200 {
		b.WriteString("0," + string(rune('1'+i/100)) + string(rune('0'+i/10%10)) + string(rune('0'+i%10)) + "\n")
	}
	return b.String()
}

// TestChanged changes a file between the steps of a job. The step that reads its
// rows tells: nothing is trained on half.
func TestChanged(t *testing.T) {
	for _, c := range changes {
		for _, after := range []string{"scan", "fit"} {
			t.Run(c.name+" after "+after, func(t *testing.T) {
				checkChange(t, "x.csv", changing(), after, c.do, c.want)
			})
			t.Run(c.name+" compressed after "+after, func(t *testing.T) {
				checkChange(t, "x.csv.gz", gzipped(changing()), after, c.do, "") // it was unpacked when it was opened
			})
		}
	}
	t.Run("truncated after open", func(t *testing.T) { // what else happens then is scanned as it is
		checkChange(t, "x.csv", changing(), "open", changes[3].do, changes[3].want)
	})
}

func checkChange(t *testing.T, name, content, after string, change func(path, text string) error, want string) {
	path := filepath.Join(write(t, name, content), name)
	d := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: label(numberX)}, Options{CacheBytes: -1})
	d.listing.sizes.Block = 1
	err := steps(t, d, func(step string) {
		if step != after {
			return
		}
		if err := change(path, content); err != nil {
			t.Fatal(err)
		}
	})
	switch {
	case want == "" && err != nil:
		t.Error(err)
	case want != "" && (err == nil || err.Error() != path+want || param.KindOf(err) != param.Corrupt):
		t.Errorf("\n got %v\nwant %s", err, path+want)
	}
}

// steps does what a job does with its data, and calls done after each step.
func steps(t *testing.T, d *Scanner, done func(step string)) error {
	done("open")
	scan, err := d.Scan(t.Context())
	if err != nil {
		return err
	}
	m := scan.Manifest
	fitter, err := d.Fitter(t.Context(), m)
	if err != nil {
		return err
	}
	done("scan")
	findings, err := datastats.New(plan.SetTrain, d.source.Spec, m)
	if err != nil {
		return err
	}
	for n := range m.FitUnits() {
		part, err := fitter.Fit(t.Context(), plan.Unit{Number: n}, 5)
		if err != nil {
			return err
		}
		if err := findings.Add(part); err != nil {
			return err
		}
	}
	done("fit")
	if m, err = findings.Train(m); err != nil {
		return err
	}
	if err := use(d, m); err != nil {
		return err
	}
	for _, s := range m.Shards {
		if _, err := d.last.Load(t.Context(), s.ID, nil); err != nil {
			return err
		}
	}
	return nil
}

// TestOtherColumns: the names of columns are in no piece, but a node whose files
// have them in another order must not train on the wrong ones.
func TestOtherColumns(t *testing.T) {
	spec := label(numberX, job.Feature{Numeric: "z", Scale: 1, Missing: "mean"})
	source := func(files ...string) Source {
		return Source{Path: job.Location(write(t, files...)), Format: "csv", Spec: spec}
	}
	a, b := "y,x,z\n1,2,3\n", "y,x,z\n0,4,6\n"
	m := manifestOf(t, openAs(t, source("a", a, "b", b), Options{}))
	for _, c := range []struct{ a, b, want string }{
		{a, b, ""},
		{"y,z,x\n1,2,3\n", b, "DIR/a: the header differs from that on the node where it was scanned: give all nodes the same files"},
		{a, "y,z,x\n0,4,6\n", "DIR/b: the header differs from that on the node where it was scanned: give all nodes the same files"},
	} {
		d := openAs(t, source("a", c.a, "b", c.b), Options{})
		err := use(d, m)
		if got := strings.ReplaceAll(fmt.Sprint(err), d.source.Path.Full(), "DIR"); got != cmp.Or(c.want, "<nil>") || err != nil && param.KindOf(err) != param.Corrupt {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
	words := func(vocab string) *Scanner {
		dir := write(t, "x", docword, "vocab", vocab)
		return openAs(t, Source{Path: job.Location(filepath.Join(dir, "x")), Format: "uci-bow", Vocab: job.Location(filepath.Join(dir, "vocab"))}, Options{})
	}
	m, d := manifestOf(t, words("a\nb\nc\n")), words("a\nc\nb\n")
	want := d.source.Path + ": the columns are a, c, b, but a, b, c where it was scanned: give all nodes the same files"
	if err := use(d, m); err == nil || err.Error() != want.Full() || param.KindOf(err) != param.Corrupt {
		t.Errorf("got %v, want %s", err, want)
	}
}
