package process

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
)

// uninterrupted is what an earlier release reports for a job that it finishes itself.
type uninterrupted struct {
	Checkpoint int64 // the round in which the stored job was interrupted
	Rows       int64
	Objective  float64
	Metrics    struct{ Train map[string]float64 }
	Values     []float64 // the singular values of lsi, which are stored from release 0.5.0 on
}

// TestInterruptedJobs finishes the jobs that each release has left behind: see testdata/interrupted/generate.py. A job
// whose ranges have not counted each row once in each epoch would fail before it is saved.
func TestInterruptedJobs(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	archives, _ := filepath.Glob("testdata/interrupted/*/*.zip")
	if len(archives) == 0 {
		t.Fatal("there are no stored jobs")
	}
	for _, archive := range archives {
		release, name := filepath.Base(filepath.Dir(archive)), strings.TrimSuffix(filepath.Base(archive), ".zip")
		t.Run(release+"/"+name, func(t *testing.T) {
			t.Parallel()
			p := placeInterrupted(t, release, name)
			var want uninterrupted
			if err := json.Unmarshal([]byte(p.read("result.json")), &want); err != nil {
				t.Fatal(err)
			}
			log := finishInterrupted(p, name)
			got := p.report("out")
			ratio := float64(got.Objective) / want.Objective
			if metric, ok := map[string]string{"default": "logloss", "stagewise": "mse"}[name]; ok {
				ratio = got.Metrics.Train[metric] / want.Metrics.Train[metric] // their objectives have a penalty that they choose
			}
			t.Logf("the loss is %.4f times that of the earlier release", ratio)
			searchesAgain := name == "default" && (release == "0.2.0" || release == "0.2.1") // and may find a better penalty
			if got.Rows != want.Rows || !(ratio <= 1.01 && (ratio >= 0.99 || searchesAgain)) {
				t.Errorf("%d rows and the objective %v, but the earlier release has %+v", got.Rows, got.Objective, want)
			}
			if want.Values != nil {
				if diff := cmp.Diff(want.Values, p.singularValues("out"), cmpopts.EquateApprox(1e-4, 0)); diff != "" {
					t.Errorf("the singular values differ (-earlier +now):\n%s", diff)
				}
			}
			round := want.Checkpoint
			if name == "adagrad-large" && (release == "0.1.0" || release == "0.2.0") { // which had another order of rows
				round -= round % (int64(got.Rounds) / int64(got.Epochs))
			}
			kept := regexp.MustCompile(fmt.Sprintf(`(from|to) the (checkpoint|weights) of round %d\b`, round)).MatchString(log)
			if name == "additive" && (release == "0.2.1" || release == "0.3.0") { // today's search chooses other terms
				kept = strings.Contains(log, "today's solver starts from its fit to the sample")
			}
			if kept == searchesAgain || strings.Contains(log, "cannot be used") {
				t.Errorf("the checkpoint is of round %d:\n%s", round, log)
			}
		})
	}
}

// TestResumeEarlierDefault: a job file that leaves model.passes open is still the job that 0.5.0 has begun.
func TestResumeEarlierDefault(t *testing.T) {
	longTest(t)
	p := placeInterrupted(t, "0.5.0", "lsi")
	p.write("job.yaml", "{data: {train: {path: /proc/self/cwd/documents.csv}, text: {field: text, max_terms: 40}}, "+
		"model: {kind: lsi, topics: 5}, run: {ranges: 2}, output: /proc/self/cwd/out}")
	for _, want := range []string{"from the checkpoint of round", "has already finished"} {
		if o := p.run("train", "job.yaml", "--resume"); o.code != exitDone || !strings.Contains(o.stderr, want) {
			t.Errorf("want %q: %+v", want, o)
		}
	}
}

// singularValues returns those of the lsi model in an output directory.
func (p *place) singularValues(output string) (values []float64) {
	p.t.Helper()
	var topics []struct {
		Value float64 `json:"singular_value"`
	}
	if err := json.Unmarshal([]byte(p.ok("topics", output, "--json")), &topics); err != nil {
		p.t.Fatal(err)
	}
	for _, topic := range topics {
		values = append(values, topic.Value)
	}
	return values
}

// TestResumeEarlierDraft: --resume keeps the draft and the rules of an earlier release, unless the command differs.
func TestResumeEarlierDraft(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("t.csv", "x,z,y\n"+strings.Repeat("1,0,0\n2,1,1\n2,0,0\n", 20))
	draft := fmt.Appendf(nil, "name: t\ndata: {train: {path: %q}, label: {column: y}, holdout: 0.37}\n"+
		"model: {kind: logistic}\noutput: .\n", p.path("t.csv"))
	const unedited = "# Edit this file freely. A new draft sets it aside unless it still has the checksum"
	p.write("out/job.yaml", fmt.Sprintf("%s%s %.6x.\n", draft, unedited, sha256.Sum256(draft)))
	earlier := panics.Must(job.Load(p.path("out/job.yaml"), nil))
	earlier.Run.Rules--
	p.write("out/job.json", string(earlier.Canonical()))
	args := []string{"train", "t.csv", "--label=y", "output=out", "--resume"}
	p.ok(append(args, "--model=logistic")...)
	if j := panics.Must(job.Decode([]byte(p.read("out/job.json")))); j.Data.Holdout != 0.37 || j.Run.Rules == job.RunRules {
		t.Errorf("the job is %s", j.Canonical())
	}
	p.ok(append(args, "--task=classification")...)
	for _, change := range []string{"--label=z", "--model=hinge", "--model=gam", "model.l2=3"} {
		if o := p.run(append(args, "--model=logistic", change)...); !strings.Contains(o.stderr, "of another job") {
			t.Errorf("with %s: %+v", change, o)
		}
	}
}

