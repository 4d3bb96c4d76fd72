package excerpt

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"parley/datashard/connector/objectstore"
	"parley/datashard/format/columnar"
	"parley/datashard/format/fileheader"
	"parley/datashard/location"
	"parley/internal/linalg/parallel"
)

// Runs is the number of runs in an excerpt. Each may cost the dictionaries of a Parquet row group.
const Runs = 32

// Limit is the size up to which a dataset is read whole. An excerpt has about a quarter of it.
// WideCells, unless it is 0, takes the place of Cells for a table of over 100 columns, as far as that leaves an
// excerpt of 1,000 rows.
type Limit struct {
	Rows      int64
	Cells     int64 // rows times columns
	WideCells int64
	Bytes     int64 // of text after decompression, or of typed files as they are stored
}

// rows returns the limit for rows of some width.
func (l Limit) rows(columns, rowBytes int64) int64 {
	const wideColumns = 100
	const leastRows = 4000 // of which an excerpt has a quarter
	if l.WideCells > 0 && columns > wideColumns {
		l.Cells = min(l.Cells, max(l.WideCells, leastRows*columns))
	}
	return max(4*Runs, min(l.Rows, l.Cells/max(1, columns), l.Bytes/max(1, rowBytes)))
}

// ErrNoExcerpt says that a dataset has to be read whole, since it is small or its format cannot be read in parts.
var ErrNoExcerpt = errors.New("datashard: the data has no excerpt")

// Plan describes the part of a dataset that OpenExcerpt reads. Its unit is the row for typed files, and the
// stored byte for text.
type Plan struct {
	heads  *fileheader.Reader  // finds where the rows of a text file begin
	access *objectstore.Access // opens the files

	total     int64        // the units of the dataset
	covered   atomic.Int64 // those that have been read
	runLength int64        // the stored bytes of a run of text
	runBytes  int64        // the text of a run, after decompression

	// work counts the stored bytes of text files up to the ends of their last runs, and done those that have been read.
	work     int64
	done     atomic.Int64
	progress func(share float64) // is called with done/work
}

// NewPlan returns a plan without runs. progress is called concurrently as files are decompressed.
func NewPlan(heads *fileheader.Reader, access *objectstore.Access, progress func(share float64)) *Plan {
	return &Plan{heads: heads, access: access, progress: progress}
}

// Choose sets the runs of the files, and returns those that have some. It closes the others, and reuses the slice.
// ShapeOf reads the footer of a typed file. After an error, such as ErrNoExcerpt, all files are still open.
func (e *Plan) Choose(ctx context.Context, files []location.File, limit Limit,
	shapeOf ShapeFunc) (_ []location.File, err error) {
	if e.heads.Stored.Columnar != nil {
		err = e.planRowRuns(ctx, files, limit, shapeOf)
	} else {
		err = e.planTextRuns(ctx, files, limit)
	}
	if err != nil {
		return files, err
	}
	return slices.DeleteFunc(files, func(f location.File) bool {
		if f.Runs == nil {
			location.Close([]location.File{f})
		}
		return f.Runs == nil
	}), nil
}

// Scale returns how many rows of the dataset each row of the excerpt stands for, once all runs have been read.
func (e *Plan) Scale() float64 { return float64(e.total) / float64(max(1, e.covered.Load())) }

// ShapeFunc returns the size of a typed file.
type ShapeFunc func(context.Context, location.File) (Shape, error)

// placeRuns gives files their parts of the runs. sizes has the units of each file, and total is their sum. Each run
// lies in a stratum of its own, at an offset that follows the golden ratio, so that no period of the data matches
// them.
func placeRuns(files []location.File, sizes []int64, total, length int64) {
	stratum := total / Runs
	file := 0
	begin := int64(0)
	for i := range int64(Runs) {
		from := i*stratum + (stratum-length)*(i*55%89)/89
		if i == Runs-1 {
			from = total - length
		}
		for to := from + length; from < to; {
			for ; begin+sizes[file] <= from; file++ {
				begin += sizes[file]
			}
			end := min(to, begin+sizes[file])
			files[file].Runs = append(files[file].Runs, columnar.Run{From: from - begin, To: end - begin})
			from = end
		}
	}
}

// planRowRuns places the runs of typed files by row numbers, so that they do not depend on the division into files. Of
// very many files, only some evenly spread ones take part.
func (e *Plan) planRowRuns(ctx context.Context, files []location.File, limit Limit, shapeOf ShapeFunc) error {
	const mostFooters = 1024
	count := len(files)
	measured := min(len(files), mostFooters)
	sizes := make([]int64, count)
	columns := make([]int64, count)
	var rows, bytes atomic.Int64
	err := parallel.Try(ctx, measured, func(ctx context.Context, n int) error {
		i := n * (count - 1) / max(1, measured-1)
		shape, err := shapeOf(ctx, files[i])
		sizes[i] = shape.Rows
		columns[i] = shape.Columns
		rows.Add(shape.Rows)
		bytes.Add(shape.Bytes)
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
	files[widest].Runs = []columnar.Run{} // the other files may lack some of its columns
	length := min(most/4, rows.Load()) / Runs
	placeRuns(files, sizes, rows.Load(), length)
	e.covered.Store(length * Runs)
	return nil
}

// Shape is the size of a typed file.
type Shape struct {
	Rows    int64
	Columns int64 // with a column for each element of a vector
	Bytes   int64 // as stored
}
