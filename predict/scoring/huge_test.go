package scoring

import (
	"io"
	"strings"
	"testing"
)

func TestHugePredictionsAreReported(t *testing.T) {
	path := file(t, "homes.csv", "size,city\n80,Oslo\nlarge,Oslo\n90,Oslo\n")
	for _, format := range []string{Lines, "csv"} {
		for largest, want := range map[float64]bool{0: false, 1e-3: true, 1e12: false} {
			d, m := open(t, "homes", path)
			m.Stored.LargestLabel = largest
			create := func(write func(io.Writer) error) error { return write(io.Discard) }
			r, err := Write(t.Context(), d, m, Options{Format: format, MaxBadRows: new(int64(1))}, create)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(strings.Join(r.Warnings, "\n"), "2 predictions are over 2 times") != want {
				t.Errorf("format %q with the largest label %v: %q", format, largest, r.Warnings)
			}
		}
	}
}
