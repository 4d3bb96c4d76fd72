package datashard

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/internal/feature/fitting"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// This file has the second half of a rowParser's work: turning a run of rows into model rows, which are sparse rows of
// features with their labels. Loader and BatchReader call appendRun. Formats with columns are parsed to cells first,
// and then transformed. Sparse formats are parsed straight to rows, and changed in place.
//
// A run is some consecutive rows of one file. block is the batch.CSR that collects the rows of several runs. The
// parser's applier applies the fitted preprocessing, and is nil if sparse rows, such as libsvm, are used unchanged.
// Parsing a run leaves its cells in r.table, the position of each row in r.offsets, and the rows that cannot be used in
// r.bad. A bad row keeps its place among the rows, without values.

// appendRun appends the model rows of a run to block, and the descriptions of its bad rows to bad. fit, if not nil,
// collects the statistics of sparse rows before they are transformed.
func (r *rowParser) appendRun(block *batch.CSR, bad []plan.BadRow, run rowRun,
	fit *fitting.Fit) ([]plan.BadRow, error) {
	before := block.Rows()
	appendRows := r.appendModelRows
	if r.schema.source.Spec.Group != "" {
		appendRows = r.appendGroupedRows
	}
	if err := appendRows(block, run, fit); err != nil {
		return nil, err
	}
	// The run must give as many rows as the scan has found in it.
	if err := run.checkRows(block.Rows() - before); err != nil {
		return nil, err
	}
	for _, b := range r.bad {
		bad = append(bad, run.badRow(&r.offsets, b))
	}
	return bad, nil
}

// appendModelRows parses a run, and appends its feature rows to block. It leaves the run's bad rows in r.bad.
func (r *rowParser) appendModelRows(block *batch.CSR, run rowRun, fit *fitting.Fit) error {
	switch {
	// sparseRows resets its destination, so only the first run can be parsed straight into block.
	case r.schema.format.Sparse && block.Rows() == 0:
		return r.sparseRows(block, run, fit)
	case r.schema.format.Sparse:
		if err := r.sparseRows(&r.laterRows, run, fit); err != nil {
			return err
		}
		block.Add(&r.laterRows, func(int) bool { return true })
		return nil
	}
	// Want lists the columns that the preprocessing reads, and only these are parsed.
	if err := r.parseCells(run, r.applier.Want()); err != nil {
		return err
	}
	r.applier.Apply(block, &r.table)
	r.bad = r.table.Bad
	return nil
}

// sparseRows sets rows to the model rows of a run of a sparse format. The fit and the recoding of labels also get each
// label as it is written, since float32 may not represent it.
func (r *rowParser) sparseRows(rows *batch.CSR, run rowRun, fit *fitting.Fit) error {
	rows.Reset()
	r.offsets.Reset()
	r.bad = r.bad[:0]
	if err := r.parseSparse(rows, run); err != nil {
		return err
	}
	if fit != nil {
		fit.AddSparse(rows, &r.bad, r.batchOrigin(run))
		fit.AddSparseLabels(rows, &r.bad, r.batchOrigin(run), r.exactLabels(rows, run))
	}
	if r.applier != nil {
		// This weights, scales and hashes the values in place, and empties the bad rows.
		r.applier.ApplySparse(rows, &r.bad)
	}
	// Recoding turns the labels of the files into those that the model learns, such as its classes. Unlabeled rows are
	// read for prediction, and need none.
	if r.applier != nil && !r.schema.source.Unlabeled {
		r.applier.RecodeSparse(rows, &r.bad, r.exactLabels(rows, run))
	}
	return nil
}

// batchOrigin tells the fit where the rows of the run that was parsed last are, for its messages.
func (r *rowParser) batchOrigin(run rowRun) fitting.BatchOrigin {
	return fitting.BatchOrigin{Row: run.first, File: run.fileIndex,
		Line: func(i int) int64 { return run.line + int64(r.offsets.Lines[i]) - 1 }}
}

// noGroup is the key of a row without a value in the column of data.group. Other keys are hashes of 64 bits, which
// practically never are 0.
const noGroup = 0

// appendGroupedRows is appendModelRows for ranking, where data.group names the column of each row's query. It also
// appends to block.Groups, and fails on a row that has no group or no valid grade, unless that is bad anyway.
func (r *rowParser) appendGroupedRows(block *batch.CSR, run rowRun, fit *fitting.Fit) error {
	before := block.Rows()
	groups, err := r.appendGroups(block.Groups, run) // comes first, since callers use the cells that were parsed last
	if err == nil {
		err = r.appendModelRows(block, run, fit)
	}
	if err != nil {
		return err
	}
	block.Groups = groups
	for i, label := range block.Labels[before:] {
		reason := ""
		switch {
		case groups[before+i] == noGroup:
			reason = fmt.Sprintf("%s is missing, but ranking needs the group of every row: add it, or "+
				"leave such rows out", r.schema.source.Spec.Group)
		case !(0 <= label && label <= metric.MaxGrade):
			reason = fmt.Sprintf("the label is no relevance grade from 0 to %d, which ranking needs: convert the "+
				"labels to grades, such as 0 to 4", metric.MaxGrade)
		}
		if reason != "" && !r.bad.Has(i) {
			bad := run.badRow(&r.offsets, table.BadRow{Row: i, Reason: reason})
			return param.Errorf(param.Invalid, "%s", badRowMessage(bad))
		}
	}
	return nil
}

// appendGroups appends the key of each row's group, which is the hash of its cell as it is written.
func (r *rowParser) appendGroups(dst []uint64, run rowRun) ([]uint64, error) {
	spec := &r.schema.source.Spec
	at := r.schema.columnIndex(spec.Group)
	if at < 0 {
		return nil, param.Errorf(param.Invalid, "%s: has no column %s, which is data.group: add it", run.file.Path,
			table.Quote(spec.Group))
	}
	if err := r.parseCells(run, []int{at}); err != nil {
		return nil, err
	}
	column := &r.table.Columns[0]
	// A dictionary-encoded column becomes a plain one, with a value for each row.
	column.Expand()
	var text []byte
	for row := range r.table.Rows {
		key := uint64(noGroup)
		if text = text[:0]; !r.table.Bad.Has(row) {
			text = column.AppendText(text, row)
		}
		// A cell has no group if it is a usual spelling of a missing value, or one that data.missing lists.
		if id := bytes.TrimSpace(text); cell.MissingSpelling(id) < 0 && !slices.Contains(spec.Missing, string(text)) {
			key = xxh3.Hash(id)
		}
		dst = append(dst, key)
	}
	return dst, nil
}
