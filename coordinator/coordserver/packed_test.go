package coordserver

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/plan"
)

// TestLargeTransform: it is compressed once for all orders, and comes back from the job store and in the model's files.
func TestLargeTransform(t *testing.T) {
	r, sampled, dir := &jobRecord{job: testJob(t)}, testManifest(), t.TempDir()
	sampled.Transform = fmt.Appendf(nil, "%q", bytes.Repeat([]byte("x"), plan.LargeTransform))
	train, test := *sampled, *sampled
	first := r.packedOf(sampled, nil).transform()
	packed := r.packedOf(&train, &test)
	if &packed.transform()[0] != &first[0] {
		t.Error("the transform is compressed again")
	}
	a, b := packed.manifests()
	for i, data := range [][]byte{a, b} {
		if err := os.WriteFile(filepath.Join(dir, trainFile), data, 0o600); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(r.loadManifest(dir, trainFile, i), sampled) {
			t.Errorf("manifest %d comes back differently", i)
		}
	}
	if files, err := rpc.UnpackFiles(packed.packedFiles()); err != nil || !bytes.Equal(files[artifact.TransformFile], train.Transform) {
		t.Errorf("the model gets another transform; error %v", err)
	}
}
