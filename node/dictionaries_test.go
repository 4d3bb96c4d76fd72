package node

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/net/rpc"
	"parley/internal/storage/scratch"
	"parley/node/agent"
)

// Dictionaries in parts and in files give the model of one process, also on a trainer that joins after their relays are gone.
func TestDictionariesInParts(t *testing.T) {
	skipIfShort(t)
	rows, ids := []byte("label,id,shop\n"), map[string]bool{}
	for row := range 70_000 {
		id := fmt.Sprint("a customer's number ", row*row%100_003)
		rows, ids["id="+id] = fmt.Appendf(rows, "%d,%s,s%d\n", row%7%2, id, row%14), true
	}
	path := filepath.Join(t.TempDir(), "rows.csv")
	noError(t, os.WriteFile(path, rows, 0o644))
	keys := []string{"data.features=[{category: id}, {cross: [shop, id]}]", "optimizer.kind=adagrad", "run.epochs=1", "run.batch=256"}
	want := modelHash(t, path, keys...)

	defer func(limit func() int64) { scratch.HeapLimit = limit }(scratch.HeapLimit)
	scratch.HeapLimit = func() int64 { return 0 }
	t.Run("cluster", func(t *testing.T) {
		c := startCluster(t, rpc.TCP{}, "coordinator,ps", "trainer", "trainer")
		r, _ := c.report(jobOf(t, path, keys...), func() {
			if scratch.FileBytes() == 0 {
				t.Error("no dictionary is in a file")
			}
			c.kill("1")
			c.kill("2")
			c.library = agent.NewDatasetCache()
			c.add("3", "trainer")
		})
		if r.ModelSHA256 != want {
			t.Errorf("the hash is %s, want %s", r.ModelSHA256, want)
		}
		files, _ := filepath.Glob(filepath.Join(c.nodes["0"].config.DataDir, agent.ModelsDir, "*", "model", "vocabulary.txt"))
		names, err := os.ReadFile(files[0])
		noError(t, err)
		if !strings.HasPrefix(string(names), strings.Join(slices.Sorted(maps.Keys(ids)), "\n")+"\n") {
			t.Error("the model's first columns are not the sorted ids")
		}
	})
}
