package datashard

import (
	"context"
	"fmt"
	"io"
	"slices"

	"parley/datashard/format/bow"
	"parley/internal/job"
	"parley/internal/plan"
)

// sortedEntries is the number of entries of a matrix that are sorted in memory at a time, in about 32 MiB.
const sortedEntries = 1 << 20

func unpackMatrix(ctx context.Context, d *decoder, f *textFile, to io.Writer) (u unpackedInfo, err error) {
	matrix, err := bow.OpenMatrix(f.reader(ctx), f.path)
	if err != nil {
		return u, err
	}
	u = unpackedInfo{Format: "libsvm", Columns: matrix.Columns()}
	numbers, err := d.numberWords(ctx, f.path, u.Columns)
	if err != nil {
		return u, err
	}
	runs := d.spooler.newSortedRuns()
	defer runs.close()
	spill := bow.Spill{Entries: sortedEntries, Store: func(run []byte) (io.Reader, error) {
		d.progress()
		stored, err := runs.add(run)
		if err != nil {
			return nil, fmt.Errorf("%s: sort its entries in a temporary file (under --data-dir or TMPDIR): %w", f.path, err)
		}
		return readerWithContext(ctx, stored), nil
	}}
	return u, d.openSidecar(ctx, d.labels, func(labels io.Reader, name string) error {
		return matrix.Convert(to, spill, labels, name, d.number, numbers)
	})
}

// sortedRuns keeps the runs of an external sort. They do not share the spooler's file, which would keep their space
// until the job ends.
type sortedRuns struct {
	tempDir string
	text    *spilledText // nil before the first run
}

func (s *sortedRuns) add(run []byte) (stored io.Reader, err error) {
	if s.text == nil {
		s.text, err = new(spillFile).add(s.tempDir)
		if err != nil {
			return nil, err
		}
	}
	stored = io.NewSectionReader(s.text, s.text.size, int64(len(run)))
	_, err = s.text.Write(run)
	return stored, err
}

func (s *sortedRuns) close() {
	if s.text != nil {
		_ = s.text.Close() // unlinked already: nothing to save
	}
}

// zeroBased reports whether the first column has the id 0 in the text of the rows. The manifest may have that from a
// model or from the training data, but the formats that give positions instead of ids count from 1 in any case.
func (s *Schema) zeroBased(m *plan.Manifest) bool {
	return m.ZeroBased && !slices.Contains([]string{job.MatrixMarket, "uci-bow", "idx"}, s.listing.stored.name)
}
