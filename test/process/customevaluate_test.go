package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Commands that only look at a custom model run none of its code, and evaluate does so only with consent.
func TestCommandsOnACustomModel(t *testing.T) {
	longTest(t)
	ran := filepath.Join(t.TempDir(), "ran")
	p := newCustomPlace(t, "-fault=print", "-from=0", "-once="+ran)
	p.train("run")
	p.train("weak", "optimizer.rate=0.001")
	succeed(t, os.Remove(ran))
	for _, c := range []struct {
		command string
		code    int
		said    string
	}{
		{"model show run --html page.html", exitDone, "only for the loss"},
		{"model verify run", exitDone, "is whole"},
		{"model export run --to safetensors --out tensors", exitDone, "transform.json"},
		{"model export run --to onnx --out graph", exitUsage, "choose safetensors"},
		{"runs run weak", exitDone, "holdout loss"},
		{"data check job.yaml", exitDone, "code is not run"},
		{"data convert data.jsonl rows.svm --model run", exitUsage, "has no features"},
		{"evaluate run data.jsonl", exitUsage, "--allow-exec"},
		{"evaluate run data.jsonl --by user", exitUsage, "--by does not apply"},
	} {
		if o := p.run(strings.Fields(c.command)...); o.code != c.code || !strings.Contains(o.stdout+o.stderr, c.said) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.command, o.code, c.code, c.said, o.stdout, o.stderr)
		}
		if _, err := os.Stat(ran); err == nil {
			t.Fatalf("%s has run the model's code", c.command)
		}
	}

	compare := strings.Fields("evaluate run data.jsonl --against weak --allow-exec --json --require difference.loss.high<0")
	local := p.run(compare...)
	if local.code != exitDone || !strings.Contains(local.stdout, "compared_on_training_rows") {
		t.Fatalf("exit code %d:\n%s%s", local.code, local.stdout, local.stderr)
	}
	c := new(testCluster)
	p.addNode(c, "coordinator,ps,trainer")
	if remote := p.run(append(compare, "--cluster", c.address())...); remote.stdout != local.stdout {
		t.Errorf("a cluster gives\n%s%s\nand this process\n%s", remote.stdout, remote.stderr, local.stdout)
	}
	if left, _ := os.ReadDir(p.tmp); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
}
