package process

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const marketBanner = "%%MatrixMarket matrix coordinate real general\n"

// TestMatricesOfSciPyAndGensim compares the files of testdata/market/generate.py with NumPy's singular values.
func TestMatricesOfSciPyAndGensim(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for line := range strings.Lines(readFile(t, "testdata/market/values.txt")) {
		name, rows, want := "", int64(0), make([]float64, 3)
		if _, err := fmt.Sscan(line, &name, &rows, &want[0], &want[1], &want[2]); err != nil {
			t.Fatal(err)
		}
		p.write(name, readFile(t, filepath.Join("testdata/market", name)))
		p.ok("train", name, "--model", "lsi", "model.topics=3", "output=out", "--force")
		if diff := cmp.Diff(want, p.singularValues("out"), cmpopts.EquateApprox(1e-5, 0)); diff != "" {
			t.Errorf("%s (-NumPy +Parley):\n%s", name, diff)
		}
		if got := p.report("out").Rows; got != rows {
			t.Errorf("%s has %d rows, want %d", name, got, rows)
		}
	}
}

// TestLargeUnorderedMatrix has more entries than are sorted in memory. A cluster must get the model of the libsvm file.
func TestLargeUnorderedMatrix(t *testing.T) {
	longTest(t)
	const rows, columns = 60_000, 20
	p, r := newPlace(t), rand.New(rand.NewPCG(1, 2))
	var svm strings.Builder
	var entries []string
	for i := range rows {
		svm.WriteString("0")
		for j := range columns {
			value := 1 + r.IntN(j+2)
			fmt.Fprintf(&svm, " %d:%d", j+1, value)
			entries = append(entries, fmt.Sprintln(i+1, j+1, value))
		}
		svm.WriteString("\n")
	}
	slices.Reverse(entries)
	p.write("x.svm", svm.String())
	p.write("x.mtx", marketBanner+fmt.Sprintln(rows, columns, len(entries))+strings.Join(entries, ""))
	p.write("job.yaml", "data: {train: {path: x.mtx}}\nmodel: {kind: lsi, topics: 3}\noutput: out\n")
	p.ok("train", "job.yaml", "data.train.path=x.svm", "output=svm")
	p.ok("train", "job.yaml", "--cluster", startCluster(t, "coordinator,ps", "trainer", "trainer").address())
	if got, want := p.report("out").ModelSHA256, p.report("svm").ModelSHA256; got != want {
		t.Errorf("the model has the hash %s, want %s", got, want)
	}
}

func TestMatrixWithVocabularyAndLabels(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("a.txt", marketBanner+"3 4 4\n3 3 1\n1 1 2\n2 2 3\n1 2 1\n") // recognized by its header
	p.write("a.words", "ant\nbee\ncat\nunused\n")
	p.write("b.mm", marketBanner+"3 3 4\n1 3 2\n1 1 1\n2 1 3\n3 2 1\n") // the same documents
	p.write("b.words", "bee\ncat\nant\n")
	p.write("job.yaml", "data: {train: {path: a.txt, vocab: a.words}, text: {weight: tfidf}}\noutput: out\n")
	p.ok("train", "job.yaml", "model.kind=lsi", "model.topics=2")
	if got, want := p.ok("transform", "out", "b.mm", "--vocab", "b.words"), p.ok("transform", "out", "a.txt"); got != want {
		t.Errorf("with --vocab\n%s\nwant\n%s", got, want)
	}
	if o := p.run("transform", "out", "b.mm"); !strings.Contains(o.stderr, "has 3 words, but the model was trained on 4") {
		t.Errorf("without --vocab: %+v", o)
	}
	p.write("labels", "insect\ninsect\nmammal\n")
	p.ok("train", "job.yaml", "model.kind=logistic", "model.l2=0.001", "data.train.labels=labels", "output=classes")
	p.ok("evaluate", "classes", "b.mm", "--vocab", "b.words", "--labels", "labels", "--require", "accuracy>=1")
}

// TestMatrixForZeroBasedModel checks that the first column of a matrix is the first of a model, even if its id is 0.
func TestMatrixForZeroBasedModel(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("x.svm", "0 0:2 1:1\n0 1:3\n0 2:1\n")
	p.write("x.mtx", marketBanner+"3 3 4\n3 3 1\n1 1 2\n2 2 3\n1 2 1\n")
	p.write("job.yaml", "data: {train: {path: x.svm}, test: {path: x.mtx}}\nmodel: {kind: lsi, topics: 1}\noutput: out\n")
	p.ok("train", "job.yaml")
	if m := p.report("out").Metrics; !cmp.Equal(m.Train["explained"], m.Test["explained"], cmpopts.EquateApprox(1e-6, 0)) {
		t.Errorf("the metrics are %+v", m)
	}
	p.write("docword.x.txt", "3\n3\n4\n1 1 2\n1 2 1\n2 2 3\n3 3 1\n")
	p.write("x-idx2-ubyte", "\x00\x00\x08\x02\x00\x00\x00\x03\x00\x00\x00\x03"+"\x02\x01\x00\x00\x03\x00\x00\x00\x01")
	for format, file := range map[string]string{"matrix-market": "x.mtx", "uci-bow": "docword.x.txt", "idx": "x-idx2-ubyte"} {
		if got, want := p.ok("transform", "out", file, "--format", format), p.ok("transform", "out", "x.svm"); got != want {
			t.Errorf("the vectors of %s are\n%s\nwant\n%s", file, got, want)
		}
	}
	if o := p.run("train", "job.yaml", "data.hash.bits=4", "output=hashed"); !strings.Contains(o.stderr, "ids that begin at 0") {
		t.Errorf("with hashing: %+v", o)
	}
}
