package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestFingerprint(t *testing.T) {
	file := File{Path: "/lake/month=3/day=1/part.csv", Stored: 100, Rows: 9}
	for other, same := range map[File]bool{
		{Path: "s3://moved/month=3/day=1/part.csv", Stored: 100, Rows: 9}: true,
		{Path: "/lake/month=4/day=1/part.csv", Stored: 100, Rows: 9}:      false,
		{Path: file.Path, Stored: 101, Rows: 9}:                           false,
		{Path: file.Path, Stored: 100, Rows: 8}:                           false,
	} {
		if (other.Fingerprint() == file.Fingerprint()) != same {
			t.Errorf("%+v: the fingerprint is the same: %t", other, !same)
		}
	}
}

// TestTrainedFiles compares with the folds of each row. No file without training rows is named, and all are that have
// nothing else, unless they share a shard with the holdout.
func TestTrainedFiles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		m := &Manifest{Folds: new(Folds)}
		for i := range 1 + r.IntN(8) {
			m.Files = append(m.Files, File{Path: fmt.Sprint(i), Rows: 1 + r.Int64N(3000)})
			m.Rows += m.Files[i].Rows
		}
		m.Shards = CutShards(m.Rows)
		trained := r.Int64N(m.Rows) // the later rows are held out
		for _, s := range m.Shards {
			folds := slices.Repeat([]uint8{FoldHeldOut}, int(s.Rows))
			for i := range max(0, min(s.Rows, trained-s.FirstRow)) {
				folds[i] = 1
			}
			m.Folds.Counts = AppendFoldCounts(m.Folds.Counts, folds)
		}
		var first int64
		for _, f := range m.Files {
			named := slices.Contains(m.TrainedFiles(), f.Fingerprint())
			if named && first >= trained || !named && first+ShardRows(m.Rows) <= trained {
				t.Fatalf("the file with the rows from %d is named: %t, and the rows up to %d are trained on", first, named, trained)
			}
			first += f.Rows
		}
		if held := m.ShardsWithHoldout(); held[0].ID != m.Shards[trained/ShardRows(m.Rows)].ID {
			t.Fatalf("the holdout begins at row %d, but not in the shard %+v", trained, held[0])
		}
	}
}
