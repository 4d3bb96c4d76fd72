package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

func TestDeliveredModelsGiveWayOldestFirst(t *testing.T) {
	m := &ModelService{dir: t.TempDir()}
	for age, id := range []string{"a-newest", "c-newer", "b-older", "only-copy"} {
		model := filepath.Join(m.dir, id, artifact.ModelDir)
		os.MkdirAll(model, 0o755)
		os.WriteFile(filepath.Join(model, artifact.ModelFile), make([]byte, 100), 0o644)
		os.Chtimes(filepath.Dir(model), time.Time{}, time.Now().Add(-time.Duration(age)*time.Hour))
	}
	deliveredTo := func(id param.JobID) string { return map[bool]string{true: "runs/" + string(id)}[id != "only-copy"] }
	if freed := m.Evict(150, deliveredTo); freed != 200 || !m.Has("a-newest") || m.Has("b-older") || m.Has("c-newer") {
		t.Errorf("%d bytes were freed, or not those of the oldest two", freed)
	}
	if freed := m.Evict(1e9, deliveredTo); freed != 100 || !m.Has("only-copy") {
		t.Errorf("%d more bytes were freed", freed)
	}
	if err := m.Fetch(&parleyv1.FetchRequest{Job: "b-older"}, nil); err == nil || !strings.Contains(err.Error(), "runs/b-older") {
		t.Errorf("fetching an evicted model: %v", err)
	}
}
