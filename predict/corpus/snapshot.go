package corpus

import (
	"context"
	"math"
	"slices"

	"parley/datashard"
	"parley/internal/linalg/topk"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict/offline"
	"parley/predict/scoring"
)

// Snapshot holds the documents of a corpus in memory, as one reading has found them: their vectors in an index, and their
// kept cells. It never changes, so a hit always has the cells of the document that was scored, and it is safe for
// concurrent use. The next snapshot of the same corpus shares the vectors of the documents that have stayed.
type Snapshot struct {
	// Columns are the names of the kept columns.
	Columns []string
	// Transformed counts the documents that the previous snapshot lacked, and Removed those that only the previous one
	// had. A document whose text has changed counts as both.
	Transformed, Removed int
	// Unsearchable counts the documents that no search can find, since they have no term that the model knows, or
	// are items whose vectors are not finite.
	Unsearchable int
	// Missing counts, for each of Columns, the documents without a value in it.
	Missing []int
	// ScoreField is the name of a hit's score.
	ScoreField string

	keys    []datashard.RowKey // by row
	index   *topk.Index        // its items are rows, from 0; it lacks the Unsearchable documents
	cells   []table.Batch      // the kept cells, of offline.BatchRows rows each
	types   scoring.KeptTypes
	hasNull bool // as in datashard.Schema

	idColumn int // for items, the position in Columns of their ids: that of Scorer.IDColumn, or else the first
}

// Documents returns the number of rows of the corpus.
func (s *Snapshot) Documents() int { return len(s.keys) }

// Snapshot reads the corpus. old is an earlier snapshot of the same model, or nil. With one, only the documents that it
// lacks are transformed, and without one the vectors come from the cache, as far as it has them.
func (c *Corpus) Snapshot(ctx context.Context, old *Snapshot) (*Snapshot, error) {
	if err := c.identify(ctx); err != nil {
		return nil, err
	}
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	if c.data.Rows >= math.MaxUint32 {
		return nil, param.Errorf(param.Invalid, "%s: has %d documents, but a server can search at most %d: "+
			"divide them among several", c.Input.Path, c.data.Rows, uint32(math.MaxUint32-1))
	}
	s := &Snapshot{Columns: c.data.Keep(), ScoreField: c.ScoreField(), hasNull: c.data.Data().Schema().HasNull()}
	if err := s.readCells(ctx, c.data); err != nil {
		return nil, err
	}
	b := newBlockBuilder(c.Model.Dim, c.data.Rows)
	if c.hasItems() {
		b.convert = appendFinite
		s.idColumn = max(0, slices.Index(s.Columns, c.Model.IDColumn()))
	}
	var err error
	if old == nil {
		err = c.addAll(ctx, s, b)
	} else {
		err = c.addChanges(ctx, s, old, b)
	}
	if err != nil {
		return nil, err
	}
	s.index = topk.NewIndex(b.finish())
	s.Unsearchable = s.Documents() - b.documents
	return s, nil
}

// readCells sets the keys and the kept cells of all rows.
func (s *Snapshot) readCells(ctx context.Context, d *offline.Dataset) (err error) {
	s.keys = make([]datashard.RowKey, d.Rows)
	s.Missing = make([]int, len(s.Columns))
	units := d.Units(offline.BatchRows)
	read := func(ctx context.Context, i int) (kept table.Batch, err error) {
		err = d.ReadKeys(ctx, units[i].First, s.keys[units[i].First:][:units[i].Rows], func(cells *table.Batch) {
			kept.Rows = cells.Rows
			for _, column := range cells.Columns {
				kept.Columns = append(kept.Columns, column.Compact(cells.Rows))
			}
		})
		return kept, err
	}
	err = offline.InOrder(ctx, len(units), read, func(kept table.Batch) error {
		s.cells = append(s.cells, kept)
		for i := range kept.Columns {
			s.Missing[i] += int(kept.Columns[i].CountMissing())
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.types, err = scoring.KeptTypesOf(d, s.cells)
	return err
}

// addAll gives b the vectors of all documents.
func (c *Corpus) addAll(ctx context.Context, s *Snapshot, b *blockBuilder) error {
	return c.Vectors(ctx, func(vectors []float64) {
		for v := range slices.Chunk(vectors, c.Model.Dim) {
			b.add(uint32(s.Transformed), v)
			s.Transformed++
		}
	})
}

// addChanges gives b the blocks of an old snapshot, and the vectors of the documents that this lacks.
func (c *Corpus) addChanges(ctx context.Context, s, old *Snapshot, b *blockBuilder) error {
	moved, added := matchRows(old.keys, s.keys)
	s.Removed = old.Documents() - (s.Documents() - len(added))
	b.reuse(old.index.Parts(), moved)
	if len(added) == 0 {
		return nil
	}
	notes, err := c.data.Vectors(ctx, c.Model, unitsOf(added), func(vectors []float64) {
		for v := range slices.Chunk(vectors, c.Model.Dim) {
			b.add(added[s.Transformed], v)
			s.Transformed++
		}
	})
	if err != nil {
		return err
	}
	for _, message := range c.data.Warnings(notes) {
		c.Reader.Warn(message)
	}
	return nil
}

// unitsOf joins ascending rows into runs of consecutive ones, of at most a batch.
func unitsOf(rows []uint32) (units []offline.Unit) {
	for _, row := range rows {
		last := len(units) - 1
		if last >= 0 && units[last].First+units[last].Rows == int64(row) && units[last].Rows < offline.BatchRows {
			units[last].Rows++
		} else {
			units = append(units, offline.Unit{First: int64(row), Rows: 1})
		}
	}
	return units
}
