package process

import (
	"compress/gzip"
	"io"
	"strings"
	"testing"
)

func TestBareLinesAreCompressed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("train", "job.yaml")
	p.ok("predict", "out", "train.svm", "--out", "p.txt.gz")
	packed, err := gzip.NewReader(strings.NewReader(p.read("p.txt.gz")))
	succeed(t, err)
	lines, err := io.ReadAll(packed)
	succeed(t, err)
	sameText(t, p.ok("predict", "out", "train.svm"), string(lines))
	p.refused(exitUsage, "--out p.txt.bz2: only text can be compressed, as .gz or .zst: remove .bz2 from the name", "predict", "out", "train.svm", "--out", "p.txt.bz2")
}
