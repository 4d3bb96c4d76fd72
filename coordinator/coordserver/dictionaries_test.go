package coordserver

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// manifestWithParts has two parts of text, and one with a list.
func manifestWithParts() *plan.Manifest {
	m, names := testManifest(), dictionary.ListOf([]string{"b", "a"})
	m.Transform = fmt.Appendf(nil, "[%q,%s]", bytes.Repeat([]byte("x"), plan.LargeTransform), dictionary.Reference(0))
	m.Lists = dictionary.NewLists([]*dictionary.Merged{{Totals: dictionary.Totals{Names: 2, Bytes: 2, JSONBytes: 6},
		Runs: []dictionary.StoredRun{{Run: names.Run([]uint64{0, 1}, []int64{1, 1})}}}})
	return m
}

func TestLargeTransformIsSplitOnce(t *testing.T) {
	r, sampled := &jobRecord{job: testJob(t)}, manifestWithParts()
	train, test := *sampled, *sampled
	first := r.packedOf(sampled, nil).parts()
	packed := r.packedOf(&train, &test)
	if packed.parts()[0] != first[0] {
		t.Error("the transform is split again")
	}
	if files, err := rpc.UnpackFiles(packed.packedFiles()); err != nil || !bytes.HasSuffix(files[artifact.TransformFile], []byte(`x",["a","b"]]`)) {
		t.Errorf("the model gets another transform; error %v", err)
	}
	store := &jobStore{environment: new(environment), dir: t.TempDir()}
	panics.Must(0, store.commitParts("job", first, nil))
	a, b := packed.manifests()
	loaded := []*plan.Manifest{unpackManifest(a), unpackManifest(b)}
	panics.Must(0, loadDictionaries(filepath.Join(store.dir, "job"), loaded[0], loaded[1]))
	for i, m := range loaded {
		if !bytes.Equal(m.WholeTransform(), sampled.WholeTransform()) {
			t.Errorf("manifest %d comes back differently", i)
		}
	}
	if rpc.Unpack(a, new(plan.Manifest)) == nil {
		t.Error("a version that knows no parts would accept the manifest")
	}
}

// startWithParts brings a job with manifestWithParts into training, and returns its order to prepare.
func (w *world) startWithParts() *parleyv1.Prepare {
	a := w.connect("n", "trainer", "ps").lives().works(isScan, func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil })
	id := w.submit()
	w.pass(time.Second)
	w.withRecord(id, func(r *jobRecord) {
		r.machine.Step(time.Now(), "n", coordinator.ScanResponse{Train: manifestWithParts()})
		w.server.driver.dispatchLocked(r)
	})
	w.pass(time.Second)
	return a.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetPrepare() != nil })[0].GetPrepare()
}

// servedParts returns how many parts of an order the coordinator gives to the holder of a pass.
func (w *world) servedParts(order *parleyv1.Prepare, pass string) (served int) {
	for _, name := range unpackManifest(order.GetTrain()).PartNames() {
		want := &parleyv1.GetRowsRequest_Dictionary{Dictionary: &parleyv1.DictionaryBytes{Sha256: name.SHA256}}
		reply, _ := parleyv1.NewControlClient(w.conn).GetDictionary(w.t.Context(), &parleyv1.GetRowsRequest{Job: order.GetJob(), Pass: pass, Want: want})
		if _, err := dictionary.ReadPart(name, bytes.NewReader(reply.GetData())); err == nil {
			served++
		}
	}
	return served
}

func partFilesIn(dir string) []string {
	return panics.Must(filepath.Glob(filepath.Join(dir, "*", partPrefix+"*")))
}

// The parts outlast a restart or a failover, are in a backup, and go when the job ends.
func TestPartsSurviveTheCoordinator(t *testing.T) {
	aloneAndInGroup(t, "parts", func(t *testing.T, dirs stores) {
		var order *parleyv1.Prepare
		restored := t.TempDir()
		dirs.run(t, 0, func(t *testing.T, w *world) {
			order = w.startWithParts()
			backup := panics.Must(w.jobs().Backup(t.Context(), &parleyv1.BackupRequest{}))
			panics.Must(0, os.Mkdir(filepath.Join(restored, order.GetJob()), 0o700))
			for file, err := backup.Recv(); err == nil; file, err = backup.Recv() {
				panics.Must(0, os.WriteFile(filepath.Join(restored, file.GetName()), file.GetData(), 0o600))
			}
		})
		for _, dirs := range []stores{dirs, {restored}} {
			dirs.run(t, len(dirs)-1, func(t *testing.T, w *world) {
				if own, others := w.servedParts(order, order.GetPass()), w.servedParts(order, "wrong"); own != 3 || others != 0 {
					t.Errorf("%d parts are served, and %d with a wrong pass", own, others)
				}
				w.withRecord(order.GetJob(), func(r *jobRecord) { w.server.driver.abortLocked(r, param.Errorf(param.Invalid, "enough")) })
			})
			if left := partFilesIn(dirs[0]); len(left) > 0 {
				t.Errorf("an ended job has left %v", left)
			}
		}
	})
}

func TestJobWithADamagedPartStartsOver(t *testing.T) {
	dirs := stores{t.TempDir()}
	var id string
	dirs.run(t, 0, func(t *testing.T, w *world) { id = w.startWithParts().GetJob() })
	panics.Must(0, os.WriteFile(partFilesIn(dirs[0])[0], make([]byte, 1<<20), 0o600))
	dirs.run(t, 0, func(t *testing.T, w *world) {
		a := w.connect("n", "trainer", "ps").lives().works()
		w.pass(time.Minute)
		w.expect(id, "done", "")
		if len(a.orders(isScan)) == 0 {
			t.Error("the data was not read again")
		}
	})
}

// A restarted coordinator needs the starting point to create the ranges again, but no node needs all of it.
func TestStartingPointIsStoredButNotSent(t *testing.T) {
	var start plan.WeightEncoder
	start.Add(1, 0.5)
	train := testManifest()
	train.Additive = &plan.AdditiveSearch{Start: start.Weights}
	packed := (&jobRecord{job: testJob(t)}).packedOf(train, nil)
	sent, _ := packed.manifests()
	if got := unpackManifest(sent).Additive.Start; got != nil {
		t.Errorf("the nodes get the starting point %v", got)
	}
	if got := unpackManifest(packed.stored()).Additive.Start; !bytes.Equal(got, start.Weights) {
		t.Errorf("the stored starting point is %v", got)
	}
}
