package datashard

import (
	"bytes"
	"slices"

	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vectorcell"
	"parley/datashard/format/vw"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// rowParser parses the text of a dataset. Only one goroutine at a time may use it.
type rowParser struct {
	schema    *Schema
	manifest  *plan.Manifest
	names     []string // the dataset's columns, followed by model inputs that it lacks
	libsvm    libsvm.Parser
	vw        vw.Parser
	csv       csv.Parser
	jsonl     jsonl.Parser
	applier   *feature.Applier // nil if rows are used unchanged
	table     table.Batch
	offsets   table.RowOffsets
	bad       table.BadRows
	buffer    extentBuffer
	builder   coded.Builder
	block     batch.CSR // rows that are copied when they are complete
	laterRows batch.CSR // rows that are appended to those of an earlier run
}

// newRowParser returns a parser of raw cells. To produce features it also needs bind.
func (s *Schema) newRowParser(m *plan.Manifest) *rowParser {
	r := &rowParser{schema: s, manifest: m, names: s.names}
	r.libsvm = libsvm.Parser{Unlabeled: s.source.Unlabeled, Weighted: s.unpacked.Weighted,
		Queries: s.source.Spec.Group != "" || s.source.Fitted != nil || s.source.SkipsQueries}
	if s.format.Name == "libsvm" && s.source.Spec.Hash != nil {
		r.libsvm.HashBits = s.source.Spec.Hash.Bits
	}
	r.vw = s.policy.NewVWParser()
	r.csv = s.policy.NewCSVParser()
	r.jsonl.Arrays = s.listing.headerReader().InfersFields()
	r.jsonl.Vectors = s.vectors
	r.jsonl.Tags = func(name string) bool { return slices.Contains(s.Tags(), name) || s.policy.KeepsArrays(name) }
	r.jsonl.Lists = s.policy.KeepsLists
	r.jsonl.AnyCase = func(name string) bool { return s.policy.MatchesNames && !s.exactFields[table.Fold(name)] }
	r.jsonl.MarksPlain = s.source.Fitted != nil // the model may know a column with decimal commas
	return r
}

// bind prepares the parser to produce features with a transform, which may be nil.
func (r *rowParser) bind(t *feature.Transform) (err error) {
	r.libsvm.Base = libsvm.OneBased
	r.libsvm.SkipsZero = r.manifest.SkipsZero
	if r.schema.zeroBased(r.manifest) {
		r.libsvm.Base = libsvm.ZeroBased
	} else if r.manifest.ZeroBased && r.libsvm.HashBits > 0 {
		return param.Errorf(param.Invalid, "%s: numbers its columns from 1, but the model hashes ids that begin at 0: "+
			"write the rows as libsvm, with the ids of the training data", r.schema.source.Path)
	}
	if t == nil {
		return nil
	}
	r.names = r.schema.withRareInputs(t)
	names := r.names
	if r.schema.format.Sparse {
		names = nil
	}
	r.applier, err = r.schema.policy.Bind(t, names)
	if err == nil {
		r.applier.Typed(r.schema.kinds)
		r.applier.Tolerate(r.schema.source.Spec.Tolerant)
		if r.schema.source.Fitted == nil {
			r.applier.ForTraining()
		}
	}
	return err
}

// parseSparse appends the rows of sparse text to dst, and records their offsets in r.at and the bad ones in r.bad.
func (r *rowParser) parseSparse(dst *batch.CSR, text []byte) {
	if r.schema.format.Name == "vw" {
		r.vw.Parse(dst, &r.offsets, &r.bad, text)
		return
	}
	r.libsvm.Parse(dst, &r.offsets, &r.bad, text)
}

// labelTexts gives access to the raw labels of the rows that sparse has parsed.
func (r *rowParser) labelTexts(text []byte) feature.SparseLabels {
	return func(row int) []byte {
		line := bytes.TrimLeft(text[r.offsets.Starts[row]:], " \t")
		return line[:bytes.IndexAny(line, " \t\r\n|#")]
	}
}

// parseCells sets r.table to the wanted columns of a run, and r.at to the offsets of its rows.
func (r *rowParser) parseCells(run rowRun, want []int) error {
	r.offsets.Reset()
	switch r.schema.format.Name {
	case "libsvm":
		libsvm.Queries(&r.table, &r.offsets, run.data)
		if n := len(r.schema.source.Keep); n > 0 && r.schema.Wide().Vector != "" {
			r.table.Columns = vectorcell.KeptCells(run.data, n)
		}
	case "text":
		_, keys := r.columnsFromFile(want)
		document.ParseLines(&r.table, &r.offsets, run.data)
		r.insertOtherColumns(run, want, keys)
	case "jsonl":
		own, keys := r.columnsFromFile(want)
		r.jsonl.Want = r.jsonl.Want[:0]
		for _, i := range own {
			r.jsonl.Want = append(r.jsonl.Want, r.names[i])
		}
		r.jsonl.Parse(&r.table, &r.offsets, run.data)
		r.insertOtherColumns(run, want, keys)
	default:
		return r.parseColumns(run, want)
	}
	return nil
}

// parseColumns implements the method cells for csv text and typed rows.
func (r *rowParser) parseColumns(run rowRun, want []int) error {
	own, others := r.columnsFromFile(want)
	r.csv.Want = r.csv.Want[:0]
	for _, i := range own {
		if cell := run.layout.cell(i); cell != absent {
			r.csv.Want = append(r.csv.Want, cell)
		} else {
			others = true
		}
	}
	if !run.typed() {
		r.csv.Dialect = run.layout.Dialect
		r.csv.Columns = run.layout.Cells
		r.csv.Header = run.layout.Pattern
		r.csv.Quotes = csv.Quotes(r.manifest.Files[run.fileIndex].Quotes)
		r.csv.Parse(&r.table, &r.offsets, run.data)
	} else if err := r.readBlock(run, r.csv.Want); err != nil {
		return err
	}
	r.insertOtherColumns(run, want, others)
	for i, column := range want {
		r.table.Columns[i].Zone = run.layout.Unpacked.Zones[r.names[column]]
		r.table.Columns[i].Declared = run.layout.Unpacked.Declared[r.names[column]]
	}
	name := func(i int) string { return r.names[want[i]] }
	if !run.typed() {
		vectorcell.Split(&r.table, name, run.layout.Unpacked.Vectors, r.schema.source.Spec.Module != nil)
	}
	vectorcell.MarkBad(&r.table, name, r.schema.VectorLength)
	return nil
}

// columnsFromFile returns the wanted columns that come from the file, and whether any partition key is wanted.
func (r *rowParser) columnsFromFile(want []int) (own []int, keys bool) {
	for _, i := range want {
		if i < len(r.schema.names)-r.schema.keyColumns || i >= len(r.schema.names) {
			own = append(own, i)
		} else {
			keys = true
		}
	}
	return own, keys
}

// insertOtherColumns inserts the wanted partition keys, and the columns that the file lacks, into r.table.
func (r *rowParser) insertOtherColumns(run rowRun, want []int, keys bool) {
	if !keys {
		return
	}
	own := r.table.Columns
	fromFile := len(r.schema.names) - r.schema.keyColumns
	values := r.schema.keyValues(run.file)
	columns := make([]table.Column, 0, len(want))
	for _, i := range want {
		if i < fromFile && run.layout.cell(i) == absent {
			columns = append(columns, table.AllMissing(r.table.Rows))
			continue
		}
		if i < fromFile || i >= len(r.schema.names) {
			columns = append(columns, own[0])
			own = own[1:]
			continue
		}
		columns = append(columns, partition.Cells(values[i-fromFile], r.table.Rows))
	}
	r.table.Columns = columns
}

// readBlock sets r.table to columns of a run of typed rows. A row's line is its number.
func (r *rowParser) readBlock(run rowRun, columns []int) error {
	if err := r.table.ReadBlock(run.data, columns, int(run.skip), int(run.skip+run.rows)); err != nil {
		return run.malformed(err)
	}
	for row := range int(run.rows) {
		r.offsets.Add(0, row+1)
	}
	r.offsets.Total = int(run.rows)
	return nil
}
