package process

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/parsebench"
	"parley/internal/process/panics"
	"parley/ps/psbench"
)

var update = flag.Bool("update", false, "write the expected results in testdata anew")

// matches compares a text with that of a file, or writes it there with -update.
func matches(t *testing.T, file, text string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(readFile(t, file), text); diff != "" {
		t.Errorf("%s is not current; if the change is right, write it by: go test ./test/process -run %s -update\n%s", file, t.Name(), diff)
	}
}

// TestJSON compares what the commands print with --json, and events.jsonl, with
// testdata/golden: keys, their order, types, and all values that are the same on
// every machine. -update writes the files anew.
func TestJSON(t *testing.T) {
	t.Parallel()
	p := filmsPlace(t)
	newsFile(p)
	p.write("job.yaml", "name: small\n"+smallJob)
	p.write("visits.csv", "when,pages,browser,bought\n2001-01-01,3,a,no\n2001-01-02,,b,yes\n2001-01-03,8,a\n2001-01-04,2,a,no\n")
	p.write("bad.svm", smallData()+"1 2:1 2:1\n")
	node := startNode(t)
	at := func(args ...string) []string { return append(args, "--cluster", node.Bind) }
	same := func(name, text string) {
		t.Helper()
		matches(t, "testdata/golden/"+name, normal(t, text, strings.HasSuffix(name, ".jsonl")))
	}
	all := documentedCommands(t)
	shown := map[string]bool{"parley bench parse": true, "parley bench ps": true, "parley resume": true} // which prints a report as train does
	shows := func(name string, code int, args ...string) string {
		t.Helper()
		shown[all.nameOf(args)] = true
		o := p.run(append(args, "--json")...)
		if o.code != code {
			t.Fatalf("%v: exit code %d\n%s", args, o.code, o.stderr)
		}
		same(name, o.stdout)
		return o.stdout
	}

	one := func(args ...string) []string { return append(args, "--servers", "1", "--trainers", "1") }
	shows("train.json", exitDone, one("train", "job.yaml", "data.holdout=0.2")...)
	same("events.jsonl", p.read("out/events.jsonl"))
	shows("tune.json", exitDone, "tune", "job.yaml", "optimizer.kind=newton,adagrad", "--trials", "2")
	shows("model-show.json", exitDone, "model", "show", "out", "--top", "1")
	p.write("two.svm", "1:1\n2:1\n")
	shows("predict.jsonl", exitDone, "predict", "out", "two.svm")
	shows("model-export.json", exitDone, "model", "export", "out", "--to", "csv", "--out", "weights.csv")
	shows("model-verify.json", exitDone, "model", "verify", "out")
	p.write("torn/model/model.json", p.read("out/model/model.json"))
	shows("model-verify-torn.json", exitFailed, "model", "verify", "torn")
	p.write("glm.yaml", "data: glm.csv\nmodel: {kind: linear, inference: true}\noutput: glm\n")
	p.write("glm.csv", "y,x\n1,1\n3,2\n2,3\n5,4\n")
	p.ok("train", "glm.yaml")
	shows("model-summary.json", exitDone, "model", "summary", "glm")
	p.write("arriving/1.svm", smallData())
	p.write("stream.yaml", "data: {train: arriving, hash: 4}\nmodel: logistic\nrun: {until: now}\noutput: stream\n")
	p.ok("train", "stream.yaml")
	shows("model-rollback.json", exitDone, "model", "rollback", "stream", "--to", "1", "--start", "latest")
	p.ok("train", "job.yaml", "output=daily", "data.holdout=0.2", "run.publish.require=auc>0")
	shows("model-promote.json", exitDone, "model", "promote", "out", "daily")
	shows("model-versions.json", exitDone, "model", "versions", "daily")
	shows("data-convert.json", exitDone, "data", "convert", "news.jsonl", "news.parquet")
	shows("train-softmax.json", exitDone, one("train", "job.yaml", "model.kind=softmax", "output=softmax")...)
	shows("predict-softmax.jsonl", exitDone, "predict", "softmax", "two.svm", "--probabilities")
	shows("evaluate.json", exitDone, "evaluate", "out", "train.svm", "--against", "softmax", "--importance", "--require", "auc>0.5")
	shows("model-show-softmax.json", exitDone, "model", "show", "softmax", "--top", "1")
	shows("train-lsi.json", exitDone, one("train", "news.yaml", "output=news")...)
	shows("runs.json", exitDone, "runs", "softmax", "news")
	shows("topics.json", exitDone, "topics", "news", "--top", "2", "--corpus", "news.jsonl")
	shows("transform.jsonl", exitDone, "transform", "news", "news.jsonl")
	shows("similar.json", exitDone, "similar", "news", "news.jsonl", "hockey", "--top", "2")
	shows("recommend.jsonl", exitDone, "recommend", "films", "--users", "users.txt", "--top", "1")
	shows("evaluate-als.json", exitDone, "evaluate", "films", "later.csv")
	shows("data-profile.json", exitDone, "data", "profile", "visits.csv")
	shows("data-check.json", exitDone, "data", "check", "job.yaml")
	shows("data-check-bad.json", exitUsage, "data", "check", "job.yaml", "data.train.path=bad.svm")
	shows("data-check-none.json", exitUsage, "data", "check", "job.yaml", "data.train.path=none.svm")
	for name, figures := range map[string]any{"bench-parse.json": parsebench.Results{}, "bench-ps.json": psbench.Results{RawTCP: 1}} { // they take long to measure
		same(name, string(panics.Must(json.Marshal(figures))))
	}

	shows("status-none.json", exitDone, at("status")...)
	var submitted struct{ Job string }
	if err := json.Unmarshal([]byte(shows("train-detach.json", exitDone, at("train", "job.yaml", "output=detached", "run.workers=8", "--detach")...)), &submitted); err != nil {
		t.Fatal(err)
	}
	shows("wait.json", exitDone, at("wait", submitted.Job)...)
	shows("job-show.json", exitDone, at("job", "show", submitted.Job)...)
	shows("job-show.json", exitDone, at("job", "why", submitted.Job)...)
	shows("job-profile.json", exitDone, at("job", "profile", submitted.Job)...)
	diverged := strings.TrimSpace(p.ok(at("train", "job.yaml", "output=diverged", "--detach", "model.kind=linear", "optimizer.kind=sgd", "optimizer.rate=1e9", "run.epochs=50", "run.workers=1")...))
	shows("wait-failed.json", exitFailed, at("wait", submitted.Job, diverged)...)
	shows("status.json", exitDone, at("status")...)
	shows("jobs.json", exitDone, at("jobs")...)
	same("job-events.jsonl", p.ok(at("job", "events", submitted.Job, "--json")...))
	shown["parley job events"] = true
	shows("job-fetch.json", exitDone, at("job", "fetch", submitted.Job, "fetched")...)
	shows("job-rm.json", exitDone, at("job", "rm", submitted.Job)...)
	endless := strings.TrimSpace(p.ok(at("train", "job.yaml", "output=endless", "--detach", "run.epochs=1000000")...))
	shows("job-scale.json", exitDone, at("job", "scale", endless, "--servers", "1")...)
	shows("job-stop.json", exitDone, at("job", "stop", endless)...)
	shows("train-detach.json", exitDone, at("job", "resume", endless, "--detach")...)
	shows("version.json", exitDone, "version")
	p.ok("keys", "create", "security")
	shows("token-list.json", exitDone, "token", "list", "--keys", "security")
	first := startNode(t, "--coordinators", "1")
	shows("coordinators.json", exitDone, "coordinators", "--cluster", first.Bind)
	for name, c := range all {
		if c.hasJSON && !shown[name] {
			t.Errorf("nothing is said of what %s prints with --json", name)
		}
	}
}

