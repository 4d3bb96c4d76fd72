package artifact

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestModelOfAStreamOutlivesItsFilesOnNFS(t *testing.T) {
	defer func(was func(string) bool) { isOnNFS = was }(isOnNFS)
	isOnNFS = func(string) bool { return true }
	m := factorModel(100)
	m.Job = []byte(`{"run":{"until":"forever"}}`)
	m = saveColumns(t, m, []uint32{7})
	mapped, err := m.Map()
	if err != nil {
		t.Fatal(err)
	}
	defer mapped.Close()
	if err := os.Truncate(filepath.Join(m.Dir(), PartFile(0)), 0); err != nil { // its pages are lost, as on NFS
		t.Fatal(err)
	}
	got := make([]float32, m.Layout().Width)
	if err := mapped.Gather(got, []uint32{7}); err != nil || !slices.Equal(got, rowOf(7, len(got))) {
		t.Error(got, err)
	}
}
