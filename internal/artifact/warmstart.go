package artifact

import (
	"bytes"
	"path/filepath"
	"slices"

	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// WarmStart reads the parameters of an earlier model as the initial parameters of a new one. It reads
// the parameter file on demand, and is not safe for concurrent use.
type WarmStart struct {
	model  *Model
	params *TensorFile
	layout *kind.Layout // the layout of the new model
	shift  int64        // column j is column j + shift of the earlier model, unless there are names
	// sources has, for each column of the new model, the earlier model's column that initializes it, or -1. It is nil
	// if columns are matched by position.
	sources []int32
	units   []ColumnUnit // as in ColumnMap
}

// Begin verifies and opens m for a warm start of the model to, whose kind, columns and labels must be set. vocabulary is
// the content of to's vocabulary file, or nil. Columns are matched by name if they have names, and else by id. The
// error is param.Invalid for incompatible models, and param.Corrupt for corrupt files. The caller closes the result.
func (m *Model) Begin(to *Model, vocabulary []byte) (*WarmStart, error) {
	if err := m.checkCompatible(to, vocabulary != nil); err != nil {
		return nil, err
	}
	if _, err := VerifyPresent(m.dir, func(string) {}); err != nil {
		return nil, err
	}
	b := &WarmStart{model: m, layout: to.Layout(), shift: m.shiftFrom(to.ZeroBased)}
	if vocabulary != nil {
		if err := b.match(to, vocabulary); err != nil {
			return nil, err
		}
	}
	var err error
	b.params, err = m.Params()
	return b, err
}

// shiftFrom returns what converts a column of other rows to the model's column of the same feature id. A column is its
// id if the ids are zero-based, and otherwise one less.
func (m *Model) shiftFrom(zeroBased bool) int64 {
	switch {
	case m.ZeroBased == zeroBased:
		return 0
	case zeroBased:
		return -1
	}
	return 1
}

// ColumnOfID returns the model's column with the same feature id as a column of other rows, or -1 if it has none.
func (m *Model) ColumnOfID(column int64, zeroBased bool) int32 {
	if column += m.shiftFrom(zeroBased); column < 0 || column >= m.Columns {
		return -1
	}
	return int32(column)
}

// ColumnMap says how the columns of a new model, which has fitted its own features, relate to those of an earlier one.
type ColumnMap struct {
	// Sources has, for each new column, the earlier one of the same name, or -1. It is nil if columns have no names.
	Sources []int32
	// Units has the numeric columns that both models have, ascending.
	Units []ColumnUnit
}

// ColumnUnit converts a new column's values to those of the earlier column: Factor·value + Shift.
type ColumnUnit struct {
	Column        uint32
	Factor, Shift float64
}

// BeginWith is Begin for a verified model of the same kind and sizes, whose columns the caller has matched.
func (m *Model) BeginWith(to *Model, columns ColumnMap) (b *WarmStart, err error) {
	b = &WarmStart{model: m, layout: to.Layout(), sources: columns.Sources, units: columns.Units}
	if columns.Sources == nil {
		b.shift = m.shiftFrom(to.ZeroBased)
	}
	b.params, err = m.Params()
	return b, err
}

// checkCompatible rejects a model that cannot be warm-started from m.
func (m *Model) checkCompatible(to *Model, named bool) error {
	if m.Kind != to.Kind {
		return param.Errorf(param.Invalid, "%s is a %s model, but the job's is %s: use a model of the same kind", m.dir, m.Kind, to.Kind)
	}
	if !slices.Equal(m.Labels, to.Labels) || !slices.Equal(m.LabelNames, to.LabelNames) {
		return param.Errorf(param.Invalid, "%s was trained on the labels %s, but the data has %s: use a model with the same labels",
			m.dir, m.labels(), to.labels())
	}
	was, is := m.Sizes(), to.Sizes()
	if l, own := was.Layers, is.Layers; l != nil && (own == nil || !slices.Equal(l[1:], own[1:]) || was.Factors != is.Factors) {
		return param.Errorf(param.Invalid, "%s has the layer sizes %v after its inputs, but the job's model.layers has %v: use a model with the same layers",
			m.dir, l[1:], own[min(1, len(own)):])
	}
	if was.Factors != is.Factors {
		return param.Errorf(param.Invalid, "%s has %d factors per feature, but the job's model.rank is %d: use a model of the same rank", m.dir, was.Factors, is.Factors)
	}
	if was.Components != is.Components {
		return param.Errorf(param.Invalid, "%s has %d %ss, but the job's model.%[3]ss is %d: set it to %[2]d",
			m.dir, was.Components, kind.Of(m.Kind).Component, is.Components)
	}
	if was.Centered != is.Centered {
		return param.Errorf(param.Invalid, "%s was trained with model.center: %t: set the same in the job", m.dir, was.Centered)
	}
	if has := m.Files[VocabularyFile] != ""; has != named {
		with, without := "the columns of "+m.dir+" have names", "those of the data have none"
		if named {
			with, without = "the columns of the data have names", "those of "+m.dir+" have none"
		}
		return param.Errorf(param.Invalid, "%s, and %s: use a model that was trained on the same data format", with, without)
	}
	return nil
}

// match maps the columns by name, unless both models have the same vocabulary.
func (b *WarmStart) match(to *Model, vocabulary []byte) error {
	m := b.model
	text, err := m.vocabulary()
	if err != nil {
		return err
	}
	b.shift = 0
	if bytes.Equal(text, vocabulary) {
		return nil
	}
	names, earlier := lines(vocabulary), lines(text)
	if int64(len(names)) != to.Columns || int64(len(earlier)) != m.Columns {
		return param.Errorf(param.Corrupt, "%s: %d names for %d columns, while the data has %d names for %d columns", filepath.Join(m.dir, VocabularyFile),
			len(earlier), m.Columns, len(names), to.Columns)
	}
	b.sources = SourcesOf(names, earlier)
	return nil
}

// Set reads the initial parameters of the new model from key lo on. Those that the earlier model lacks are left
// unchanged. The error is param.Invalid for keys beyond the last one.
func (b *WarmStart) Set(values []float32, lo param.Key) error {
	l := b.layout
	end, hi := l.TailKey(), lo+param.Key(len(values))
	if hi > param.Key(l.Keys()) {
		return param.Errorf(param.Invalid, "parameters %v are outside a model of %d columns", param.Span{Lo: lo, Hi: hi}, l.Columns)
	}
	if lo < end {
		if err := b.columns(values[:min(hi, end)-lo], lo); err != nil {
			return err
		}
	}
	if hi <= end {
		return nil
	}
	from := max(lo, end)
	return b.tail(values[from-lo:], int(from-end))
}

// columns implements Set for the parameters of columns. values may begin and end in the middle of a column.
func (b *WarmStart) columns(values []float32, lo param.Key) error {
	width := b.layout.Width
	first, skipped := int64(lo)/int64(width), int(int64(lo)%int64(width))
	whole := make([]float32, (skipped+len(values)+width-1)/width*width)
	copy(whole[skipped:], values)
	for _, t := range b.layout.Tensors {
		if t.Width == 0 || t.Name == "" {
			continue
		}
		if err := b.tensor(whole, first, &t); err != nil {
			return err
		}
	}
	for _, u := range b.units {
		if at := (int64(u.Column) - first) * int64(width); 0 <= at && at < int64(len(whole)) {
			linalg.Scale(whole[at:][:width], float32(u.Factor))
		}
	}
	copy(values, whole[skipped:])
	return nil
}

// tensor copies the earlier model's values of tensor t into whole columns of the new model, starting at column first.
func (b *WarmStart) tensor(columns []float32, first int64, t *kind.Tensor) error {
	rowsOf, n := 1, t.Width
	if t.Across { // each row has one value a column
		rowsOf, n = t.Width, 1
	}
	for k := range rowsOf {
		values := Gather(nil, columns, b.layout.Width, t.First+k, n)
		if err := b.rows(values, first, tensorRows{t.Name, int64(k) * b.model.Columns, int64(n)}); err != nil {
			return err
		}
		scatter(columns, b.layout.Width, t.First+k, values, n)
	}
	return nil
}

// tail implements Set for the parameters that follow the last column. from counts from the first of them.
func (b *WarmStart) tail(values []float32, from int) error {
	for _, t := range b.layout.Stored() {
		lo, hi := max(from, t.First), min(from+len(values), t.First+t.Elements())
		if t.Width > 0 || lo >= hi {
			continue
		}
		if err := b.params.ReadFloat32(values[lo-from:hi-from], t.Name, int64(lo-t.First)); err != nil {
			return err
		}
	}
	return nil
}

// tensorRows locates the per-column values in a tensor.
type tensorRows struct {
	tensor string
	first  int64 // the index of the first column's first value
	width  int64 // the number of values in each column
}

func (b *WarmStart) rows(dst []float32, from int64, in tensorRows) error {
	if b.sources != nil {
		return b.named(dst, from, in)
	}
	n := int64(len(dst)) / in.width
	lo, hi := max(from+b.shift, 0), min(from+n+b.shift, b.model.Columns)
	if lo >= hi {
		return nil
	}
	return b.params.ReadFloat32(dst[(lo-from-b.shift)*in.width:(hi-from-b.shift)*in.width], in.tensor, in.first+lo*in.width)
}

// named reads a tensor's values for columns that are matched by name. It reads in pieces, so that memory is bounded by
// dst.
func (b *WarmStart) named(dst []float32, from int64, in tensorRows) error {
	width := int(in.width)
	sources := b.sources[from:][:len(dst)/width]
	size := max(1, pieceBytes/4/width)
	wanted := make([][]int, int(b.model.Columns)/size+1) // columns of dst, by piece
	for j, source := range sources {
		if source >= 0 {
			wanted[int(source)/size] = append(wanted[int(source)/size], j)
		}
	}
	piece := make([]float32, min(size, int(b.model.Columns))*width)
	for n, columns := range wanted {
		if len(columns) == 0 {
			continue
		}
		at := n * size
		if err := b.params.ReadFloat32(piece[:min(size, int(b.model.Columns)-at)*width], in.tensor, in.first+int64(at*width)); err != nil {
			return err
		}
		for _, j := range columns {
			copy(dst[j*width:(j+1)*width], piece[(int(sources[j])-at)*width:])
		}
	}
	return nil
}

// IsSparse reports whether the earlier model is in the sparse format.
func (b *WarmStart) IsSparse() bool { return b.model.Sparse != nil }

// Each calls visit with batches of the new model's columns in [lo, hi), and with their initial parameters. Columns that
// the earlier model lacks are 0 or left out.
func (b *WarmStart) Each(lo, hi int64, visit func(columns []uint32, rows []float32) error) error {
	if b.sources != nil {
		return b.eachNamed(lo, hi, visit)
	}
	mapped := b.params.sparse
	if mapped == nil {
		var err error
		if mapped, err = b.model.Map(); err != nil {
			return err
		}
		defer mapped.Close()
	}
	return mapped.Each(max(0, lo+b.shift), hi+b.shift, func(columns []uint32, rows []float32) error {
		for i, c := range columns {
			columns[i] = uint32(int64(c) - b.shift)
		}
		return visit(columns, rows)
	})
}

func (b *WarmStart) eachNamed(lo, hi int64, visit func(columns []uint32, rows []float32) error) error {
	width := int64(b.layout.Width)
	for size := max(1, (1<<22)/width); lo < hi; lo += size {
		columns := buffer.Consecutive(nil, lo, min(lo+size, hi))
		rows := make([]float32, int64(len(columns))*width)
		if err := b.columns(rows, param.Key(lo*width)); err != nil {
			return err
		}
		if err := visit(columns, rows); err != nil {
			return err
		}
	}
	return nil
}

// Columns returns how many columns the earlier model has.
func (b *WarmStart) Columns() int64 { return b.model.Columns }

// Close closes the parameter file.
func (b *WarmStart) Close() error { return b.params.Close() }
