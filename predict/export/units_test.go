package export

import (
	"archive/zip"
	"encoding/binary"
	"io"
	"math"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// TestUnits: the model has the price 80 + 3·size in Bergen, and has standardized the size.
func TestUnits(t *testing.T) {
	m, err := artifact.Verify("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	file := write(t, "npz", m)
	z, err := zip.NewReader(strings.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	first := func(array string, value any) {
		f, err := z.Open(array + ".npy")
		if err != nil {
			t.Fatal(err)
		}
		data, _ := io.ReadAll(f)
		if _, err := binary.Decode(data[10+binary.LittleEndian.Uint16(data[8:]):], binary.LittleEndian, value); err != nil {
			t.Fatal(err)
		}
	}
	var weight float32
	var scale float64
	first("weights", &weight)
	first("scale", &scale)
	if slope := float64(weight) / scale; math.Abs(slope-3) > 0.01 || scale == 1 {
		t.Errorf("the weight %v and the scale %v give %v per unit of size", weight, scale, slope)
	}
	for name, warns := range map[string]bool{"csv": true, "liblinear": true, "safetensors": true, "npz": false, "onnx": false} {
		format, _ := Find(name)
		caveats, err := format.Caveats(m)
		if warning := strings.Join(caveats, "\n"); err != nil || strings.Contains(warning, "raw values of size") != warns {
			t.Errorf("%s: the warning %q, error %v", name, warning, err)
		}
	}
}
