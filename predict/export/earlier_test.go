package export

import (
	"io"
	"strings"
	"testing"
)

func TestWrote(t *testing.T) {
	m := twoClasses(t, "logistic")
	wrote := func(text string) bool {
		return Wrote(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), m)
	}
	for _, format := range []string{"liblinear", "npz", "csv", "safetensors"} {
		if !wrote(write(t, format, m)) {
			t.Errorf("%s is not recognized", format)
		}
	}
	for name, text := range map[string]string{
		"notes":       "name,city\nAnn,Oslo\n",
		"query":       "SELECT * EXCLUDE (a) FROM b",
		"numpy.savez": "PK\x03\x04\x14\x00\x00\x00\x00\x00\x00\x00!\x00" + strings.Repeat("\x00", 16) + "weight.npy",
		"LightGBM":    "tree\nversion=v4\n\nend of trees\n\nfeature_importances:\n\nparameters:\n",
		"PyTorch":     "\x40\x00\x00\x00\x00\x00\x00\x00{\"encoder.weight\":{}}",
	} {
		if wrote(text) {
			t.Errorf("%s is taken for an export", name)
		}
	}
}
