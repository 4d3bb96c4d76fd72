package datashard

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// noGroup is the key of a row without a value in the column of data.group.
const noGroup = 0

// columnIndex returns the position of a column for rowParser.cells, or -1. The only column of libsvm text is its qid.
func (s *Schema) columnIndex(name string) int {
	switch {
	case !s.format.sparse:
		return slices.Index(s.names, s.Spelling(name))
	case s.Wide().Vector != "":
		return slices.Index(s.source.Keep, name)
	case s.format.name == "libsvm" && name == job.QueryColumn:
		return 0
	}
	return -1
}

// appendGroupedRows is appendModelRows for data with data.group. It also appends to block.Groups.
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
			reason = fmt.Sprintf("%s is missing, but ranking needs the group of every row: add it, or leave such rows out", r.schema.source.Spec.Group)
		case !(0 <= label && label <= metric.MaxGrade):
			reason = fmt.Sprintf("the label is no relevance grade from 0 to %d, which ranking needs: convert the labels to grades, such as 0 to 4", metric.MaxGrade)
		}
		if reason != "" && !r.bad.Has(i) {
			return param.Errorf(param.Invalid, "%s", describe(run.badRow(&r.at, table.BadRow{Row: i, Reason: reason})))
		}
	}
	return nil
}

// appendGroups appends the key of each row's group, which is the hash of its cell as it is written.
func (r *rowParser) appendGroups(dst []uint64, run rowRun) ([]uint64, error) {
	spec := &r.schema.source.Spec
	at := r.schema.columnIndex(spec.Group)
	if at < 0 {
		return nil, param.Errorf(param.Invalid, "%s: has no column %s, which is data.group: add it", run.file.path, table.Quote(spec.Group))
	}
	if err := r.cells(run, []int{at}); err != nil {
		return nil, err
	}
	column := &r.table.Columns[0]
	column.Expand()
	var text []byte
	for row := range r.table.Rows {
		key := uint64(noGroup)
		if text = text[:0]; !r.table.Bad.Has(row) {
			text = column.AppendText(text, row)
		}
		if id := bytes.TrimSpace(text); cell.MissingSpelling(id) < 0 && !slices.Contains(spec.Missing, string(text)) {
			key = xxh3.Hash(id)
		}
		dst = append(dst, key)
	}
	return dst, nil
}
