package evaluate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"parley/datashard"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// tableSample has the raw cells of rows with named columns. Shuffling one changes all features that are made of it.
type tableSample struct {
	set    *datashard.Loader
	cells  table.Batch // as text
	inputs []string
	at     map[string][]int // the columns of cells that hold each input; a vector has several
}

func readTableSample(ctx context.Context, set *datashard.Loader, rows int64) (sample, error) {
	pieces, err := readPieces(ctx, set, rows, func(b *offline.Batch, good []int) *table.Batch {
		piece := new(table.Batch)
		appendCells(piece, &b.Raw, good)
		return piece
	})
	s := &tableSample{set: set, at: map[string][]int{}}
	for _, piece := range pieces {
		appendCells(&s.cells, piece, table.FirstColumns(piece.Rows))
	}
	applier := set.NewApplier()
	names := table.NewIndex(applier.Names())
	for _, in := range applier.NewInputValues() {
		name := cmp.Or(in.Vector, in.Name)
		if s.at[name] == nil {
			s.inputs = append(s.inputs, name)
		}
		s.at[name] = append(s.at[name], names.Of(in.Name))
	}
	return s, err
}

// appendCells copies some rows as text, which means the same to a model as a number or a time.
func appendCells(dst, src *table.Batch, rows []int) {
	if dst.Columns == nil {
		dst.Columns = make([]table.Column, len(src.Columns))
	}
	for i := range src.Columns {
		to, from := &dst.Columns[i], &src.Columns[i]
		to.Zone = cmp.Or(to.Zone, from.Zone)
		for _, row := range rows {
			to.Start = append(to.Start, uint32(len(to.Text)))
			to.Text = from.AppendText(to.Text, row)
			to.End, to.Missing = append(to.End, uint32(len(to.Text))), append(to.Missing, from.IsMissing(row))
			to.Plain = append(to.Plain, from.Kind == table.Number || from.Plain != nil && from.Plain[row])
		}
	}
	dst.Rows += len(rows)
}

func (s *tableSample) rows() int         { return s.cells.Rows }
func (s *tableSample) columns() []string { return s.inputs }

func (s *tableSample) shuffled(column int) func(from []int32, first, end int) *batch.CSR {
	applier, features := s.set.NewApplier(), new(batch.CSR)
	b := table.Batch{Columns: make([]table.Column, len(s.cells.Columns))}
	return func(from []int32, first, end int) *batch.CSR {
		b.Rows, b.Bad = end-first, b.Bad[:0]
		for i := range b.Columns {
			to, all := &b.Columns[i], &s.cells.Columns[i]
			// The slices are copied, because the applier modifies Missing.
			*to = table.Column{Text: all.Text, Zone: all.Zone, Start: append(to.Start[:0], all.Start[first:end]...), End: append(to.End[:0], all.End[first:end]...),
				Missing: append(to.Missing[:0], all.Missing[first:end]...), Plain: append(to.Plain[:0], all.Plain[first:end]...)}
		}
		for _, at := range s.at[s.inputs[column]] {
			to, all := &b.Columns[at], &s.cells.Columns[at]
			for i, row := range from[first:end] {
				to.Start[i], to.End[i], to.Missing[i], to.Plain[i] = all.Start[row], all.End[row], all.Missing[row], all.Plain[row]
			}
		}
		features.Reset()
		applier.Apply(features, &b)
		return features
	}
}

// maxSparseFeatures is how many features of sparse rows are shuffled: the most frequent ones.
const maxSparseFeatures = 1000

// sparseSample has rows that are features already.
type sparseSample struct {
	all      batch.CSR
	features []uint32
	names    []string
}

func readSparseSample(ctx context.Context, m *subject, rows int64, warn func(string, ...any)) (sample, error) {
	pieces, err := readPieces(ctx, m.data.Data(), rows, func(b *offline.Batch, good []int) *batch.CSR {
		piece := &batch.CSR{Offsets: []uint32{0}}
		for _, row := range good {
			appendRow(piece, &b.Features, row, 0, valueAt(&b.Features, row, 0))
		}
		return piece
	})
	if err != nil {
		return nil, err
	}
	s, counts := new(sparseSample), map[uint32]int{}
	for _, piece := range pieces {
		s.all.Add(piece, func(int) bool { return true })
	}
	for _, column := range s.all.Columns {
		if int64(column) < m.Stored.Columns {
			counts[column]++
		}
	}
	s.features = slices.SortedFunc(maps.Keys(counts), func(a, b uint32) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	if len(s.features) > maxSparseFeatures {
		warn("importance is measured for the %d most frequent of %d features", maxSparseFeatures, len(s.features))
		s.features = s.features[:maxSparseFeatures]
	}
	return s, s.name(m)
}

// name sets the names of the features: their words, their ids or their hashed columns.
func (s *sparseSample) name(m *subject) error {
	words, err := m.Stored.ColumnNames()
	for _, column := range s.features {
		name := strconv.FormatUint(uint64(column), 10)
		switch {
		case int(column) < words.Len():
			name = string(words.At(int(column)))
		case m.Job.Data.Hash != nil || m.data.Data().Manifest().Hashed:
			name = "hashed column " + name
		case !m.Stored.ZeroBased:
			name = strconv.FormatUint(uint64(column)+1, 10)
		}
		s.names = append(s.names, name)
	}
	return err
}

func valueAt(rows *batch.CSR, row int, column uint32) float32 {
	first := rows.Offsets[row]
	if at, found := slices.BinarySearch(rows.Columns[first:rows.Offsets[row+1]], column); found {
		return rows.Values[int(first)+at]
	}
	return 0
}

// appendRow appends a row in which one column has another value.
func appendRow(dst, src *batch.CSR, row int, column uint32, value float32) {
	columns, values := src.Columns[src.Offsets[row]:src.Offsets[row+1]], src.Values[src.Offsets[row]:src.Offsets[row+1]]
	at, found := slices.BinarySearch(columns, column)
	dst.Columns, dst.Values = append(dst.Columns, columns[:at]...), append(dst.Values, values[:at]...)
	if value != 0 {
		dst.Columns, dst.Values = append(dst.Columns, column), append(dst.Values, value)
	}
	if found {
		at++
	}
	dst.Columns, dst.Values = append(dst.Columns, columns[at:]...), append(dst.Values, values[at:]...)
	dst.Offsets, dst.Labels = append(dst.Offsets, uint32(len(dst.Columns))), append(dst.Labels, src.Labels[row])
	dst.Weights = append(dst.Weights, float32(batch.Weight(src.Weights, row)))
}

func (s *sparseSample) rows() int         { return s.all.Rows() }
func (s *sparseSample) columns() []string { return s.names }

func (s *sparseSample) shuffled(column int) func(from []int32, first, end int) *batch.CSR {
	feature, values, rows := s.features[column], make([]float32, s.rows()), new(batch.CSR)
	for row := range values {
		values[row] = valueAt(&s.all, row, feature)
	}
	return func(from []int32, first, end int) *batch.CSR {
		rows.Reset()
		rows.Offsets = append(rows.Offsets, 0)
		for row := first; row < end; row++ {
			appendRow(rows, &s.all, row, feature, values[from[row]])
		}
		return rows
	}
}
