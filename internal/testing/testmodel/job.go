package testmodel

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// The number of distinct ids in the data.
const (
	Users = 40
	Items = 30
)

// Data returns rows for the model as JSON lines. Users are strings and items are integers, from 0 on. A history has up
// to two items more than HistoryLength, and may be empty. A model that has learned nothing has a loss of 0.69, and a
// trained one reaches about 0.3.
func Data(rows int, seed uint64) []byte {
	r := rand.New(rand.NewPCG(seed, 1))
	var text bytes.Buffer
	for range rows {
		user, item := r.IntN(Users), r.IntN(Items)
		history := make([]int, r.IntN(HistoryLength+3))
		for i := range history {
			history[i] = r.IntN(Items)
		}
		x := [XLength]float64{r.NormFloat64(), r.NormFloat64(), r.NormFloat64()}
		click := 0
		if r.Float64() < sigmoid(2*sign(item)*(x[0]+float64(1.5*sign(user)))) {
			click = 1
		}
		list, _ := json.Marshal(history) // cannot fail for integers
		fmt.Fprintf(&text, `{"user":"u%d","item":%d,"history":%s,"x":[%.3f,%.3f,%.3f],"click":%d.0}`+"\n",
			user, item, list, x[0], x[1], x[2]+1, click)
	}
	return text.Bytes()
}

func sign(id int) float64 { return float64(id%2*2 - 1) }

// Job returns a job file that trains the model on data.jsonl into the directory run, both beside the file. Each
// top-level key has one line.
func Job(command []string) string {
	list, _ := json.Marshal(command) // cannot fail for strings
	return fmt.Sprintf(`data: {train: data.jsonl, holdout: 0.2, read: {click: number}}
model: {kind: custom, command: %s, tables: {item: [history, item], user: [user]}, lengths: {history: %d}}
optimizer: {kind: adam, rate: 0.03}
run: {epochs: 3, batch: 32, workers: 2, seed: 1}
output: run
`, list, HistoryLength)
}

// Write writes data.jsonl with some rows, and job.yaml, into a directory. It returns the path of job.yaml.
func Write(t testing.TB, dir string, rows int, command []string) string {
	t.Helper()
	job := filepath.Join(dir, "job.yaml")
	for path, content := range map[string][]byte{job: []byte(Job(command)), filepath.Join(dir, "data.jsonl"): Data(rows, 1)} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return job
}
