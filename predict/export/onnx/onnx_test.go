package onnx

import (
	"strings"
	"testing"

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
