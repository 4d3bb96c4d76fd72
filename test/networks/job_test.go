//go:build linux

package networks

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// jobText is a job that costs little, but whose pulls and pushes fill several packets. An epoch has 4 rounds. Its
// workers and ranges divide evenly among the nodes, so that a node that joins or returns is given some.
const jobText = `name: table
data:
  train: {path: rows.svm, format: libsvm}
model: {kind: logistic, l2: 1e-6}
optimizer: {kind: adagrad}
run:
  batch: 32
  workers: 12
  ranges: 6
  seed: 1
  checkpoint: {every: 2s}
`

// writeJob writes the job and its rows into a directory, and returns the job's path.
func writeJob(t *testing.T, dir string) string {
	random := rand.New(rand.NewPCG(1, 2))
	var rows strings.Builder
	for range 4 * 12 * 32 {
		label := random.IntN(2)
		fmt.Fprint(&rows, label)
		for field := range 100 {
			fmt.Fprintf(&rows, " %d:1", 1+60*field+label+random.IntN(59))
		}
		rows.WriteByte('\n')
	}
	path := filepath.Join(dir, "job.yaml")
	check(t, os.WriteFile(filepath.Join(dir, "rows.svm"), []byte(rows.String()), 0o644))
	check(t, os.WriteFile(path, []byte(jobText), 0o644))
	return path
}

// trainArguments returns the command that trains the job in a directory.
func trainArguments(t *testing.T, dir string, epochs int) []string {
	output := filepath.Join(dir, "out")
	return []string{"train", writeJob(t, dir), "--json", "output=" + output, fmt.Sprint("run.epochs=", epochs)}
}

// localHashes has the hash of a run in one process, by the number of epochs.
var localHashes struct {
	sync.Mutex
	byEpochs map[int]string
}

func localHash(t *testing.T, epochs int) string {
	localHashes.Lock()
	defer localHashes.Unlock()
	if localHashes.byEpochs == nil {
		localHashes.byEpochs = map[int]string{}
	}
	if localHashes.byEpochs[epochs] == "" {
		report := newNamespace(t, "local").run(trainArguments(t, t.TempDir(), epochs)...)
		localHashes.byEpochs[epochs] = hashOf(t, report)
	}
	return localHashes.byEpochs[epochs]
}

// hashOf returns the model's hash in the report that parley train --json has printed.
func hashOf(t *testing.T, report string) string {
	var fields struct {
		Hash string `json:"model_sha256"`
	}
	if err := json.Unmarshal([]byte(report), &fields); err != nil || fields.Hash == "" {
		t.Fatalf("the report has no hash: %v\n%s", err, report)
	}
	return fields.Hash
}
