package columnar

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// sidecar returns a part of a checkpoint of Delta, whose records have structs, lists and maps.
func sidecar(t *testing.T) []byte {
	t.Helper()
	found, err := filepath.Glob("../../testdata/lakes/delta-name/data/_delta_log/_sidecars/*.parquet")
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: %v", found, err)
	}
	data, err := os.ReadFile(found[0])
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestEachRecord(t *testing.T) {
	data := sidecar(t)
	var added, removed int
	err := EachRecord(bytes.NewReader(data), int64(len(data)), "x", []string{"add.partitionValues", "add.size", "remove.path", "none"}, func(r map[string]any) error {
		add, _ := r["add"].(map[string]any)
		if remove, ok := r["remove"].(map[string]any); ok && add == nil {
			if path, ok := remove["path"].(string); ok && path != "" && len(remove) == 1 {
				removed++
			}
			return nil
		}
		values, _ := add["partitionValues"].(map[string]any)
		if size, ok := add["size"].(int64); !ok || size < 100 || len(values) != 1 || len(add) != 2 || len(r) != 2 {
			t.Errorf("a record is %v", r)
		}
		added++
		return nil
	})
	if err != nil || added < 4 || removed == 0 {
		t.Errorf("%d files added, %d removed: %v", added, removed, err)
	}
	stop := errors.New("stop")
	if err := EachRecord(bytes.NewReader(data), int64(len(data)), "x", []string{"add"}, func(map[string]any) error { return stop }); err != stop {
		t.Error(err)
	}
}

// TestRecordsOfLists reads the lists that a Writer has written.
func TestRecordsOfLists(t *testing.T) {
	var b bytes.Buffer
	w, err := NewParquetWriter(&b, Schema{Sparse: true, ZeroBased: true})
	if err != nil {
		t.Fatal(err)
	}
	rows := &batch.CSR{Labels: []float32{1, 0, 1}, Offsets: []uint32{0, 2, 2, 3}, Columns: []uint32{3, 7, 1}, Values: []float32{1, 2, 3}}
	if err := errors.Join(w.Sparse(rows), w.Close()); err != nil {
		t.Fatal(err)
	}
	var got [][]any
	if err := EachRecord(bytes.NewReader(b.Bytes()), int64(b.Len()), "x", []string{"indices"}, func(r map[string]any) error {
		list, _ := r["indices"].([]any)
		got = append(got, list)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	var want [][]any
	for i := range rows.Rows() {
		var list []any
		for _, c := range rows.Columns[rows.Offsets[i]:rows.Offsets[i+1]] {
			list = append(list, int64(c))
		}
		want = append(want, list)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestDamagedRecords changes bytes of a file. None of the changes may end the process.
func TestDamagedRecords(t *testing.T) {
	whole := sidecar(t)
	r := rand.New(rand.NewPCG(1, 1))
	for range sampled(1500) {
		changed := bytes.Clone(whole)
		for range 1 + r.IntN(3) {
			changed[r.IntN(len(changed))] = byte(r.Uint32())
		}
		err := EachRecord(bytes.NewReader(changed), int64(len(changed)), "x", []string{"add", "remove"}, func(map[string]any) error { return nil })
		if err != nil && param.KindOf(err) == param.Unknown {
			t.Errorf("%v", err)
		}
	}
}
