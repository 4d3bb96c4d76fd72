package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/process/memory"
	"parley/internal/process/panics"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// clickLog is a directory of jsonl files that a test appends to.
type clickLog struct {
	t           *testing.T
	dir, output string
	random      *rand.Rand
	files       int
	// A row has x around shift, and the effect of x on its label is slope. Its item is one of ten from items on.
	shift, slope float64
	items        int
}

func newClickLog(t *testing.T) *clickLog {
	return &clickLog{t: t, dir: t.TempDir(), output: t.TempDir(), random: rand.New(rand.NewPCG(3, 4)), slope: 2}
}

// write appends some rows to the newest file, and then the given lines.
func (l *clickLog) write(rows int, lines ...string) {
	var text strings.Builder
	for range rows {
		x, item := l.random.NormFloat64(), l.items+l.random.IntN(10)
		label := l.random.Float64() < 1/(1+math.Exp(-l.slope*x-float64(item%2*2-1)))
		fmt.Fprintf(&text, `{"x": %.3f, "item": "i%d", "y": %d}`+"\n", 1000*(x+l.shift), item, map[bool]int{true: 1}[label])
	}
	for _, line := range lines {
		text.WriteString(line + "\n")
	}
	f, err := os.OpenFile(filepath.Join(l.dir, fmt.Sprintf("%04d.jsonl", l.files)), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, err = f.WriteString(text.String())
	}
	if err != nil || f.Close() != nil {
		l.t.Fatal(err)
	}
}

func (l *clickLog) job(overrides ...string) *job.Job {
	j, err := job.Parse("clicks.yaml", fmt.Appendf(nil, "data: {train: {path: %s, format: jsonl}, hash: 12}\nmodel: logistic\nrun: {until: now}\noutput: %s\n", l.dir, l.output), overrides)
	if err != nil {
		l.t.Fatal(err)
	}
	return j
}

func TestStreamSurvivesFailures(t *testing.T) {
	l := newClickLog(t)
	l.write(1500, "{torn", `{"x": 1, "item": "i1"}`)
	l.write(1500)
	c := startCluster(t, rpc.NewInProcess(), "coordinator", "ps", "ps", "trainer", "trainer")
	want, w := c.report(l.job(), nil)
	if want.Rows != 3000 || want.QuarantinedRows != 2 || len(w.told(artifact.EventQuarantine)) == 0 || want.Metrics.Train["auc"] < 0.8 {
		t.Fatalf("%d rows, %d quarantined, metrics %v", want.Rows, want.QuarantinedRows, want.Metrics.Train)
	}
	for _, victim := range []string{"3", "1"} {
		l.output = t.TempDir()
		got, _ := c.report(l.job(), func() { c.kill(victim) })
		if got.Restarts == 0 || got.ModelSHA256 != want.ModelSHA256 || got.Rows != want.Rows || got.QuarantinedRows != 2 || got.Metrics.Train["logloss"] != want.Metrics.Train["logloss"] {
			t.Errorf("without node %s: got %+v, want %+v", victim, got, want)
		}
	}
}

func TestStreamContinues(t *testing.T) {
	l := newClickLog(t)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	fails := func(j *job.Job, want string) {
		t.Helper()
		if o, _ := c.follow(j, nil); !strings.Contains(o.GetFault().GetMessage(), want) {
			t.Errorf("got %q, want %q", o.GetFault().GetMessage(), want)
		}
	}
	fails(l.job(), "has no rows")
	for i, rows := range []int{600, 0, 300, 100} {
		l.write(rows)
		r, _ := c.report(l.job("run.publish={keep: 2, require: auc>0.999, always: true}"), nil)
		if s := r.Stream; s.NewRows != int64(rows) || r.Rows != []int64{600, 600, 900, 1000}[i] || s.Version != max(1, i) || r.Warnings[len(r.Warnings)-1].Code != "requirement_not_met" {
			t.Errorf("run %d: %d rows, warnings %v, %+v", i, r.Rows, r.Warnings, s)
		}
		for _, path := range []string{"", "versions", fmt.Sprint("versions/", r.Stream.Version)} {
			if m, err := artifact.Open(filepath.Join(l.output, path)); err != nil || m.SHA256() != r.ModelSHA256 {
				t.Errorf("run %d: %q does not have its model: %v", i, path, err)
			}
		}
	}
	if kept, _ := os.ReadDir(filepath.Join(l.output, "versions")); len(kept) != 2 {
		t.Errorf("versions: %v", kept)
	}
	fails(l.job("data.hash=13"), `data.hash is {"bits":13}, but was {"bits":12}`)
	l.write(10, "{torn", "{torn")
	fails(l.job("data.quality.max_bad_rows=1"), "2 rows are bad, such as "+l.dir)
	if err := os.RemoveAll(filepath.Join(l.output, "checkpoints")); err != nil {
		t.Fatal(err)
	}
	fails(l.job(), "has published versions, but")
}

