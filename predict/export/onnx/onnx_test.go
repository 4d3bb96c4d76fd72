package onnx

import (
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/param"
)

// TestSizeLimit has the limit that the message names.
func TestSizeLimit(t *testing.T) {
	for bytes, fits := range map[int64]bool{4: true, 1 << 30: true, 2<<30 - 2<<20: true, 2 << 30: false, 8 << 30: false} {
		err := checkSize(bytes)
		if (err == nil) != fits || err != nil && (param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "less than 2 GiB")) {
			t.Errorf("%d bytes: %v", bytes, err)
		}
	}
}

func TestClassesWithLineBreaksAreListedInJSON(t *testing.T) {
	m := &artifact.Model{Labels: []float32{0, 1}, LabelNames: []string{"a\nb", "c"}}
	file := string(new(graph).encode(m))
	for key, value := range map[string]string{"labels": "a\nb\nc", "labels_json": `["a\nb","c"]`} {
		if !strings.Contains(file, string(message{}.text(1, key).text(2, value))) {
			t.Errorf("the metadata lacks %s: %q", key, file)
		}
	}
}
