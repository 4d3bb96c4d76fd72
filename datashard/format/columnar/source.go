package columnar

import (
	"context"
	"errors"
	"io"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// Source reads the columns of an Arrow or Parquet file, or of a data file of a table.
type Source interface {
	Schema() Schema
	Rows() int64 // of the whole file, or -1 if that is unknown
	ShowTypes()
	ReadLists(field int)
	ReadJSONLists(field int)
	KeepCodes(rows int)
	NextTable(dst *table.Batch, want []int) error
}

// KindOf classifies a column of a typed file. Decimals are numeric although they are read as text, to keep all digits.
func KindOf(f Field) cell.Reading {
	switch {
	case f.Unsupported && f.List == NumberLists:
		return cell.OfNumberLists
	case f.Unsupported && f.List == StringLists:
		return cell.OfStringLists
	case f.Width > 0:
		return cell.OfWideVectors
	case f.Unsupported:
		return cell.OfLists
	case f.Bytes:
		return cell.OfBytes
	case f.Index:
		return cell.OfIndex
	case f.IsNumber():
		return cell.AsNumber
	case f.Kind == table.Time:
		return cell.AsTime
	}
	return cell.AsCategory
}

// PositionOf returns the position of a field, or -1.
func PositionOf(fields []Field, name string) int {
	return slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
}

// CellScan calls visit with each batch of some columns of a file. lines has the line of each row, and is nil for a
// typed file.
type CellScan func(columns []string, visit func(b *table.Batch, lines []int64) error) error

// ScanCells returns the CellScan of a typed file.
func ScanCells(ctx context.Context, c Source) CellScan {
	return func(columns []string, visit func(*table.Batch, []int64) error) error {
		want := buffer.Map(columns, func(name string) int { return PositionOf(c.Schema().Fields, name) })
		for b := new(table.Batch); ; {
			err := errors.Join(context.Cause(ctx), c.NextTable(b, want))
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err == nil {
				err = visit(b, nil)
			}
			if err != nil {
				return err
			}
		}
	}
}
