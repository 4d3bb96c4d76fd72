package process

import (
	"os"
	"strings"
	"testing"
)

// TestDamagedModelsAreNoticed changes each file of a model so that it can still be read.
func TestDamagedModelsAreNoticed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("rows.csv", "x,y\n"+strings.Repeat("1,no\n2,yes\n3,yes\n1,yes\n", 10))
	p.write("job.yaml", "{data: {train: rows.csv, label: y}, model: {kind: logistic, l2: 0.1}, output: out}")
	p.ok("train", "job.yaml")
	flip := func(text string) string { return text[:len(text)-1] + string([]byte{text[len(text)-1] ^ 1}) }
	for _, c := range []struct {
		file    string
		change  func(string) string
		command string
	}{
		{"params.safetensors", flip, "predict out rows.csv"},
		{"transform.json", func(s string) string { return s[:50] }, "evaluate out rows.csv"},
		{"model.json", strings.NewReplacer(`"yes"`, `"yet"`).Replace, "model show out"},
		{"baseline.json", flip, "data convert rows.csv rows.npz --model out"},
	} {
		whole := p.read("out/model/" + c.file)
		p.write("out/model/"+c.file, c.change(whole))
		p.says(t, exitFailed, "out/model/"+c.file+" was changed", c.command)
		p.write("out/model/"+c.file, whole)
	}
	if err := os.Remove(p.path("out/model/baseline.json")); err != nil {
		t.Fatal(err)
	}
	p.says(t, exitDone, "baseline.json is missing", "predict out rows.csv") // which does not read it
}
