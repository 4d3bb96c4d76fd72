package datashard

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"parley/datashard/format/columnar"
	"parley/internal/linalg/parallel"
)

// ExcerptRuns is the number of runs in an excerpt. Each may cost the dictionaries of a Parquet row group.
const ExcerptRuns = 32

// ExcerptLimit is the size up to which a dataset is read whole. An excerpt has about a quarter of it.
// WideCells, unless it is 0, takes the place of Cells for a table of over 100 columns, as far as that leaves an
// excerpt of 1,000 rows.
type ExcerptLimit struct{ Rows, Cells, WideCells, Bytes int64 }

// rows returns the limit for rows of some width.
func (l ExcerptLimit) rows(columns, rowBytes int64) int64 {
	const wideColumns, leastRows = 100, 4000
	if l.WideCells > 0 && columns > wideColumns {
		l.Cells = min(l.Cells, max(l.WideCells, leastRows*columns))
	}
	return max(4*ExcerptRuns, min(l.Rows, l.Cells/max(1, columns), l.Bytes/max(1, rowBytes)))
}

// ErrNoExcerpt says that a dataset has to be read whole, since it is small or its format cannot be read in parts.
var ErrNoExcerpt = errors.New("datashard: the data has no excerpt")

// excerptPlan describes the part of a dataset that OpenExcerpt reads. Its unit is the row for typed files, and the
// stored byte for text.
type excerptPlan struct {
	total     int64        // the units of the dataset
	covered   atomic.Int64 // those that have been read
	runLength int64        // the stored bytes of a run of text
	runBytes  int64        // the text of a run, after decompression

	work     int64 // the stored bytes of text files up to the ends of their last runs
	done     atomic.Int64
	progress func(share float64)
}

// OpenExcerpt is Open for a bounded part of a large dataset: ExcerptRuns runs of consecutive rows, of which the first
// begins with the first row, and the last ends with the last. The scanner takes them for the whole data, so its row
// and line numbers and its hash are not those of the dataset. progress is called concurrently as files are
// decompressed.
func OpenExcerpt(ctx context.Context, source Source, options Options, limit ExcerptLimit,
	progress func(share float64)) (*Scanner, error) {
	options.Blocks = nil // the cache would take the runs for their files
	source.LocalHash = true
	sc, err := Start(ctx, source, options)
	if err != nil {
		return nil, err
	}
	l := sc.listing
	l.excerpt = &excerptPlan{progress: progress}
	if l.stored.columnar != nil {
		err = l.planRowRuns(ctx, sc.decoder, limit)
	} else {
		err = l.planTextRuns(ctx, limit)
	}
	if err == nil {
		l.files = slices.DeleteFunc(l.files, func(f fileLocation) bool {
			if f.runs == nil {
				closeLocations([]fileLocation{f})
			}
			return f.runs == nil
		})
		err = sc.openAll(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, sc.Close())
	}
	return sc, nil
}

// Scale returns how many rows of the dataset each row of the scanner stands for. It is 1 unless that has an excerpt.
func (sc *Scanner) Scale() float64 {
	e := sc.listing.excerpt
	if e == nil {
		return 1
	}
	return float64(e.total) / float64(max(1, e.covered.Load()))
}

// placeRuns gives files their parts of the runs. sizes has the units of each file, and total is their sum. Each run
// lies in a stratum of its own, at an offset that follows the golden ratio, so that no period of the data matches
// them.
func (l *Listing) placeRuns(sizes []int64, total, length int64) {
	stratum := total / ExcerptRuns
	file, begin := 0, int64(0)
	for i := range int64(ExcerptRuns) {
		from := i*stratum + (stratum-length)*(i*55%89)/89
		if i == ExcerptRuns-1 {
			from = total - length
		}
		for to := from + length; from < to; {
			for ; begin+sizes[file] <= from; file++ {
				begin += sizes[file]
			}
			end := min(to, begin+sizes[file])
			l.files[file].runs = append(l.files[file].runs, columnar.Run{From: from - begin, To: end - begin})
			from = end
		}
	}
}

// planRowRuns places the runs of typed files by row numbers, so that they do not depend on the division into files. Of
// very many files, only some evenly spread ones take part.
func (l *Listing) planRowRuns(ctx context.Context, d *decoder, limit ExcerptLimit) error {
	const mostFooters = 1024
	files, measured := len(l.files), min(len(l.files), mostFooters)
	sizes, columns := make([]int64, files), make([]int64, files)
	var rows, bytes atomic.Int64
	err := parallel.Try(ctx, measured, func(ctx context.Context, n int) error {
		i := n * (files - 1) / max(1, measured-1)
		shape, err := l.shapeOf(ctx, d, l.files[i])
		sizes[i], columns[i] = shape.rows, shape.columns
		rows.Add(shape.rows)
		bytes.Add(shape.bytes)
		return err
	})
	if err != nil {
		return err
	}
	l.excerpt.total = rows.Load() * int64(files) / int64(measured)
	widest := slices.Index(columns, slices.Max(columns))
	most := limit.rows(columns[widest], bytes.Load()/max(1, rows.Load()))
	if l.excerpt.total <= most {
		return ErrNoExcerpt
	}
	l.files[widest].runs = []columnar.Run{} // the other files may lack some of its columns
	length := min(most/4, rows.Load()) / ExcerptRuns
	l.placeRuns(sizes, rows.Load(), length)
	l.excerpt.covered.Store(length * ExcerptRuns)
	return nil
}

// fileShape is the size of a typed file.
type fileShape struct{ rows, columns, bytes int64 }

// shapeOf reads the footer of a typed file.
func (l *Listing) shapeOf(ctx context.Context, d *decoder, p fileLocation) (fileShape, error) {
	shape := func(file columnSource, size int64) (fileShape, error) {
		c, err := d.withLists(ctx, file)
		if err != nil {
			return fileShape{}, err
		}
		return fileShape{c.Rows(), int64(len(c.Schema().Fields)), size}, nil
	}
	if p.part != nil {
		r, err := l.lake.Open(ctx, l.lake.folder, p.part)
		if err != nil {
			return fileShape{}, err
		}
		defer r.Close() // read only
		return shape(r, r.Size())
	}
	f, _, err := openPacked(p, &l.options)
	if err != nil {
		return fileShape{}, err
	}
	defer f.close() // read only
	open := l.stored.columnar
	if l.stored.name == "parquet" {
		open = columnar.OpenPart // which reads no column
	}
	c, err := open(f.random(), f.size, f.path)
	if err != nil { // the file may be compressed, or its server may not send ranges
		return fileShape{}, errors.Join(ErrNoExcerpt, err)
	}
	defer c.Close() // read only
	if c.Rows() < 0 || l.hasSparseRows(c) {
		return fileShape{}, ErrNoExcerpt
	}
	return shape(c, f.size)
}
