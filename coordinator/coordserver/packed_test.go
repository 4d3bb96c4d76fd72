package coordserver

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// TestEarlyModelFiles: a job offers its transform only while it trains, and only if that is large.
func TestEarlyModelFiles(t *testing.T) {
	const transform = `{"version":1,"recipe":{"features":[{"kind":"category","parts":[{"name":"c","column":"c"}]}]},` +
		`"blocks":[{"values":[%q]}],"columns":1}`
	for category, isLarge := range map[string]bool{"x": false, strings.Repeat("x", plan.LargeTransform): true} {
		train := testManifest()
		train.Transform = fmt.Appendf(nil, transform, category)
		inBubble(t, func(t *testing.T, w *world) {
			expect := func(id, phase string, offered bool) {
				t.Helper()
				if phase != "" {
					w.expect(id, phase, "")
				}
				files, err := w.server.EarlyModelFiles(param.JobID(id))
				if err != nil || (files != nil) != offered {
					t.Errorf("in the phase %q, files are offered: %t; error %v", phase, files != nil, err)
				}
				if offered && !bytes.Equal(maps.Collect(files.Files)[artifact.TransformFile], train.Transform) {
					t.Error("the transform is not among the files")
				}
			}
			isAssign := func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil }
			isSave := func(m *parleyv1.CoordinatorMessage) bool { return m.GetSave() != nil }
			a := w.connect("n", "trainer", "ps").lives().works(isScan, isAssign)
			id := w.submit()
			w.pass(time.Second)
			expect(id, "profiling", false)
			w.withRecord(id, func(r *jobRecord) {
				r.machine.Step(time.Now(), "n", coordinator.ScanResponse{Train: train})
				w.server.driver.dispatchLocked(r)
			})
			w.pass(time.Second)
			expect(id, "training", isLarge)
			expect("unknown", "", false)
			a.works(isScan, isSave)
			w.pass(2 * time.Second)
			expect(id, "saving", false) // the parameters are sent instead
		})
	}
}
