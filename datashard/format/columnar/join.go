package columnar

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/param"
)

// Joiner writes the rows of several files as one file, without encoding them again. So pieces of a file can be written
// in parallel. The files must come from the same kind of Writer and the same Schema, and there must be at least one.
type Joiner interface {
	Add(file []byte) error
	// Close completes the file. It does not close what is written to.
	Close() error
}

// NewParquetJoiner returns a Joiner that copies row groups.
func NewParquetJoiner(w io.Writer) Joiner { return &parquetJoiner{file: parquetWriter{out: w}} }

type parquetJoiner struct{ file parquetWriter }

var errPiece = param.Errorf(param.Corrupt, "a piece of the Parquet file is corrupt")

func (j *parquetJoiner) Add(file []byte) error {
	const head, tail = len(parquetMagic), 4 + len(parquetMagic)
	if len(file) < head+tail {
		return errPiece
	}
	end := len(file) - tail - int(binary.LittleEndian.Uint32(file[len(file)-tail:]))
	var meta format.FileMetaData
	if end < head || thrift.Unmarshal(new(thrift.CompactProtocol), bytes.Clone(file[end:len(file)-tail]), &meta) != nil { // meta refers to the copy
		return errPiece
	}
	w, begin := &j.file, head
	if w.offset == 0 {
		w.meta, begin = meta, 0
		w.meta.RowGroups, w.meta.NumRows = nil, 0
	}
	shift := w.offset - int64(begin)
	for _, group := range meta.RowGroups {
		group.FileOffset, group.Ordinal = group.FileOffset+shift, int16(min(len(w.meta.RowGroups), math.MaxInt16))
		for i := range group.Columns {
			chunk := &group.Columns[i].MetaData
			if chunk.DataPageOffset += shift; chunk.DictionaryPageOffset != 0 {
				chunk.DictionaryPageOffset += shift
			}
		}
		w.meta.RowGroups, w.meta.NumRows = append(w.meta.RowGroups, group), w.meta.NumRows+group.NumRows
	}
	return w.write(file[begin:end])
}

func (j *parquetJoiner) Close() error { return j.file.Close() }

// NewArrowJoiner returns a Joiner that copies record batches.
func NewArrowJoiner(w io.Writer) Joiner { return &arrowJoiner{out: w} }

type arrowJoiner struct {
	out  io.Writer
	file *ipc.FileWriter
}

func (j *arrowJoiner) Add(file []byte) error {
	r, err := ipc.NewMappedFileReader(file)
	if err != nil {
		return err
	}
	defer r.Close() // it is in memory
	if j.file == nil {
		j.file, err = ipc.NewFileWriter(j.out, ipc.WithSchema(r.Schema()))
	}
	for i := 0; err == nil && i < r.NumRecords(); i++ {
		record, failed := r.RecordBatch(i)
		if err = failed; err == nil {
			err = j.file.Write(record)
		}
	}
	return err
}

func (j *arrowJoiner) Close() error { return j.file.Close() }
