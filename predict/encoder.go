package predict

import (
	"fmt"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// A batch is full at this many rows, or bytes of cells, so that it stays in the processor's cache.
const (
	batchRows  = 256
	batchBytes = 64 << 10
	// numberBytes is what a cell that is held as a number counts for.
	numberBytes = 8
)

// These limit the size of the cells that a model reads from one row. Sparse rows have a limit of their own, since they
// take many times their size once they are parsed.
const (
	maxRowBytes    = 16 << 20
	maxSparseBytes = 2 << 20
)

// RowEncoder turns raw rows into feature rows. The caller passes the cells of a row to Set or Add, and calls
// End. It takes a Batch whenever the encoder is Full, and calls Last at the end. Errors are param.Invalid,
// and name the row and the field. After an error only Release may be called.
type RowEncoder struct {
	// OnIgnored, unless it is nil, gets the name of each field that is set but that the model does not read. The name is
	// valid during the call.
	OnIgnored func(name []byte)

	schema      *Schema
	applier     *feature.Applier // the feature transform, or nil if the model has none
	fields      fieldBuffer
	sparse      sparseBuffer
	requests    requestBuffer
	text        []byte // the cells of the batch
	array       []byte // the values that AddElement has got, each after a comma
	name        []byte // of the field that Add or SetFeature sets
	digits      []byte // see asText
	numbers     int    // how many cells of the batch are held as numbers, and not in text
	encoded     batch.CSR
	maxRowBytes int // the size limit of a row
	unseen      *feature.UnseenCounter

	first, count int      // the number of rows before the current batch, and including it
	begin        int      // the size of the batch before the current row
	added        int      // the number of positional values in the current row
	fault        string   // why the current row is invalid, or ""
	unknown      []string // some names of fields that the model does not read, for messages
}

func newRows(s *Schema) *RowEncoder {
	r := &RowEncoder{schema: s, maxRowBytes: maxRowBytes, unseen: s.transform.NewUnseen()}
	switch {
	case s.events != nil:
		r.unseen.Columns = s.countedFields()
		r.unseen.Counts = make([]int64, len(r.unseen.Columns))
	case s.Sparse:
		r.prepareSparse()
	default:
		r.prepareFields()
	}
	return r
}

// bind returns the feature transform for rows that have the given inputs: all of the model's, or none for sparse rows.
func (s *Schema) bind(inputs []feature.Input) *feature.Applier {
	names := buffer.Map(inputs, func(in feature.Input) string { return in.Name })
	a, err := s.transform.BindUnlabeled(names)
	if err != nil {
		panic("predict: the feature transform needs columns that are not among its inputs: " + err.Error())
	}
	return a
}

// Rows returns an empty RowEncoder. The caller releases it.
func (s *Schema) Rows() *RowEncoder {
	r := s.pool.Get().(*RowEncoder)
	r.first, r.count, r.begin, r.added = 0, 0, 0, 0
	r.fault, r.unknown, r.text = "", r.unknown[:0], r.text[:0]
	r.array = r.array[:0]
	r.numbers = 0
	r.OnIgnored = nil
	r.sparse.reset()
	r.requests = requestBuffer{}
	r.fields.shared.reset()
	clear(r.fields.last)
	clear(r.fields.lacking)
	clear(r.unseen.Counts)
	return r
}

// Release returns the encoder to a pool for reuse. It must not be used afterwards.
func (r *RowEncoder) Release() {
	if max(cap(r.text), numberBytes*cap(r.sparse.features)) <= 16*batchBytes {
		r.schema.pool.Put(r)
	}
}

// Set sets a field of the current row by name. Fields that the model does not read are ignored.
func (r *RowEncoder) Set(name []byte, c Cell) {
	switch {
	case r.schema.events != nil:
		r.setRequest(name, r.asText(c))
	case r.schema.Sparse:
		r.setSparse(name, c)
	default:
		r.setField(name, c)
	}
}

// Add appends the next value to a row whose fields are given by position.
func (r *RowEncoder) Add(c Cell) {
	switch s, i := r.schema, r.added; {
	case s.Sparse:
		r.addSparse(c)
	case i >= len(s.order):
	case i < len(r.fields.cells) && s.Inputs[i].Name == s.order[i]: // as usual, so the name need not be looked up
		r.setInput(i, &c, true)
	default:
		r.name = append(r.name[:0], s.order[i]...)
		r.Set(r.name, c)
	}
	r.added++
}

// SetFeature sets the field of the current row that has a feature id as its name.
func (r *RowEncoder) SetFeature(id uint64, value float32) {
	if r.schema.Sparse {
		r.sparse.row.ids = true
		r.numberedFeature(id, Float(float64(value)))
		return
	}
	r.name = strconv.AppendUint(r.name[:0], id, 10)
	r.Set(r.name, Float32(value))
}

// Reject marks the current row as invalid. End returns the first reason.
func (r *RowEncoder) Reject(format string, values ...any) {
	if r.fault == "" {
		r.fault = fmt.Sprintf(format, values...)
	}
}

// appendText appends to the text of the row.
func (r *RowEncoder) appendText(text []byte) {
	if r.fits(len(text)) {
		r.text = append(r.text, text...)
	}
}

// fits reports whether the current row stays within its size limit with more bytes. If not, it rejects the row.
func (r *RowEncoder) fits(more int) bool {
	ok := r.size()-r.begin+more <= r.maxRowBytes
	if !ok {
		r.Reject("it has more than %d bytes: send a shorter row", r.maxRowBytes)
	}
	return ok
}

// ignore notes the name of a field that the model does not read. It may be a misspelt one.
func (r *RowEncoder) ignore(name []byte) {
	const most, longest = 20, 64
	if len(r.unknown) < most {
		r.unknown = append(r.unknown, string(name[:min(len(name), longest)]))
	}
}

// End completes the current row, and returns an error if the row is invalid.
func (r *RowEncoder) End() error {
	switch {
	case r.schema.events != nil:
		r.endRequest()
	case r.schema.Sparse:
		r.endSparse()
	default:
		r.endFields()
	}
	if r.fault != "" {
		return rowError(r.count, r.fault)
	}
	r.count, r.begin, r.added = r.count+1, r.size(), 0
	return nil
}

func rowError(row int, reason string) error {
	return param.Errorf(param.Invalid, "row %d: %s", row+1, reason)
}

// Count returns the number of completed rows.
func (r *RowEncoder) Count() int { return r.count }

// Unseen returns the counts of values that training has not seen, over all batches so far. It is valid until Release.
func (r *RowEncoder) Unseen() *feature.UnseenCounter { return r.unseen }

// Full reports whether the batch has reached its size, so that the caller should call Batch.
func (r *RowEncoder) Full() bool { return r.count-r.first >= batchRows || r.size() >= batchBytes }

// size returns the bytes of the cells of the batch.
func (r *RowEncoder) size() int { return len(r.text) + numberBytes*r.numbers }

// Batch returns the features of the rows since the last batch. They are valid until the next one.
func (r *RowEncoder) Batch() (*batch.CSR, error) {
	r.encoded.Reset()
	var bad table.BadRows
	switch {
	case r.schema.events != nil:
		r.makeRequests()
	case r.schema.Sparse:
		bad = r.makeSparse()
	default:
		bad = r.makeFields()
	}
	if len(bad) > 0 {
		return nil, rowError(r.first+bad[0].Row, bad[0].Reason)
	}
	if r.schema.events == nil { // findID counts unknown ids
		r.unseen.AddRows(&r.encoded, 0, r.encoded.Rows())
	}
	r.encoded.FirstRow = int64(r.first)
	r.first, r.begin, r.text = r.count, 0, r.text[:0]
	r.numbers = 0
	return &r.encoded, nil
}

// Last returns the features of the remaining rows. As in a file, a field may be absent from some rows, but it is an
// error if all rows lack it.
func (r *RowEncoder) Last() (*batch.CSR, error) {
	if r.count == 0 {
		return nil, param.Errorf(param.Invalid, "there are no rows: send at least one")
	}
	var absent []string
	for i, last := range r.fields.last {
		if in := &r.schema.Inputs[i]; last == 0 && !in.Optional && !in.Rare && !r.omits(i) {
			absent = append(absent, in.Name)
		}
	}
	if absent != nil {
		return nil, param.Errorf(param.Invalid, "no row has the %s%s", r.describeAbsent(absent), r.ignoredFieldsHint())
	}
	return r.Batch()
}

// describeAbsent names the fields that all rows lack, and says what to do.
func (r *RowEncoder) describeAbsent(names []string) string {
	hasOffset := slices.Contains(names, r.schema.offset)
	switch {
	case len(names) == 1 && hasOffset:
		return fmt.Sprintf("field %q: add it, since the model needs the offset of every row", names[0])
	case len(names) == 1:
		return fmt.Sprintf("field %q: add it, with null for a missing value", names[0])
	case hasOffset:
		return fmt.Sprintf("fields %q: add them, with null for a missing value except in the offset %q", names, r.schema.offset)
	}
	return fmt.Sprintf("fields %q: add them, with null for a missing value", names)
}

// One ends the only row, and returns its features.
func (r *RowEncoder) One() (*batch.CSR, error) {
	if err := r.End(); err != nil {
		return nil, err
	}
	return r.Last()
}

// ignoredFieldsHint returns a suffix for error messages that lists the fields that were ignored.
func (r *RowEncoder) ignoredFieldsHint() string {
	if len(r.unknown) == 0 {
		return ""
	}
	return fmt.Sprintf("; the model does not use %q", r.unknown)
}
