package evaluate

// This file finds out whether the other model of a comparison was trained on its rows. There are two kinds of evidence.
// The model names the files that it was trained on, which works for any kind and size, but not for a copy of the rows.
// And it has a sketch of a sample of its rows, which recognizes them anywhere, unless most rows equal others anyway.

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/related"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict/offline"
)

// otherModel names that model in the warning.
const otherModel = "the model of --against"

// sharesFiles reports whether a dataset reads rows that its model was trained on, as far as the files tell. own is the
// data section of the job whose holdout the dataset is, if it is a subset.
func sharesFiles(d *offline.Dataset, own *job.Data) bool {
	other, err := d.Model.MadeBy()
	if err != nil {
		return false
	}
	// A model that has divided the rows in the same way has held out the same ones. Under data.split that depends only on
	// the row itself. A random holdout depends on its position, so that lasts only as long as the files are the same.
	held := &other.Data
	heldOutAlike := d.IsSubset() && held.Holdout > 0 && reflect.DeepEqual(held.Split, own.Split)
	if !own.Split.ByTime() { // the job itself compares the times
		heldOutAlike = heldOutAlike && held.Holdout >= own.Holdout && held.Fold == own.Fold
	}
	trained := d.Model.TrainedFiles
	positionsMatter := own.Split == nil && len(trained) < plan.MostTrainedFiles // else the list may lack the first files
	var first int64
	for _, f := range d.Data().Manifest().Files {
		if f.Rows == 0 {
			continue
		}
		if full, err := filepath.Abs(f.Path); err == nil && !strings.Contains(f.Path, "://") {
			f.Path = full // as in the job, whose fingerprint has the name of the directory
		}
		at := slices.Index(trained, f.Fingerprint())
		if positionsMatter && at == 0 && heldOutAlike {
			trained = trained[1:]
		} else if positionsMatter {
			heldOutAlike = false
		}
		if at >= 0 && !heldOutAlike && d.Reads(first, f.Rows) {
			return true
		}
		first += f.Rows
	}
	return false
}

// rowMatcher compares the rows of a dataset with the sketch of its model's training rows.
type rowMatcher struct {
	sketch *related.Sketch
	hash   func(*batch.CSR) []uint32
}

// newRowMatcher returns nil if the model has no sketch.
func newRowMatcher(d *offline.Dataset) *rowMatcher {
	text, _ := d.Model.Read(artifact.BaselineFile) // the file is optional
	baseline, err := drift.Decode(text)
	if err != nil || baseline.Rows == nil || len(baseline.Rows.Hashes) == 0 {
		return nil
	}
	return &rowMatcher{baseline.Rows, selfcheck.RowHasher(d.Data().Transform(), d.Model.Columns)}
}

// mostRowHashes bounds Accumulator.RowHashes. The sketch has a few hundred hashes, so that is plenty.
const mostRowHashes = 1 << 14

// mergeRowHashes appends as many hashes as mostRowHashes allows.
func mergeRowHashes(dst, next []uint32) []uint32 {
	return append(dst, next[:min(len(next), mostRowHashes-len(dst))]...)
}

// appendHashes appends the hashes of those good rows of a batch that the sketch could have. m may be nil.
func (m *rowMatcher) appendHashes(hashes []uint32, b *offline.Batch) []uint32 {
	if m == nil {
		return hashes
	}
	rows := b.Features
	rows.Weights = make([]float32, rows.Rows())
	for i := range rows.Weights {
		if b.BadRow(i) == nil {
			rows.Weights[i] = float32(batch.Weight(b.Features.Weights, i))
		}
	}
	for _, hash := range m.hash(&rows) {
		if m.sketch.Covers(hash) {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// knows reports whether the model was trained on many of the rows with these hashes. m may be nil.
func (m *rowMatcher) knows(hashes []uint32) bool { return m != nil && m.sketch.Knows(hashes) }
