package shuffle

import (
	"encoding/binary"

	"parley/datashard/shardcache"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// Run is some consecutive rows, with all that encoding and decoding them takes.
type Run struct {
	plan.Shard        // the rows; ID is that of their first shard, if they begin with one
	Key        string // the hash of all that the parsed rows and their folds depend on
	HasFolds   bool   // each row has a fold, from data.split
	HasGroups  bool   // each row has a group, from data.group
}

// Append encodes rows of a run as a cache file. Before that come the folds and the groups of the whole run,
// and the positions if rows are left out.
func (run Run) Append(dst []byte, rows batch.Selection) []byte {
	dst, _ = binary.Append(append(dst, rows.Folds...), binary.LittleEndian, rows.Groups) // integers always encode
	if int64(rows.Rows()) < run.Rows {
		dst, _ = binary.Append(dst, binary.LittleEndian, rows.Positions)
	}
	return shardcache.Append(dst, run.Key, 0, rows.CSR)
}

// Decode reverses Append, in the memory of dst. selected is the number of rows that were
// encoded. The result has no CSR if data is anything else.
func (run Run) Decode(dst *batch.RowBuffer, data []byte, selected int64) (rows batch.Selection) {
	if selected < 0 {
		return rows
	}
	var folds []uint8
	var groups []uint64
	if run.HasFolds {
		folds = make([]uint8, run.Rows)
	}
	count := run.Rows
	if run.HasGroups {
		groups = make([]uint64, count)
	} else if selected < count {
		count = selected
		rows.Positions = make([]uint32, selected)
	}
	for _, field := range []any{folds, groups, rows.Positions} {
		n, err := binary.Decode(data, binary.LittleEndian, field)
		if err != nil {
			return rows
		}
		data = data[n:]
	}
	if rows.CSR = shardcache.Decode(dst, data, run.Key, 0, run.FirstRow, count); rows.CSR != nil {
		rows.Folds = folds
		rows.Groups = groups
	}
	return rows
}
