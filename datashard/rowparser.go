package datashard

import (
	"bytes"
	"slices"

	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/sparseblock"
	"parley/datashard/format/vectorcell"
	"parley/datashard/format/vw"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// This file has the rowParser, which picks the parser of the dataset's format, and gives each run of rows the dataset's
// columns, whichever of them its file has and in whatever order. modelrows.go then makes features of the result.
// Loaders keep their parsers in a pool, since these own large buffers.
//
// The code uses these terms:
//
//   - A run is some consecutive rows of one file. They are lines of text, or typed: a binary block of columns, to which
//     Parquet and Arrow files are decoded. The run's layout has the file's header, and maps the dataset's columns to
//     the cells of its rows.
//   - Sparse formats (libsvm and vw) have numbered features instead of columns.
//   - The transform is the fitted preprocessing. Source.Fitted is nil in training, and set if a trained model reads.
//   - Partition keys come from key=value directories. They are the last schema.keyColumns of the schema's columns.
//   - Rare inputs are jsonl fields that the model uses, but that most training rows lacked. New data may lack them
//     altogether, so r.names has them after the schema's columns.
//   - A vector is a cell with a list of numbers, whose elements become columns. A file with a wide vector, which has
//     too many elements for that, has been converted to sparse rows.

// rowParser parses runs of text or of typed rows. Only one goroutine at a time may use it.
type rowParser struct {
	schema   *Schema        // the columns of the dataset, and its format
	manifest *plan.Manifest // says how each file is quoted, and how ids are numbered
	names    []string       // the dataset's columns, followed by model inputs that it lacks
	// libsvm is the parser of that format. Only one of this and the next three is used.
	libsvm    libsvm.Parser
	vw        vw.Parser           // for Vowpal Wabbit's format
	csv       csv.Parser          // for csv and its variants; its Want also lists the cells of typed rows
	jsonl     jsonl.Parser        // for JSON lines
	sparse    sparseblock.Decoder // for the sparse rows of typed files, whose ids libsvm turns into columns
	applier   *feature.Applier    // applies the transform; nil if rows are used unchanged
	table     table.Batch         // the cells of the last run, after parseCells
	offsets   table.RowOffsets    // where each row of the last run begins
	bad       table.BadRows       // the bad rows of the last run, after appendModelRows
	buffer    extentBuffer        // the memory into which runs are read
	builder   coded.Builder       // collects the coded block of Loader.LoadBlock
	block     batch.CSR           // the rows of Loader.parseBlock, which copies them when they are complete
	laterRows batch.CSR           // sparse rows, before they are appended to those of an earlier run
}

// newRowParser returns a parser of raw cells. To produce features it also needs bind.
func (s *Schema) newRowParser(m *plan.Manifest) *rowParser {
	r := &rowParser{schema: s, manifest: m, names: s.names}
	// Queries accepts the token qid:N, a row's query, before its features. That is allowed if the job groups its rows,
	// if a trained model reads them, or if the caller asks to skip it.
	r.libsvm = libsvm.Parser{Unlabeled: s.source.Unlabeled,
		Queries: s.source.Spec.Group != "" || s.source.Fitted != nil || s.source.SkipsQueries}
	if s.format.Name == "libsvm" && s.source.Spec.Hash != nil {
		r.libsvm.HashBits = s.source.Spec.Hash.Bits
	}
	// The policy says how the job reads the columns of this source.
	r.vw = s.policy.NewVWParser()
	r.csv = s.policy.NewCSVParser()
	// These tell the jsonl parser how to read each field that it meets: whether the elements of arrays are columns,
	// which fields may be arrays of strings (Tags and Lists), and which may be spelled in another case.
	r.jsonl.Arrays = s.listing.headerReader().InfersFields()
	r.jsonl.Vectors = s.vectors
	r.jsonl.Tags = func(name string) bool { return slices.Contains(s.Tags(), name) || s.policy.KeepsArrays(name) }
	r.jsonl.Lists = s.policy.KeepsLists
	// MatchesNames says that the job matches columns by name in any case. exactFields has the case-folded names of the
	// fields that nevertheless match only as they are spelled.
	r.jsonl.AnyCase = func(name string) bool { return s.policy.MatchesNames && !s.exactFields[table.Fold(name)] }
	// MarksPlain marks the cells that are JSON numbers and not strings, so that their point is read as a decimal
	// point.
	r.jsonl.MarksPlain = s.source.Fitted != nil // the model may know a column with decimal commas
	return r
}

// bind prepares the parser to produce features with a transform, which may be nil.
func (r *rowParser) bind(t *feature.Transform) (err error) {
	// The base is the id of the first feature. SkipsZero drops the id 0 from rows that otherwise count from 1.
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
		// Columns that the files declare numeric are read as plain numbers, whatever the notation of the training data.
		// Tolerate takes unreadable cells for missing values if the job says so. ForTraining encodes labels as training
		// needs them.
		r.applier.Typed(r.schema.kinds)
		r.applier.Tolerate(r.schema.source.Spec.Tolerant)
		if r.schema.source.Fitted == nil {
			r.applier.ForTraining()
		}
	}
	return err
}

