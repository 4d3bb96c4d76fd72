package scoring

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"parley/datashard/convert"
	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/predict"
	"parley/predict/offline"
)

// evidence records the facts about some rows that determine the output schema: which types their kept cells rule out,
// and whether any row is bad. The schema is guessed from the evidence of the first rows. Evidence merges by union, so
// one pass over all rows is enough to correct a wrong guess.
type evidence struct {
	Kept []typeSet // for each kept column
	Bad  bool      // some row is bad
}

func (e evidence) union(other evidence) evidence {
	sum := evidence{Kept: slices.Clone(e.Kept), Bad: e.Bad || other.Bad}
	for i := range min(len(sum.Kept), len(other.Kept)) {
		sum.Kept[i] |= other.Kept[i]
	}
	return sum
}

// observe adds the evidence of a batch to e.
func (s *scorer) observe(e *evidence, b *offline.Batch) {
	e.Bad = e.Bad || len(b.Bad) > 0
	for i := range s.kept {
		e.Kept[i] = s.kept[i].observe(e.Kept[i], &b.Cells.Columns[i], b.Cells.Rows)
	}
}

// guess returns the evidence of the first rows.
func (s *scorer) guess(ctx context.Context) (e evidence, err error) {
	e = evidence{Kept: make([]typeSet, len(s.kept)), Bad: s.MaxBadRows != nil && *s.MaxBadRows > 0}
	if s.IsTable() {
		_, err = s.data.Read(ctx, offline.Unit{Rows: min(s.chunks[0].Rows, offline.BatchRows)}, func(b *offline.Batch) error {
			s.observe(&e, b)
			return nil
		})
	}
	return e, err
}

// sameColumns reports whether a and b give the same output schema. Bad rows add the column error, but only to a table,
// and not to jsonl, where only the bad rows themselves have that field.
func (s *scorer) sameColumns(a, b evidence) bool {
	for i := range s.kept {
		if s.kept[i].typeFor(a.Kept[i]) != s.kept[i].typeFor(b.Kept[i]) {
			return false
		}
	}
	return a.Bad == b.Bad || !s.IsTable() || s.Format == "jsonl"
}

// summary holds the evidence and the warning counts of scored rows.
type summary struct {
	Seen  evidence // includes that of the guess
	Notes offline.Notes
	Added int64 `json:",omitempty"` // rows of the output less those of the input
	Cold  int64 `json:",omitempty"` // users who got the popular items
}

func (s *scorer) merge(sum *summary, next summary) error {
	sum.Seen = sum.Seen.union(next.Seen)
	return s.data.Merge(&sum.Notes, next.Notes)
}

// chunk is consecutive rows in the output format: text or NumPy without a header, or a whole Parquet or Arrow file.
type chunk struct {
	summary
	data []byte // invalid if Seen contradicts the guess
}

func (o *Options) newTableWriter(to *bytes.Buffer, fields []columnar.Field) (convert.TableWriter, error) {
	switch o.Format {
	case "parquet":
		return columnar.NewParquetWriter(to, columnar.Schema{Fields: fields})
	case "arrow":
		return columnar.NewArrowWriter(to, columnar.Schema{Fields: fields})
	}
	return newTextWriter(to, o.Format, fields, o.VectorColumn == ""), nil
}

// encode scores the rows of a chunk. Once they contradict the guess, it only collects their evidence.
func (s *scorer) encode(ctx context.Context, guess evidence, u offline.Unit) (c *chunk, err error) {
	if len(guess.Kept) != len(s.kept) {
		return nil, param.Errorf(param.Invalid, "the state of the task is malformed")
	}
	switch s.Format {
	case Lines:
		return s.encodeLines(ctx, u)
	case NumPy:
		return s.encodeMatrix(ctx, u)
	}
	var out bytes.Buffer
	rows := newTableBuilder(s, guess)
	w, err := s.newTableWriter(&out, s.fields(guess))
	if err != nil {
		return nil, err
	}
	c = &chunk{summary: summary{Seen: guess.union(evidence{})}}
	var scores predict.Scores
	var scored offline.Notes
	c.Notes, err = s.data.Read(ctx, u, func(b *offline.Batch) error {
		s.observe(&c.Seen, b)
		if !s.sameColumns(guess, c.Seen) {
			return nil
		}
		if err := s.score(ctx, &scores, b, &scored); err != nil {
			return err
		}
		if err := rows.fill(ctx, b, &scores); err != nil {
			return err
		}
		if err := s.checkKept(guess, b); err != nil {
			return err
		}
		return w.Table(&rows.Batch)
	})
	err = errors.Join(err, w.Close())
	c.data = out.Bytes()
	c.Notes.Add(scored)
	return c, err
}

// errWrongGuess says that a file has to be written again, with the evidence of all rows.
var errWrongGuess = errors.New("the columns of the output differ from those of its first rows")

// writeFile writes a file of the chunks that chunks passes to add, in order, and returns their summary.
func (s *writer) writeFile(w io.Writer, guess evidence, chunks func(add func(*chunk) error) error) (summary, error) {
	sum := summary{Seen: guess}
	file, err := s.newJoiner(w, guess)
	if err != nil {
		return sum, err
	}
	err = chunks(func(c *chunk) error {
		if err := s.merge(&sum, c.summary); err != nil || !s.sameColumns(guess, sum.Seen) {
			return err
		}
		return file.Add(c.data)
	})
	switch {
	case err != nil:
		return sum, err
	case !s.sameColumns(guess, sum.Seen):
		return sum, errWrongGuess
	}
	return sum, file.Close()
}

func (s *writer) newJoiner(w io.Writer, e evidence) (columnar.Joiner, error) {
	switch s.Format {
	case "parquet":
		return columnar.NewParquetJoiner(w), nil
	case "arrow":
		return columnar.NewArrowJoiner(w), nil
	case NumPy:
		return newMatrixJoiner(w, s.chunks, s.shape)
	}
	packed, err := convert.Compress(w, s.Compression)
	if err == nil && (s.Format == "csv" || s.Format == "tsv") {
		_, err = packed.Write(convert.Header(s.Format, namesOf(s.fields(e))))
	}
	return textJoiner{packed}, err
}

type textJoiner struct{ io.WriteCloser }

func (j textJoiner) Add(lines []byte) error {
	_, err := j.Write(lines)
	return err
}