// TestStreamStopsBeforeBrokenRows: a job fails at rows that are mostly bad or lack a column, and reads them once they are
// repaired.
func TestStreamStopsBeforeBrokenRows(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	rows := func(header, row string) []byte {
		text := []byte(header + "\n")
		for i := range 200 {
			text = fmt.Appendf(text, row+"\n", i%7, i%2)
		}
		return text
	}
	good := rows("x,z,y", "%d,%[2]d,%[2]d")
	for want, broken := range map[string][]byte{
		"over a quarter of the latest rows are bad": rows("x,z,y", "%d km,%[2]d,%[2]d"),
		"lack these columns of the model: z":        rows("x,y", "%d,%d"),
	} {
		l := newClickLog(t)
		j := l.job("data.train.format=csv")
		put := func(name string, text []byte) {
			if err := os.WriteFile(filepath.Join(l.dir, name), text, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		put("1.csv", good)
		c.report(j, nil)
		put("2.csv", broken)
		if o, _ := c.follow(j, nil); !strings.Contains(o.GetFault().GetMessage(), want) {
			t.Errorf("got %q, want %q", o.GetFault().GetMessage(), want)
		}
		put("2.csv", good)
		if r, _ := c.report(j, nil); r.Rows != 400 || r.QuarantinedRows != 0 {
			t.Errorf("after the repair: %d rows, and %d bad ones", r.Rows, r.QuarantinedRows)
		}
	}
}

// TestStreamLosesAField: JSON has no header, so only the rows tell that a field is gone. They may come in small steps.
func TestStreamLosesAField(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	const whole, broken = `{"x": %d, "z": %[2]d, "y": %[2]d}`, `{"x": %d, "y": %d}`
	l := newClickLog(t)
	l.put("1.jsonl", "", whole, 200)
	c.report(l.job(), nil)
	l.put("2.jsonl", "", broken, 60)
	c.report(l.job(), nil)
	l.put("3.jsonl", "", broken, 60)
	if o, _ := c.follow(l.job(), nil); !strings.Contains(o.GetFault().GetMessage(), "lack these columns of the model: z.") {
		t.Errorf("the error is %q", o.GetFault().GetMessage())
	}
	l.put("3.jsonl", "", whole, 60)
	if r, _ := c.report(l.job(), nil); r.Rows != 320 {
		t.Errorf("%d rows after the repair", r.Rows)
	}

	declared := newClickLog(t)
	for i, row := range []string{whole, broken} {
		declared.put(fmt.Sprint(i, ".jsonl"), "", row, 200)
		c.report(declared.job("data.read.z=number"), nil)
	}
}

func TestStreamRefusesEventMetadata(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	l := newClickLog(t)
	l.put("1.jsonl", "", `{"x": %d, "__op": "op%[2]d", "__deleted": %[2]d}`, 200)
	j := l.job("data.label.column=__deleted")
	if o, _ := c.follow(j, nil); !strings.Contains(o.GetFault().GetMessage(), "can leak the label: __op.") {
		t.Errorf("the error is %q", o.GetFault().GetMessage())
	}
	named := newClickLog(t)
	named.put("1.jsonl", "", `{"x": %d, "__op": "op%[2]d", "__deleted": %[2]d}`, 200)
	c.report(named.job("data.label.column=__deleted", "data.features=[{numeric: x}]"), nil)
}

func TestStreamLabelChangesItsUnit(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	l := newClickLog(t)
	j := l.job("data.train.format=csv", "model.kind=linear")
	l.put("1.csv", "x,y\n", "%d,%d", 300)
	c.report(j, nil)
	l.put("2.csv", "x,y\n", "%d,%d000", 1500)
	r, _ := c.report(j, nil)
	if !r.Publication.Rejected() || !strings.Contains(r.Publication.Refusal, "the latest labels") || r.Stream.Version != 1 {
		t.Errorf("version %d is current, and the verdict is %+v", r.Stream.Version, r.Publication)
	}
}

// put writes a file whose rows are formatted from a small number and a label of 0 or 1.
func (l *clickLog) put(name, header, row string, rows int) {
	text := []byte(header)
	for i := range rows {
		text = fmt.Appendf(text, row+"\n", i%7, i%2)
	}
	if err := os.WriteFile(filepath.Join(l.dir, name), text, 0o644); err != nil {
		l.t.Fatal(err)
	}
}

// TestStreamWorseThanAConstant: without any requirement, such a model does not replace a better version.
func TestStreamWorseThanAConstant(t *testing.T) {
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	trusted := newClickLog(t)
	trusted.write(500)
	l := newClickLog(t)
	j := l.job("data.test=" + filepath.Join(trusted.dir, "0000.jsonl"))
	l.write(600)
	c.report(j, nil)
	l.slope = -4
	l.write(4000)
	if r, _ := c.report(j, nil); !r.Publication.Rejected() || r.Stream.Version != 1 {
		t.Errorf("version %d is current, and the verdict is %+v", r.Stream.Version, r.Publication)
	}
}

// TestStreamOutgrowsHead continues a job with rows that its head has not prepared it for. It must learn them, or warn.
func TestStreamOutgrowsHead(t *testing.T) {
	skipIfShort(t)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	for _, test := range []struct {
		name, header, row string // of the head; later rows have a z of ±1000 that is the label
		overrides         []string
		learned           bool
		warnings          string
	}{
		{"constant", "x,z,y", "%d,7,%d", nil, true, ""},
		{"constant for fm", "x,z,y", "%d,7,%d", []string{"model.kind=fm"}, true, "stream_clipped_columns"},
		{"empty", "x,z,y", "%d,,%d", nil, false, "stream_empty_columns"},
		{"absent", "x,y", "%d,%d", nil, false, "stream_new_columns"},
		{"declared", "x,y", "%d,%d", []string{"data.read.z=number"}, true, ""},
		{"other unit", "x,z,y", "%d,-%[2]de-3,%[2]d", nil, false, "worse_than_null"},
		{"new terms", "x,z,y", "word%d,%[2]d,%[2]d", []string{"data.hash=null", "data.text={field: x, max_terms: 9}"}, false, "stream_unknown_terms"},
	} {
		l := newClickLog(t)
		head, later := test.header+"\n", "x,z,y\n"
		for i := range 1500 {
			if y := l.random.IntN(2); i < 300 {
				head += fmt.Sprintf(test.row+"\n", 10+i%7, y)
			} else {
				later += fmt.Sprintf("%d,%d,%d\n", 10+i%7, 2000*y-1000, y)
			}
		}
		var r *artifact.Report
		for i, text := range []string{head, later} {
			if err := os.WriteFile(filepath.Join(l.dir, fmt.Sprint(i, ".csv")), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			r, _ = c.report(l.job(append(test.overrides, "data.train.format=csv")...), nil)
		}
		var codes []string
		for _, w := range r.Warnings {
			if strings.HasPrefix(w.Code, "stream_") || w.Code == "worse_than_null" {
				codes = append(codes, w.Code)
			}
		}
		last := r.Stream.Windows[len(r.Stream.Windows)-1].Metrics
		if r.Rows != 1500 || test.learned && last["accuracy"] < 0.8 || test.warnings == "" && codes != nil || test.warnings != "" && !slices.Contains(codes, test.warnings) {
			t.Errorf("%s: %d rows, %v, %v", test.name, r.Rows, last, r.Warnings)
		}
	}
}

func TestStreamWarmStart(t *testing.T) {
	skipIfShort(t)
	l := newClickLog(t)
	l.write(3000)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	c.report(l.job(), nil)
	initial := l.output
	earlier, err := warmstart.New(panics.Must(artifact.Open(initial)), nil)
	if err != nil {
		t.Fatal(err)
	}
	l.dir, l.output, l.slope = t.TempDir(), t.TempDir(), -2
	l.write(1000)
	j := l.job("data.hash=null", "model.init="+initial)
	if err := earlier.Apply(j); err != nil { // the job takes over the hashing
		t.Fatal(err)
	}
	// So few rows do not overturn the initial model yet.
	if r, _ := c.report(j, nil); r.Columns != 1<<12 || r.Metrics.Train["auc"] > 0.4 {
		t.Errorf("%d columns, %v", r.Columns, r.Metrics.Train)
	}
}

func TestStreamKinds(t *testing.T) {
	skipIfShort(t)
	for i, overrides := range [][]string{{"model={kind: fm, min_count: 2, ttl: 50}"}, {"model.kind=wide_deep"}, {"model.kind=softmax"}, {"model.kind=linear"},
		{"model={kind: lda, topics: 2}", "data={train: {path: DIR, format: jsonl}, text: item}"}} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			l := newClickLog(t)
			l.write(3000)
			overrides[len(overrides)-1] = strings.Replace(overrides[len(overrides)-1], "DIR", l.dir, 1)
			r, _ := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer").report(l.job(overrides...), nil)
			m := r.Stream.Windows[len(r.Stream.Windows)-1].Metrics
			if r.Rows != 3000 || !(m["accuracy"] > 0.7 || m["r2"] > 0.25 || len(r.Topics) == 2) {
				t.Errorf("%v: %d rows, %v", overrides, r.Rows, m)
			}
		})
	}
}

