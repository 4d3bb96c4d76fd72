package process

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"strings"
	"testing"
)

// TestCommandsKeepFiles: no command replaces its input, the data of its model, a file of a model, or any other of the user's.
func TestCommandsKeepFiles(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", carRows(100))
	p.write("lake/day=1/part.csv", carRows(10))
	p.write("index.html", "<!doctype html>\n<title>mine</title>")
	p.write("cars.yaml", "data: {train: cars.csv, label: y}\nmodel: linear\noutput: out\n")
	p.ok("train", "cars.yaml")
	for _, line := range []string{
		"data profile cars.csv --html cars.csv",
		"data profile cars.csv --html index.html",
		"runs out --html cars.yaml",
		"data check cars.yaml --quarantine cars.csv",
		"data check cars.yaml --quarantine cars.yaml",
		"data convert --force cars.csv cars.csv",
		"data convert --force lake lake/day=1/part.csv",
		"predict out lake --out lake/day=1/part.csv",
		"predict out lake --out cars.csv",
		"predict out lake --out index.html",
		"predict out lake --keep town --out cars.yaml",
		"model export out --to csv --out lake/day=1/part.csv",
		"model export out --to npz --out cars.csv",
		"model export out --to safetensors --out out/model/params.safetensors",
		"model export out --to npz --out out/report.json",
	} {
		args := strings.Fields(line)
		file := args[len(args)-1]
		before := p.read(file)
		if o := p.run(args...); o.code != exitUsage || p.read(file) != before {
			t.Errorf("%s: exit code %d: %s", line, o.code, o.stderr)
		}
	}
}

// TestExportsReplaceExports: each is recognized by the next one.
func TestExportsReplaceExports(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", carRows(100))
	p.write("cars.yaml", "data: {train: cars.csv, label: y}\nmodel: {kind: gbdt, trees: 2}\noutput: out\n")
	p.ok("train", "cars.yaml")
	for _, format := range []string{"lightgbm", "sql", "sql --dialect postgres", "onnx", "safetensors", "npz", "npz"} {
		p.ok(strings.Fields("model export out --out exported --to " + format)...)
	}
}

// TestCopiesOfRowsArePrivate: others can read a copy of rows only if they can read the original.
func TestCopiesOfRowsArePrivate(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", carRows(100))
	p.write("cars.yaml", "data: {train: cars.csv, label: y}\nmodel: linear\noutput: out\n")
	p.ok("train", "cars.yaml")
	node := startNode(t)
	isPrivate := func(name string) bool {
		info, err := os.Stat(p.path(name))
		return err == nil && info.Mode()&0o004 == 0
	}
	for range 2 { // the second time, each command replaces its own file
		for _, line := range []string{
			"data convert --force cars.csv copy.parquet",
			"data convert --force cars.csv --parts 2 parts",
			"data profile cars.csv --html page.html",
			"predict out cars.csv --keep town --out kept.csv",
			"predict out cars.csv --explain 1 --out explained.parquet",
			"predict out cars.csv --keep town --cluster " + node.Bind + " --out cluster.csv",
		} {
			args := strings.Fields(line)
			p.ok(args...)
			if got := isPrivate(args[len(args)-1]); got != isPrivate("cars.csv") {
				t.Errorf("%s: private: %v", line, got)
			}
		}
		if err := os.Chmod(p.path("cars.csv"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnattendedJobsDeleteStagedRows: no command follows these jobs, so their trainers delete the rows.
func TestUnattendedJobsDeleteStagedRows(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("cars.csv", carRows(100))
	node := startNode(t, "--http", "127.0.0.1:0", "--allow-exec", "--outputs", p.dir)
	jobOf := func(output, label string) string {
		return fmt.Sprintf("data: {train: {path: 'exec:cat %s', format: csv}, label: %s}\nmodel: linear\noutput: %s\n", p.path("cars.csv"), label, output)
	}
	for output, label := range map[string]string{"done": "y", "failed": "none"} {
		reply, err := http.Post("http://"+node.HTTP+"/v1/jobs", "application/yaml", strings.NewReader(jobOf(output, label)))
		if err != nil {
			t.Fatal(err)
		}
		reply.Body.Close()
		o := p.run("wait", path.Base(reply.Header.Get("Location")), "--cluster", node.Bind)
		if !strings.Contains(o.stdout, " is "+output) || (o.code == exitDone) != (output == "done") {
			t.Errorf("%s: %s: %+v", output, reply.Status, o)
		}
	}
	p.write("cars.yaml", jobOf("detached", "y"))
	p.ok("wait", strings.TrimSpace(p.ok("train", "cars.yaml", "--detach", "--cluster", node.Bind)), "--cluster", node.Bind)
	for _, output := range []string{"done", "failed", "detached"} {
		eventually(t, output+" has an empty stage", func() bool {
			entries, err := os.ReadDir(p.path(output + "/stage"))
			return err == nil && len(entries) == 0
		})
	}
}
