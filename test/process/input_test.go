package process

import (
	"strings"
	"testing"
)

// fed runs a command with this standard input.
func (p *place) fed(stdin string, args ...string) outcome {
	p.t.Helper()
	c := parley(p.t, args...)
	c.Dir, c.Env, c.Stdin = p.dir, append(c.Env, "TMPDIR="+p.tmp, "XDG_CONFIG_HOME="+p.path(".config")), strings.NewReader(stdin)
	return p.end(startCommand(p.t, c))
}

// TestStandardInput gives rows to the commands that read them, as a file and by a pipe.
func TestStandardInput(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("train", "job.yaml")
	rows := smallData()
	want := p.ok("predict", "out", "train.svm")
	for name, text := range map[string]string{"plain": rows, "gzip": gzipped(t, rows), "zstd": zstdded(t, rows), "bzip2": smallBzip2} {
		if o := p.fed(text, "predict", "out", "-"); o.stdout != want || o.code != exitDone {
			t.Errorf("%s: %+v", name, o)
		}
	}
	if o := p.fed(rows, "predict", "out", "/dev/stdin"); o.stdout != want {
		t.Errorf("/dev/stdin: %+v", o)
	}
	if o := p.fed(rows, "data", "profile", "-"); !strings.HasPrefix(o.stdout, "standard input\nlibsvm, 60 rows") || strings.Contains(o.stdout, "parley data profile") {
		t.Errorf("%+v", o)
	}
	if o := p.fed("1 1:2\nx 1:3\n", "data", "profile", "-"); !strings.Contains(o.stdout, " standard input:2: ") || strings.Contains(o.stdout, p.tmp) {
		t.Errorf("%+v", o)
	}
	if o := p.fed("y,x\n1,2\n0,3\n", "data", "convert", "-", "o.tsv", "--format", "csv"); p.read("o.tsv") != "y\tx\n1\t2\n0\t3\n" {
		t.Errorf("%+v", o)
	}
	for _, c := range []struct {
		stdin, says string
		args        []string
	}{
		{"", "standard input: the input is empty", []string{"predict", "out", "-"}},
		{"1 x:y:z\n", "standard input:1: ", []string{"predict", "out", "-"}},
		{rows, "--job: standard input can be read only once", []string{"data", "profile", "-", "--job"}},
	} {
		if o := p.fed(c.stdin, c.args...); o.code != exitUsage || !strings.HasPrefix(o.stderr, "parley: "+c.says) || strings.Contains(o.stderr, p.tmp) {
			t.Errorf("%q: %+v", c.args, o)
		}
	}
}

// TestHomeInArguments has paths of the home folder that no shell has seen.
func TestHomeInArguments(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	home := func(args ...string) outcome {
		c := parley(t, args...)
		c.Dir, c.Env = p.dir, append(c.Env, "TMPDIR="+p.tmp, "HOME="+p.path("home"))
		return p.end(startCommand(t, c))
	}
	p.write("home/new/a.svm", smallData())
	if o := home("train", "job.yaml", "output=~/runs/a"); o.code != exitDone || !p.exists("home/runs/a/model/model.json") || p.exists("~") {
		t.Errorf("%+v", o)
	}
	if o := home("predict", "~/runs/a", "~/new/*.svm", "--out=~/new/a.txt"); o.code != exitDone || strings.Count(p.read("home/new/a.txt"), "\n") != 60 {
		t.Errorf("%+v", o)
	}
}

// TestTrainOnData says how to get a job for data.
func TestTrainOnData(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.refused(exitUsage, "train.svm: is libsvm data, not a job file: parley data profile train.svm --job > job.yaml drafts one, and parley train job.yaml runs it", "data", "check", "train.svm")
}