// footprint is what must not grow with the age of a stream job.
type footprint struct{ heap, output, coordinator int64 }

func sizeOf(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

// TestStreamForever runs a job in virtual time, for 24 periods of 10 seconds, or of PARLEY_STREAM_PERIOD. Items change in
// each period, and the effect of x is reversed in the 13th. With a period of 1h it also checks that nothing grows.
func TestStreamForever(t *testing.T) {
	skipIfShort(t)
	period, err := time.ParseDuration(os.Getenv("PARLEY_STREAM_PERIOD"))
	if err != nil { // in a process of its own, since global channels cannot be shared with virtual time
		cmd := exec.Command(os.Args[0], "-test.run=^TestStreamForever$")
		cmd.Env = append(os.Environ(), "PARLEY_STREAM_PERIOD=10s")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	synctest.Test(t, func(t *testing.T) {
		memory.Process = memory.NewGuard(memory.Measure) // its channels must belong to virtual time
		l, ctx := newClickLog(t), context.Background()
		c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
		cl, err := client.Connect(ctx, c.network, c.address)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		writes := max(1, int(period/(3*time.Minute)))
		every := period / time.Duration(writes)
		id, err := cl.Submit(ctx, l.job("run.until=forever", "model.ttl=8", fmt.Sprintf("run.publish={every: %v, require: auc>=0.7}", every/4)), false)
		if err != nil {
			t.Fatal(err)
		}
		status := func() (*parleyv1.JobStatus, *artifact.Stream) {
			reply, err := cl.Status(ctx, id)
			s := new(artifact.Stream)
			if err != nil || json.Unmarshal(reply.GetJobs()[0].GetStream(), s) != nil {
				t.Fatal(err)
			}
			return reply.GetJobs()[0], s
		}
		var sizes []footprint
		for n := range 24 {
			if l.items, l.files = 10*n, n; n == 12 {
				l.slope, l.shift = -2, 1
			}
			for i := range writes {
				l.write(1000)
				time.Sleep(every)
				j, s := status()
				if s.Rows != int64(1000*(n*writes+i+1)) || !strings.Contains(j.GetWhy(), "is idle") || s.Lag+s.Pending != 0 {
					t.Fatalf("period %d: %v", n, j)
				}
				last := s.Windows[len(s.Windows)-1]
				at := slices.IndexFunc(last.Drift, func(d artifact.ColumnDrift) bool { return d.Column == "x" })
				if at < 0 || (last.Drift[at].PSI > 0.25) != (n >= 12) {
					t.Errorf("period %d: drift %+v", n, last.Drift)
				}
				switch published := s.PublishedRows == s.Rows; {
				case n == 12 && i == 0 && (published || last.Metrics["auc"] > 0.5 || !strings.Contains(j.GetWarning(), "auc>=0.7")):
					t.Errorf("the drift does not show: %v", j)
				case (n >= 1 && n < 12 || n >= 20) && !published:
					t.Errorf("period %d: the model is not published: %s", n, s.Refusal)
				}
			}
			var m runtime.MemStats
			if period >= time.Hour {
				runtime.GC()
				runtime.ReadMemStats(&m)
			}
			sizes = append(sizes, footprint{int64(m.HeapAlloc), sizeOf(l.output), sizeOf(c.nodes["0"].config.DataDir)})
		}
		t.Logf("by period: %+v", sizes)
		if a, b := sizes[11], sizes[23]; period >= time.Hour && (b.heap > a.heap*5/4 || b.output > a.output*5/4 || b.coordinator > a.coordinator*5/4) {
			t.Errorf("grew from %+v to %+v", a, b)
		}
		checkExpired(t, l.output)
		if _, err := cl.Stop(ctx, id, "enough"); err != nil {
			t.Fatal(err)
		}
		w := new(recordingWatcher)
		if o, err := cl.Follow(ctx, id, w); err != nil || !o.GetStopped() || !o.GetHasCheckpoint() || len(w.events) > 150 {
			t.Errorf("got %v and %v after %d events", o, err, len(w.events))
		}
	})
}

// checkExpired checks that a model has weights for some of the 240 items, and that most are forgotten.
func checkExpired(t *testing.T, output string) {
	text, err := os.ReadFile(filepath.Join(output, artifact.ModelDir, artifact.ParamsFile))
	if err != nil {
		t.Fatal(err)
	}
	used := 0
	for value := range slices.Chunk(text[len(text)-4*(1<<12):], 4) {
		if string(value[:3]) != "\x00\x00\x00" {
			used++
		}
	}
	if used < 10 || used > 160 {
		t.Errorf("the model has %d weights", used)
	}
}