// parseSparse appends the rows of a run of a sparse format to dst, which is empty. It records their offsets in
// r.offsets, and the bad ones in r.bad.
func (r *rowParser) parseSparse(dst *batch.CSR, run rowRun) error {
	switch u := &run.layout.Unpacked; {
	case u.SparseBlocks:
		if err := r.sparse.Read(run.data, int(run.skip), int(run.skip+run.rows)); err != nil {
			return run.malformed(err)
		}
		r.sparse.AppendRows(dst, &r.bad, &r.libsvm, u.Base(), u.Weighted)
		r.numberRows(run)
	case r.schema.format.Name == "vw":
		r.vw.Parse(dst, &r.offsets, &r.bad, run.data)
	default:
		r.libsvm.Parse(dst, &r.offsets, &r.bad, run.data)
	}
	return nil
}

// exactLabels gives access to the unrounded labels of the rows that parseSparse has found in a run.
func (r *rowParser) exactLabels(rows *batch.CSR, run rowRun) feature.SparseLabels {
	if run.typed() {
		return func(row int) (float64, []byte) { return r.sparse.Label(row), nil }
	}
	return func(row int) (float64, []byte) {
		line := bytes.TrimLeft(run.data[r.offsets.Starts[row]:], " \t")
		cell := line[:bytes.IndexAny(line, " \t\r\n|#")]
		if x, ok := decimal.Float64(cell); ok {
			return x, cell
		}
		return float64(rows.Labels[row]), nil
	}
}

// parseCells sets r.table to the wanted columns of a run, and r.offsets to the offsets of its rows. want has positions
// in r.names.
func (r *rowParser) parseCells(run rowRun, want []int) error {
	r.offsets.Reset()
	switch r.schema.format.Name {
	case "libsvm": // its only columns are the qid, or the kept cells of a file with wide vectors
		return r.parseSparseCells(run)
	case "text":
		_, hasOthers := r.columnsFromFile(want)
		document.ParseLines(&r.table, &r.offsets, run.data)
		r.insertOtherColumns(run, want, hasOthers)
	case "jsonl":
		own, hasOthers := r.columnsFromFile(want)
		r.jsonl.Want = r.jsonl.Want[:0]
		for _, i := range own {
			r.jsonl.Want = append(r.jsonl.Want, r.names[i])
		}
		r.jsonl.Parse(&r.table, &r.offsets, run.data)
		r.insertOtherColumns(run, want, hasOthers)
	default:
		return r.parseColumns(run, want)
	}
	return nil
}