// TestRetiredSolverKeepsWeights: the first pass of today's solver has a lower loss than without the checkpoint.
func TestRetiredSolverKeepsWeights(t *testing.T) {
	longTest(t)
	for release, name := range map[string]string{"0.1.0": "newton-wide", "0.2.1": "newton-softmax", "0.3.0": "lbfgs"} {
		var losses []float64
		for _, keep := range []bool{true, false} {
			p := placeInterrupted(t, release, name)
			if !keep {
				os.RemoveAll(p.path("out/checkpoints"))
			}
			log := finishInterrupted(p, name)
			var loss float64
			_, line, _ := strings.Cut(log[strings.Index(log, `"kind":"resume"`):], "epoch 1: 600 rows, training loss ")
			fmt.Sscanf(line, "%g", &loss)
			losses = append(losses, loss)
		}
		if !(0 < losses[0] && losses[0] < 0.95*losses[1]) {
			t.Errorf("%s/%s: the first loss is %v, and %v from scratch", release, name, losses[0], losses[1])
		}
	}
}

// placeArchive unpacks a stored job into a new directory.
func placeArchive(t *testing.T, path string) *place {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the jobs name their files by way of /proc/self/cwd")
	}
	p := &place{t: t, dir: t.TempDir(), tmp: t.TempDir()}
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	return p
}

// placeInterrupted unpacks a job, and writes its data as generate.py does.
func placeInterrupted(t *testing.T, release, name string) *place {
	t.Helper()
	p := placeArchive(t, filepath.Join("testdata", "interrupted", release, name+".zip"))
	for _, file := range []string{"table.csv", "documents.csv", "events.csv"} {
		text, err := os.ReadFile(filepath.Join("testdata", "conformance", file))
		if err != nil {
			t.Fatal(err)
		}
		p.write(file, string(text))
	}
	if header, rows, _ := strings.Cut(p.read("table.csv"), "\n"); name == "adagrad-large" || name == "additive" {
		p.write("large.csv", header+"\n"+strings.Repeat(rows, 150))
	}
	p.write("table.parquet", readFile(t, "testdata/interrupted/table.parquet"))
	if name == "coordinator-large" {
		lines := slices.Collect(strings.Lines(p.read("table.csv")))
		for i, row := range lines[1:] {
			lines[i+1] = fmt.Sprintf("%04000d,%s", i/2, row)
		}
		p.write("ids.csv", "id,"+strings.Join(lines, ""))
	}
	if strings.Contains(name, "where") {
		writeDays(p)
	}
	if source, ok := map[string]string{"stream": "table.csv", "stream-lda": "documents.csv"}[name]; ok {
		lines := slices.Collect(strings.Lines(p.read(source)))
		slices.Reverse(lines[1:])
		p.write("in/0.csv", p.read(source))
		p.write("in/1.csv", strings.Join(lines, ""))
	}
	return p
}

// writeDays deals the rows of table.csv to five key=value partitions.
func writeDays(p *place) {
	header, rows, _ := strings.Cut(p.read("table.csv"), "\n")
	var days [5]string
	for i, row := range slices.Collect(strings.Lines(rows)) {
		days[i%len(days)] += row
	}
	for i, text := range days {
		p.write(fmt.Sprintf("days/day=2024-01-%02d/rows.csv", i+1), header+"\n"+text)
	}
}

// finishInterrupted continues a job as its user would, and returns its events.
func finishInterrupted(p *place, name string) string {
	p.t.Helper()
	switch name {
	case "stream", "stream-lda":
		p.ok("train", "job.yaml")
	case "coordinator", "coordinator-large", "coordinator-where", "raft", "unshared":
		home := p.dir
		if name == "unshared" {
			home = p.path("remote")
		}
		jobs, _ := filepath.Glob(home + "/node/coordinator/job-*")
		if len(jobs) != 1 {
			p.t.Fatalf("the coordinator has the jobs %v", jobs)
		}
		c := parley(p.t, "agent", "--bind", "127.0.0.1:0", "--data-dir", home+"/node")
		c.Dir = home
		id, cluster := filepath.Base(jobs[0]), startAgentCommand(p.t, c).Bind
		p.ok("wait", id, "--cluster", cluster)
		p.ok("job", "fetch", id, "out", "--force", "--cluster", cluster) // release 0.1.0 left that to the client
	default:
		p.ok("resume", "out")
	}
	return p.read("out/" + artifact.EventsFile)
}

// TestInterruptedJobThatChanged: the checkpoint of an earlier release is refused for other data and other settings.
func TestInterruptedJobThatChanged(t *testing.T) {
	longTest(t)
	for _, c := range []struct{ release, file, was, is string }{
		{"0.3.0", "table.csv", "-0.73,", "-0.74,"},
		{"0.3.0", "out/job.json", `"l2":0.001`, `"l2":0.002`},
		{"0.4.0", "table.csv", "-0.73,", "-0.74,"},
		{"0.5.0", "table.csv", "-0.73,", "-0.74,"},
		{"0.6.0", "table.csv", "-0.73,", "-0.74,"},
		{"0.7.0", "table.csv", "-0.73,", "-0.74,"},
		{"0.1.0", "table.csv", "Oslo", "Bern"},
		{"0.1.0", "out/job.json", `"epochs":8`, `"epochs":9`},
	} {
		p := placeInterrupted(t, c.release, "adagrad")
		p.write(c.file, strings.Replace(p.read(c.file), c.was, c.is, 1))
		if o := p.run("resume", "out"); o.code == exitDone || !strings.Contains(o.stderr, "the data or settings have changed") {
			t.Errorf("%+v: exit code %d\n%s", c, o.code, o.stderr)
		}
	}
}
