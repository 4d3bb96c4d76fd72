package columnar

import (
	"bytes"
	"io"
	"os"
	"slices"
	"testing"

	"parley/internal/rows/table"
)

func TestZonesOfPandas(t *testing.T) {
	for path, open := range map[string]func(io.ReaderAt, int64, string) (*File, error){"testdata/zones.parquet": OpenParquet, "testdata/zones.arrow": OpenArrow} {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		f, err := open(bytes.NewReader(data), int64(len(data)), path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var got []string
		for _, field := range f.Schema().Fields {
			got = append(got, field.Zone())
		}
		if want := []string{"America/Denver", "-07:00", table.WallClock, ""}; !slices.Equal(got, want) {
			t.Errorf("%s: zones %q, want %q", path, got, want)
		}
	}
}