// varying are the keys whose values differ between runs, with all that is below
// them. The terms of a topic of so few documents have equal weights, whose order is
// that of errors of rounding.
var varying = []string{"id", "created", "time", "submitted", "kept_until", "user", "seconds", "rows_per_second", "silent", "since", "bytes", "pushed", "pulled", "kernels", "residual", "terms", "p", "row", "commit", "modified", "go", "platform"}

// measured matches the fields of a status that are there only once they have been measured.
var measured = regexp.MustCompile(`,"job_(memory|disk)":\{[^}]*\}|,"(memory|cpu|disk|network)":\{"(used|sent)"[^}]*\}|,"(left|left_at_most|progress)":[\d.e+-]+|,"utilization":"\.\.\."`)

// normal returns JSON with its keys in their order, without what differs between
// runs and machines.
func normal(t *testing.T, text string, lines bool) string {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var out bytes.Buffer
	for {
		var b bytes.Buffer
		err := normalValue(d, &b, false)
		if err == io.EOF {
			return out.String()
		}
		b = *bytes.NewBuffer(measured.ReplaceAll(b.Bytes(), nil))
		if err == nil && lines {
			out.Write(b.Bytes())
		} else if err == nil {
			err = json.Indent(&out, b.Bytes(), "", "  ")
		}
		if err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		out.WriteByte('\n')
	}
}

