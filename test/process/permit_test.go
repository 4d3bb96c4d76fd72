package process

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

// TestPermitted: jobs on a node read below --data-roots and write below --outputs, and what is
// refused is told with the node, the path, the flag and what to do.
func TestPermitted(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.write("data/train.svm", smallData())
	p.write("data/part-1.svm", smallData())
	p.write("private/rows.svm", smallData())
	for link, to := range map[string]string{"data/link.svm": "../private/rows.svm", "data/near.svm": "train.svm"} {
		if err := os.Symlink(to, p.path(link)); err != nil {
			t.Fatal(err)
		}
	}
	node := startNode(t, "--data-roots", p.path("data")+",postgres://db.invalid/shop", "--outputs", p.path("written"))
	train := func(args ...string) outcome {
		return p.run(append([]string{"train", "job.yaml", "--cluster", node.Bind, "--force"}, args...)...)
	}
	for _, args := range [][]string{
		{"data.train.path=data/train.svm"},
		{"data.train.path=data/near.svm", "data.test.path=data/part-*.svm"},
		{"data.train.path=data/part-1.svm", "run.checkpoint.to=written/kept"},
	} {
		if o := train(args...); o.code != exitDone {
			t.Errorf("%v: exit code %d: %s", args, o.code, o.stderr)
		}
	}
	if o := train("data.train.path=data/train.svm"); !strings.Contains(o.stderr, "there are no checkpoints: node "+node.Node+": run.checkpoint.to: out/checkpoints: on this node, jobs may write to only locations under written") || p.exists("out/checkpoints") {
		t.Errorf("it does not say why there are no checkpoints, or has some:\n%s", o.stderr)
	}
	p.ok("train", "job.yaml", "output=private/model")
	reads, writes := ": on this node, jobs may read only locations under data or postgres://db.invalid/shop: use an allowed location, or add this one to --data-roots", ": on this node, jobs may write to only locations under written: use an allowed location, or add this one to --outputs"
	for _, c := range []struct {
		want string
		args []string
	}{
		{"data.train: train.svm" + reads, nil},
		{"data.train: private/none.svm" + reads, []string{"data.train.path=private/none.svm", "data.train.format=libsvm"}},
		{"data.train: data/link.svm" + reads, []string{"data.train.path=data/link.svm"}},
		{"data.train: data/link.svm" + reads, []string{"data.train.path=data/l*.svm"}},
		{"data.train: data/link.svm" + reads, []string{"data.train.path=data"}},
		{"data.train: s3://bucket/rows.svm" + reads, []string{"data.train.path=s3://bucket/rows.svm"}},
		{"data.test: private/rows.svm" + reads, []string{"data.train.path=data/train.svm", "data.test.path=private/rows.svm"}},
		{"model.init: private/model" + reads, []string{"data.train.path=data/train.svm", "model.init=private/model"}},
		{"data.train: postgres://db.invalid/other" + reads, []string{"data.train.path=postgres://ann:secret@db.invalid/other", "data.train.table=x", "data.label=y"}},
		{"data.stage: out/stage" + writes, []string{"data.train.path=postgres://ann:secret@db.invalid/shop", "data.train.table=x", "data.label=y"}},
		{"run.checkpoint.to: private/kept" + writes, []string{"data.train.path=data/train.svm", "run.checkpoint.to=private/kept"}},
	} {
		o := train(append(c.args, "output=out")...)
		last := o.stderr[strings.LastIndexByte(strings.TrimSpace(o.stderr), '\n')+1:]
		if o.code != exitUsage || !strings.Contains(last, "node "+node.Node+": ") || !strings.Contains(last, c.want) || strings.Contains(o.stderr, "secret") {
			t.Errorf("%v: exit code %d: %s", c.args, o.code, o.stderr)
		}
	}
	if p.exists("private/kept") {
		t.Error("there is something in a folder that was refused")
	}
	for output, want := range map[string]string{"written/later": "the results are in written/later", "later": "the results could not be written to later: node " + node.Node + ": later" + writes} {
		id := strings.TrimSpace(p.ok("train", "job.yaml", "--cluster", node.Bind, "--detach", "data.train.path=data/train.svm", "output="+output))
		p.run("wait", id, "--cluster", node.Bind) // TestWaitForUnwrittenResults looks at the exit code
		if said := p.ok("job", "show", id, "--cluster", node.Bind); !strings.Contains(said, want) {
			t.Errorf("%s: no %q in\n%s", output, want, said)
		}
	}
	if !p.exists("written/later/report.json") || p.exists("later/report.json") {
		t.Error("the results of detached jobs are not where they may be, or where they may not")
	}
}

// TestNoSecretsAsData: in a cluster with keys, no job reads those, or what else is secret of a node.
func TestNoSecretsAsData(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	first := startNode(t, "--secure", "--roles", "coordinator,ps", "--data-dir", p.path("first"))
	p.write("join.token", p.read("first/security/join.token"))
	startNode(t, "--secure", "--roles", "trainer", "--data-dir", p.path("node"), "--join", first.Bind, "--token", "@"+p.path("join.token"))
	if err := os.Symlink("join.token", p.path("link")); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"join.token", "link", "node/security/admin.token", "node/security/*", "node/coordinator/x/state.json", "/proc/self/environ"} {
		o := p.run("train", "job.yaml", "--cluster", first.Bind, "--token", "@"+p.path("first/security/admin.token"), "data.train.path="+path, "data.train.format=libsvm")
		if o.code != exitUsage || !strings.Contains(o.stderr, path+": contains the node's secrets, which jobs may not read: use another location") {
			t.Errorf("%s: exit code %d: %s", path, o.code, o.stderr)
		}
	}
}

// TestPostedOutput: jobs that come by HTTP write in outputs of the data folder if no --outputs are given.
func TestPostedOutput(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	node := startNode(t, "--http", "127.0.0.1:0", "--data-dir", p.path("node"))
	for output, status := range map[string]int{"small": http.StatusCreated, p.path("elsewhere"): http.StatusUnprocessableEntity} {
		job := strings.Replace(strings.Replace(smallJob, "train.svm", p.path("train.svm"), 1), "output: out", "output: "+output, 1)
		reply, err := http.Post("http://"+node.HTTP+"/v1/jobs", "application/yaml", strings.NewReader(strings.Replace(job, "epochs: 2", "epochs: 1000000, checkpoint: {every: 1s}", 1)))
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(reply.Body)
		if reply.Body.Close(); reply.StatusCode != status {
			t.Errorf("%s: %s: %s", output, reply.Status, text)
		}
	}
	eventually(t, "the job has checkpoints", func() bool { return p.exists("node/outputs/small/checkpoints") })
}
