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
	heads  *headReader // finds where the rows of a text file begin
	access *fileAccess

	total     int64        // the units of the dataset
	covered   atomic.Int64 // those that have been read
	runLength int64        // the stored bytes of a run of text
	runBytes  int64        // the text of a run, after decompression

	// work counts the stored bytes of text files up to the ends of their last runs, and done those that have been read.
	work     int64
	done     atomic.Int64
	progress func(share float64) // is called with done/work
}

// newExcerptPlan returns a plan without runs. progress is called concurrently as files are decompressed.
func newExcerptPlan(heads *headReader, access *fileAccess, progress func(share float64)) *excerptPlan {
	return &excerptPlan{heads: heads, access: access, progress: progress}
}

// choose sets the runs of the files, and returns those that have some. It closes the others, and reuses the slice. shapeOf
// reads the footer of a typed file. After an error, such as ErrNoExcerpt, all files are still open.
func (e *excerptPlan) choose(ctx context.Context, files []fileLocation, limit ExcerptLimit, shapeOf shapeFunc) (_ []fileLocation, err error) {
	if e.heads.stored.columnar != nil {
		err = e.planRowRuns(ctx, files, limit, shapeOf)
	} else {
		err = e.planTextRuns(ctx, files, limit)
	}
	if err != nil {
		return files, err
	}
	return slices.DeleteFunc(files, func(f fileLocation) bool {
		if f.runs == nil {
			closeLocations([]fileLocation{f})
		}
		return f.runs == nil
	}), nil
}

// scale returns how many rows of the dataset each row of the excerpt stands for, once all runs have been read.
func (e *excerptPlan) scale() float64 { return float64(e.total) / float64(max(1, e.covered.Load())) }

// shapeFunc returns the size of a typed file.
type shapeFunc func(context.Context, fileLocation) (fileShape, error)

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
	l.excerpt = newExcerptPlan(l.heads(), l.access, progress)
	l.files, err = l.excerpt.choose(ctx, l.files, limit, sc.decoder.shapeOf)
	if err == nil {
		sc.decoder.useExcerpt(l.excerpt, l.files)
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
	return e.scale()
}

// placeRuns gives files their parts of the runs. sizes has the units of each file, and total is their sum. Each run
// lies in a stratum of its own, at an offset that follows the golden ratio, so that no period of the data matches
// them.
func placeRuns(files []fileLocation, sizes []int64, total, length int64) {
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
			files[file].runs = append(files[file].runs, columnar.Run{From: from - begin, To: end - begin})
			from = end
		}
	}
}

// planRowRuns places the runs of typed files by row numbers, so that they do not depend on the division into files. Of
// very many files, only some evenly spread ones take part.
func (e *excerptPlan) planRowRuns(ctx context.Context, files []fileLocation, limit ExcerptLimit, shapeOf shapeFunc) error {
	const mostFooters = 1024
	count, measured := len(files), min(len(files), mostFooters)
	sizes, columns := make([]int64, count), make([]int64, count)
	var rows, bytes atomic.Int64
	err := parallel.Try(ctx, measured, func(ctx context.Context, n int) error {
		i := n * (count - 1) / max(1, measured-1)
		shape, err := shapeOf(ctx, files[i])
		sizes[i], columns[i] = shape.rows, shape.columns
		rows.Add(shape.rows)
		bytes.Add(shape.bytes)
		return err
	})
	if err != nil {
		return err
	}
	e.total = rows.Load() * int64(count) / int64(measured)
	widest := slices.Index(columns, slices.Max(columns))
	most := limit.rows(columns[widest], bytes.Load()/max(1, rows.Load()))
	if e.total <= most {
		return ErrNoExcerpt
	}
	files[widest].runs = []columnar.Run{} // the other files may lack some of its columns
	length := min(most/4, rows.Load()) / ExcerptRuns
	placeRuns(files, sizes, rows.Load(), length)
	e.covered.Store(length * ExcerptRuns)
	return nil
}

// fileShape is the size of a typed file.
type fileShape struct{ rows, columns, bytes int64 }

// shapeOf reads the footer of a typed file.
func (d *decoder) shapeOf(ctx context.Context, p fileLocation) (fileShape, error) {
	shape := func(file columnSource, size int64) (fileShape, error) {
		c, err := d.withLists(ctx, file)
		if err != nil {
			return fileShape{}, err
		}
		return fileShape{c.Rows(), int64(len(c.Schema().Fields)), size}, nil
	}
	if p.part != nil {
		r, err := d.lake.Open(ctx, d.lake.folder, p.part)
		if err != nil {
			return fileShape{}, err
		}
		defer r.Close() // read only
		return shape(r, r.Size())
	}
	f, _, err := openPacked(p, d.access)
	if err != nil {
		return fileShape{}, err
	}
	defer f.close() // read only
	open := d.stored.columnar
	if d.stored.name == "parquet" {
		open = columnar.OpenPart // which reads no column
	}
	c, err := open(f.random(), f.size, f.path)
	if err != nil { // the file may be compressed, or its server may not send ranges
		return fileShape{}, errors.Join(ErrNoExcerpt, err)
	}
	defer c.Close() // read only
	if c.Rows() < 0 || d.policy.hasSparseRows(c) {
		return fileShape{}, ErrNoExcerpt
	}
	return shape(c, f.size)
}