// normalValue copies a value, without its content if it varies.
func normalValue(d *json.Decoder, b *bytes.Buffer, varies bool) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	switch v := token.(type) {
	case json.Delim:
		return normalParts(d, b, v, varies)
	case json.Number:
		if varies {
			v = "0"
		}
		b.WriteString(shortened(v))
	case string:
		if varies {
			v = "..."
		}
		writeString(b, madeSame(v))
	case nil:
		b.WriteString("null")
	default:
		fmt.Fprint(b, v)
	}
	return nil
}

func normalParts(d *json.Decoder, b *bytes.Buffer, open json.Delim, varies bool) error {
	b.WriteString(open.String())
	for i := 0; d.More(); i++ {
		if i > 0 {
			b.WriteByte(',')
		}
		below := varies
		if open == '{' {
			key, err := d.Token()
			if err != nil {
				return err
			}
			writeString(b, key.(string))
			b.WriteByte(':')
			if key == "straggler" || key == "utilization" { // there may be none
				var skipped any
				if err := d.Decode(&skipped); err != nil {
					return err
				}
				b.WriteString(`"..."`)
				continue
			}
			below = varies || slices.Contains(varying, key.(string)) || strings.Contains(key.(string), "_per_")
		}
		if err := normalValue(d, b, below); err != nil {
			return err
		}
	}
	end, err := d.Token()
	fmt.Fprint(b, end)
	return err
}

func writeString(b *bytes.Buffer, s string) {
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // a string into memory
	b.Truncate(b.Len() - 1)
}

// shortened rounds a number to what all processors agree on. Next to nothing is an error of
// rounding.
func shortened(n json.Number) string {
	if x, err := n.Float64(); err == nil && strings.ContainsAny(n.String(), ".eE") {
		if math.Abs(x) < 1e-7 {
			return "0"
		}
		return strconv.FormatFloat(x, 'g', 5, 64)
	}
	return n.String()
}

// variable are the parts of texts that differ between runs.
var variable = []struct {
	part *regexp.Regexp
	as   string
}{
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "SHA-256"},
	{regexp.MustCompile(`\bsmall-[0-9a-f]{6}\b`), "small-ID"},
	{regexp.MustCompile(`\b127\.0\.0\.1:\d+-[0-9a-f]{4}\b`), "NODE"},
	{regexp.MustCompile(`\b127\.0\.0\.1:\d+\b`), "HOST:PORT"},
	{regexp.MustCompile(`\b[0-9.]+ m?s\b`), "TIME"},
	{regexp.MustCompile(`\b(join|admin)-[0-9a-f]{6}\b`), "$1-TOKEN"},
	{regexp.MustCompile(`^20[2-9]\d-\d\d-\d\dT[\d:.]+Z$`), "DATE"}, // of a publication; the dates in the data are older
}

func madeSame(text string) string {
	for _, v := range variable {
		text = v.part.ReplaceAllString(text, v.as)
	}
	return text
}
