package plan

// This file says which files of a dataset a model has been trained on, so that a later comparison can warn that it
// measures the model on its own training rows.

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"parley/internal/linalg/buffer"
)

// Fingerprint identifies a file and the rows that were read from it, without its content. It covers the file's size,
// the number of those rows, its name, and the directories that tell it from its namesakes: the partition directories
// above it, or else its own directory. It leaves out the rest of the path, since a dataset may be moved as a whole.
func (f File) Fingerprint() string {
	parts := strings.Split(filepath.ToSlash(f.Path), "/")
	first := max(0, len(parts)-2)
	for first > 0 && strings.Contains(parts[first], "=") && strings.Contains(parts[first-1], "=") {
		first--
	}
	sum := sha256.Sum256(fmt.Appendln(nil, parts[first:], f.Stored, f.Rows))
	return fmt.Sprintf("%x", sum[:6])
}

// MostTrainedFiles bounds TrainedFiles to about 40 kB of model.json.
const MostTrainedFiles = 1024

// TrainedFiles returns the Fingerprint of each file that surely has training rows. Of very many files it returns the
// last ones, which in a partitioned dataset are the newest, and so the likeliest to be compared on.
func (m *Manifest) TrainedFiles() []string { return buffer.Map(m.trainedFiles(), File.Fingerprint) }

// TrainedContents returns the Content of the same files.
func (m *Manifest) TrainedContents() []string { return buffer.Map(m.trainedFiles(), File.Content) }

// Content tells a file from one that was rewritten with the same Fingerprint. It also depends on which columns are read.
func (f File) Content() string { return fmt.Sprintf("%08x", uint32(f.RowSum)) }

func (m *Manifest) trainedFiles() (files []File) {
	var first int64
	for _, f := range m.Files {
		if f.Rows > 0 && m.surelyTrains(first, first+f.Rows) {
			files = append(files, f)
		}
		first += f.Rows
	}
	return files[max(0, len(files)-MostTrainedFiles):]
}

// surelyTrains reports whether some of the rows from first to end are trained on. The manifest counts training rows only
// by shard, so that is sure if a shard has more of them than it has rows outside the range.
func (m *Manifest) surelyTrains(first, end int64) bool {
	if m.Folds == nil || len(m.Folds.Counts) != len(m.Shards)*FoldCountBytes {
		return true
	}
	for id := first / ShardRows(m.Rows); id < int64(len(m.Shards)) && m.Shards[id].FirstRow < end; id++ {
		s := m.Shards[id]
		inside := min(end, s.FirstRow+s.Rows) - max(first, s.FirstRow)
		if m.trainingRowsOf(s) > s.Rows-inside {
			return true
		}
	}
	return false
}

// ShardsWithHoldout returns the shards in which data.split leaves some good rows out of training. Folds must
// not be nil.
func (m *Manifest) ShardsWithHoldout() (shards []Shard) {
	for _, s := range m.Shards {
		if m.trainingRowsOf(s)+int64(len(m.BadIn(s.FirstRow, s.Rows))) < s.Rows {
			shards = append(shards, s)
		}
	}
	return shards
}

func (m *Manifest) trainingRowsOf(s Shard) int64 { return rowsWithout(m.Folds.Counts, s.ID, 0) }