// parseSparseCells is parseCells for libsvm, and for what is converted to it.
func (r *rowParser) parseSparseCells(run rowRun) error {
	// Keep names the columns whose raw values the caller wants beside the features.
	kept := len(r.schema.source.Keep)
	if r.schema.Wide().Vector == "" {
		kept = 0
	}
	if !run.typed() {
		libsvm.Queries(&r.table, &r.offsets, run.data)
		if kept > 0 {
			r.table.Columns = vectorcell.KeptCells(run.data, kept)
		}
		return nil
	}
	err := r.readBlock(run, table.FirstColumns(sparseblock.Columns + kept)[sparseblock.Columns:])
	if kept == 0 { // no row has a qid
		r.table.Columns = []table.Column{table.Constant("", int(run.rows))}
	}
	return err
}

// parseColumns is parseCells for csv text and typed rows, whose files may have their columns in any order.
func (r *rowParser) parseColumns(run rowRun, want []int) error {
	own, hasOthers := r.columnsFromFile(want)
	r.csv.Want = r.csv.Want[:0]
	for _, i := range own {
		if cell := run.layout.cell(i); cell != absent {
			r.csv.Want = append(r.csv.Want, cell)
		} else {
			hasOthers = true
		}
	}
	if !run.typed() {
		// By Pattern the parser recognizes a header that is repeated among the rows.
		r.csv.Dialect = run.layout.Dialect
		r.csv.Columns = run.layout.Cells
		r.csv.Header = run.layout.Pattern
		r.csv.Quotes = csv.Quotes(r.manifest.Files[run.fileIndex].Quotes)
		r.csv.Parse(&r.table, &r.offsets, run.data)
	} else if err := r.readBlock(run, r.csv.Want); err != nil {
		return err
	}
	r.insertOtherColumns(run, want, hasOthers)
	// A typed file may give a column a time zone, and a declared type, which only a user's own model uses.
	for i, column := range want {
		r.table.Columns[i].Zone = run.layout.Unpacked.Zones[r.names[column]]
		r.table.Columns[i].Declared = run.layout.Unpacked.Declared[r.names[column]]
	}
	name := func(i int) string { return r.names[want[i]] }
	if !run.typed() {
		// In csv each element of a vector has so far the text of the whole vector. Split gives it its number, and for a
		// user's own model (Module) also a declared type.
		vectorcell.Split(&r.table, name, run.layout.Unpacked.Vectors, r.schema.source.Spec.Module != nil)
	}
	// A row is bad if one of its vectors is malformed, or has another length than the dataset's.
	vectorcell.MarkBad(&r.table, name, r.schema.VectorLength)
	return nil
}

// columnsFromFile returns the wanted columns that come from the file, and whether any partition key is wanted.
func (r *rowParser) columnsFromFile(want []int) (own []int, hasKeys bool) {
	for _, i := range want {
		// The columns beyond those of the schema are rare inputs of the model, which jsonl may have.
		if i < len(r.schema.names)-r.schema.keyColumns || i >= len(r.schema.names) {
			own = append(own, i)
		} else {
			hasKeys = true
		}
	}
	return own, hasKeys
}

// insertOtherColumns inserts the wanted partition keys, and the columns that the file lacks, into r.table, which so far
// has only the columns from the file. hasOthers says whether there are any to insert.
func (r *rowParser) insertOtherColumns(run rowRun, want []int, hasOthers bool) {
	if !hasOthers {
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

// readBlock sets r.table to columns of a run of typed rows.
func (r *rowParser) readBlock(run rowRun, columns []int) error {
	if err := r.table.ReadBlock(run.data, columns, int(run.skip), int(run.skip+run.rows)); err != nil {
		return run.malformed(err)
	}
	r.numberRows(run)
	return nil
}

// numberRows sets r.offsets for a run of typed rows, in which a row's line is its number.
func (r *rowParser) numberRows(run rowRun) {
	for row := range int(run.rows) {
		r.offsets.Add(0, row+1)
	}
	r.offsets.Total = int(run.rows)
}
