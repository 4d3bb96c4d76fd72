package datastats_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
)

func fileOf(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func manifestOfSource(t *testing.T, source datashard.Source) (*plan.Manifest, error) {
	d, err := datashard.Open(t.Context(), source, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	l, err := d.Describe(t.Context())
	if err != nil {
		return nil, err
	}
	return l.Manifest(), nil
}

// TestHeldClassesOfLabelsFile: the rows that are held out are counted for the classes that a file of labels names.
func TestHeldClassesOfLabelsFile(t *testing.T) {
	m, err := manifestOfSource(t, datashard.Source{
		Path:   job.Location(fileOf(t, "a.mtx", "%%MatrixMarket matrix array real general\n200 1\n"+strings.Repeat("1\n", 200))),
		Labels: job.Location(fileOf(t, "labels.txt", strings.Repeat("ham\nspam\n", 100))),
		Spec:   fitting.Spec{Holdout: 0.2, FitsTrainingRows: true, Scale: 2, Target: fitting.ForClasses},
	})
	if err != nil || len(m.Labels) != 2 {
		t.Fatal(m, err)
	}
	for _, l := range m.Labels {
		if l.Held == 0 || l.Held > l.Rows/2 {
			t.Errorf("%d of the %d rows of %s are held out", l.Held, l.Rows, l.Name)
		}
	}
}

// TestVocabularyOfLibsvm: gensim's ids count from 0 in LDA-C and from 1 in SVMlight. Rows that may be shifted against
// the vocabulary are refused.
func TestVocabularyOfLibsvm(t *testing.T) {
	dictionary := fileOf(t, "words.txt", "2\n2\ta\t1\n0\tb\t1\n1\tc\t2\n")
	for text, fits := range map[string]bool{
		"2 0:1 1:4\n2 1:1 2:3\n": true,
		"0 1:1 2:4\n0 2:1 3:3\n": true,
		"1 1:4\n2 1:1 2:3\n":     false,
		"0 1:1 4:4\n":            false,
	} {
		m, err := manifestOfSource(t, datashard.Source{Path: job.Location(fileOf(t, "a.svm", text)), Vocab: job.Location(dictionary)})
		if fits && (err != nil || m.Columns != 3 || strings.Join(m.Names, "") != "bca") || !fits && err == nil {
			t.Errorf("%q: %+v, %v", text, m, err)
		}
	}
}
