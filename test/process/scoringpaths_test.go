package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// says runs a command line, and checks its exit code and a part of its standard error.
func (p *place) says(t *testing.T, code int, want, line string) outcome {
	t.Helper()
	o := p.run(strings.Fields(line)...)
	if o.code != code || !strings.Contains(o.stderr, want) {
		t.Errorf("%s: exit code %d: %swant %d: %s", line, o.code, o.stderr, code, want)
	}
	return o
}

func TestScoresOverwriteOnlyScores(t *testing.T) {
	t.Parallel()
	p := scoringPlace(t)
	p.ok("train", "job.yaml", "output=runs/m")
	p.ok("train", "job.yaml", "output=runs/other", "model={kind: logistic, l2: 0.1}", "data.hash=null")
	p.ok("predict", "runs/m", "data/new.csv", "--out", "runs/parts/")
	if err := os.Symlink(p.path("runs/other"), p.path("runs/link")); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(p.path("runs/other/model/*"))
	for _, file := range files {
		if strings.HasSuffix(file, ".safetensors") { // without a format, the extension alone would be refused
			file += " --out-format csv"
		}
		p.says(t, exitUsage, "is reserved for a model", "predict runs/m data/new.csv --out "+file)
	}
	p.says(t, exitUsage, "is reserved for", "evaluate runs/m train.csv --html runs/m/report.json")
	node := startNode(t, "--data-roots", p.path("data"), "--outputs", p.path("runs"))
	for _, cluster := range []string{"", " --cluster " + node.Bind} {
		for _, out := range []string{"other/model/model.json", "link/report.json", "other/versions/9/", "parts/part-00000.parquet"} {
			p.says(t, exitUsage, "is reserved for", "predict runs/m data/new.csv --out runs/"+out+cluster)
		}
		for _, out := range []string{"m/scores.csv", "report.json", "parts/"} { // the second run replaces the first
			p.says(t, exitDone, "", "predict runs/m data/new.csv --out runs/"+out+cluster)
		}
	}
	p.says(t, exitUsage, "jobs may read only", "evaluate runs/m runs/m/scores.csv --cluster "+node.Bind)
}

func TestScoringPinsTheVersionOfAStream(t *testing.T) {
	t.Parallel()
	p := scoringPlace(t)
	p.write("stream.yaml", "data: {train: in, label: y}\nmodel: logistic\nrun: {until: now, publish: {keep: 1}}\noutput: live\n")
	publish := func(name string) {
		p.write("in/"+name+".csv", p.read("train.csv")+name+",Oslo,no\n")
		p.ok("train", "stream.yaml")
	}
	publish("1")
	want := p.ok("predict", "live", "data/new.csv")
	node := startNode(t, "--roles", "coordinator")
	waiting := p.start("predict", "live", "data/new.csv", "--out", "p.txt", "--cluster", node.Bind)
	eventually(p.t, "the job", func() bool { return strings.Contains(p.ok("jobs", "--cluster", node.Bind), "predict-") })
	publish("2")
	startNode(t, "--roles", "trainer", "--join", node.Bind)
	if o := p.end(waiting); o.code != exitDone || p.read("p.txt") != want {
		t.Errorf("exit code %d, or other scores than those of version 1: %s", o.code, o.stderr)
	}
}

func TestPathsThatOnlyTheClientSees(t *testing.T) {
	t.Parallel()
	p := scoringPlace(t)
	p.write("laptop/in/train.csv", p.read("train.csv"))
	p.write("in/train.csv", p.read("train.csv"))
	p.write("laptop/both.csv", p.read("train.csv"))
	hide := exec.Command("unshare", "--mount", "sh", "-c", `mount -t tmpfs none "$0" && mkdir "$0/own" && echo y >"$0/both.csv" && exec "$@"`, p.path("laptop"))
	if hide.Run() != nil {
		t.Skip("no mount namespaces for this user")
	}
	agent := parley(t, "agent", "--bind", "127.0.0.1:0", "--data-dir", t.TempDir())
	agent.Args = append(hide.Args, agent.Args...)
	agent.Path = hide.Path
	at := " --cluster " + startAgentCommand(t, agent).Bind
	const stream = "train job.yaml model=logistic run.until=forever output=laptop/s data.train.path="
	p.says(t, exitDone, "uploaded", "train job.yaml output=a data.train.path=laptop/in/*.csv"+at)
	p.says(t, exitUsage, "shared storage", stream+"laptop/in"+at)
	p.says(t, exitDone, "have their own", "train job.yaml output=b data.train.path=laptop/both.csv"+at)
	p.says(t, exitDone, "the job fails", "train job.yaml output=d data.train.path=laptop/none.csv --detach"+at)
	for out, file := range map[string]string{"p.csv": "", "new/parts/": "part-00000.parquet"} {
		p.says(t, exitDone, "", "predict data/out data/new.csv --out "+out)
		p.says(t, exitDone, "", "predict data/out data/new.csv --out laptop/"+out+at)
		if p.read("laptop/"+out+file) != p.read(out+file) {
			t.Errorf("%s differs from the local scores", out)
		}
	}
	p.says(t, exitDone, "this machine does not see it", "predict data/out data/new.csv --out laptop/own/p.csv"+at)
	p.says(t, exitDone, "", "train job.yaml output=laptop/runs/m"+at)
	p.says(t, exitDone, "uploaded m", "evaluate laptop/runs/m train.csv"+at)
	if own, _ := os.ReadDir(fmt.Sprintf("/proc/%d/root%s", agent.Process.Pid, p.path("laptop"))); len(own) != 2 {
		t.Errorf("the node has created directories of the client: %v", own)
	}
	id := p.says(t, exitDone, "a server's own disk", stream+"in run.publish.every=1s --detach"+at).stdout
	p.says(t, exitDone, "", "job stop "+id+at)
	id = p.says(t, exitDone, "continues despite --force", "job resume --force --detach "+id+at).stdout
	eventually(t, "a version is published", func() bool {
		return strings.Contains(p.says(t, exitDone, "", "job show --json "+id+at).stdout, `"versions"`)
	})
	p.says(t, exitDone, "version 1", "job fetch "+id+" c"+at)
}
