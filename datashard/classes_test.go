package datashard

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
)

// TestLabelsOfAFile: names in a file of labels are classes, those of the training data
// whatever the test data has; a map makes one against the rest of them.
func TestLabelsOfAFile(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	rows := write("docword.txt", "3\n2\n2\n1 1 1\n3 2 1\n")
	images := write("images-ubyte", "\x00\x00\x08\x02\x00\x00\x00\x03\x00\x00\x00\x01\x01\x02\x03")
	digits := write("labels-ubyte", "\x00\x00\x08\x01\x00\x00\x00\x03\x07\x03\x07")
	train, test := write("train.txt", "space\natheism\nspace\n"), write("test.txt", "space\nspace\nspace\n")
	others := write("others.txt", "space\nmed\nspace\n")
	rest := &job.Label{Map: map[string]float64{"space": 1, "*": 0}}
	three := &job.Label{Map: map[string]float64{"3": 1, "7": -1}}
	for _, c := range []struct {
		name   string
		source Source
		want   []plan.Label // value, name and rows
		err    string
	}{
		{"names", Source{Path: job.Location(rows), Format: "uci-bow", Labels: job.Location(train)}, []plan.Label{{Value: 0, Name: "atheism", Rows: 1}, {Value: 1, Name: "space", Rows: 2}}, ""},
		{"of other data", Source{Path: job.Location(rows), Format: "uci-bow", Labels: job.Location(test), Classes: job.Location(train)}, []plan.Label{{Value: 1, Name: "space", Rows: 3}}, ""},
		{"unknown", Source{Path: job.Location(rows), Format: "uci-bow", Labels: job.Location(others), Classes: job.Location(train)}, nil, "others.txt:2: label \"med\" is not one of the 2 classes of the training data"},
		{"map", Source{Path: job.Location(rows), Format: "uci-bow", Labels: job.Location(others), Classes: job.Location(train), Spec: fitting.Spec{Label: rest}}, []plan.Label{{Value: 0, Rows: 1}, {Value: 1, Rows: 2}}, ""},
		{"map of numbers", Source{Path: job.Location(images), Format: "idx", Labels: job.Location(digits), Spec: fitting.Spec{Label: three}}, []plan.Label{{Value: -1, Rows: 2}, {Value: 1, Rows: 1}}, ""},
		{"not in map", Source{Path: job.Location(rows), Format: "uci-bow", Labels: job.Location(train), Spec: fitting.Spec{Label: three}}, nil, "train.txt:1: label \"space\" is not in data.label.map: add it, or add * for all other labels"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, err := Open(t.Context(), c.source, Options{})
			if err != nil {
				if got := strings.TrimPrefix(err.Error(), dir+"/"); got != c.err {
					t.Errorf("%s, want %s", got, c.err)
				}
				return
			}
			defer d.Close()
			m, err := described(d.Describe(t.Context()))
			if err != nil {
				t.Fatal(err)
			}
			for i := range m.Labels {
				m.Labels[i].File, m.Labels[i].Line = 0, 0
			}
			if diff := cmp.Diff(c.want, m.Labels); diff != "" || c.err != "" {
				t.Error(diff, c.err)
			}
		})
	}
}

// Stored data hashes depend on these formats having that of their rows as libsvm text.
func TestMatricesHaveTheHashOfTheirText(t *testing.T) {
	for format, c := range map[string]struct{ rows, labels, text string }{
		"uci-bow": {"2\n3\n2\n1 3 16777217\n1 1 2\n", "+1\n0.50\n", "+1 1:2 3:16777217\n0.50\n"},
		"matrix-market": {"%%MatrixMarket matrix coordinate real general\n2 2 2\n2 2 0.100000001\n1 1 3.0\n", "b\na\n",
			"1 1:3\n0 2:0.1\n"},
		"idx": {"\x00\x00\x08\x02\x00\x00\x00\x01\x00\x00\x00\x03\x00\xFF\x03", "\x00\x00\x08\x01\x00\x00\x00\x01\x07",
			"7 2:255 3:3\n"},
	} {
		dir := write(t, "rows", c.rows, "labels", c.labels, "text", c.text)
		path := func(name string) job.Location { return job.Location(filepath.Join(dir, name)) }
		got, err := scanHash(t, Source{Path: path("rows"), Format: format, Labels: path("labels")})
		want, textErr := scanHash(t, Source{Path: path("text"), Format: "libsvm"})
		if err != nil || textErr != nil || got != want {
			t.Errorf("%s: hash %s, %v, want %s, %v", format, got, err, want, textErr)
		}
	}
}
