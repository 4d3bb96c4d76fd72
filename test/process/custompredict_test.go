package process

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parley/datashard/format/columnar"
	"parley/internal/linalg"
	"parley/internal/rows/table"
	"parley/internal/testing/testmodel"
	"parley/model"
)

// The rows of testdata/custom/rows.jsonl and rows.parquet, in other notations. Their items are beyond 2⁵³, where a float64
// would turn the odd ones into their neighbours. pyarrow has written the Parquet file from the other one.
const (
	customCSV = `user,item,history,x
u1,9007199254740993,"[9007199254740995,9007199254740997]","[0.5,-1,2]"
u2,9007199254740994,[9007199254740993],"[1,0.25,0]"
u3,9007199254740997,[],"[-2,1,1.5]"
`
	customColumns = `{"inputs":{"user":["u1","u2","u3"],"item":[9007199254740993,9007199254740994,9007199254740997],
"history":[[9007199254740995,9007199254740997],[9007199254740993],[]],"x":[[0.5,-1,2],[1,0.25,0],[-2,1,1.5]]}}`
	customTensors = `"inputs":[{"name":"user","datatype":"BYTES","shape":[3],"data":["u1","u2","u3"]},
{"name":"item","datatype":"INT64","shape":[3],"data":[9007199254740993,9007199254740994,9007199254740997]},
{"name":"x","datatype":"FP32","shape":[3,3],"data":[0.5,-1,2,1,0.25,0,-2,1,1.5]},
{"name":"history","datatype":"BYTES","shape":[3,6],"data":["9007199254740995","9007199254740997","","","","",
"9007199254740993","","","","","","","","","","",""]}]`
	customRow = `[{"user":"u1","item":1,"history":[2],"x":[0,0,0]}]`
)

// newPredictingPlace trains the test model into "run", on items that count from 2⁵³, and writes some rows to predict.
func newPredictingPlace(t *testing.T, arguments ...string) customPlace {
	t.Helper()
	p := newCustomPlace(t, arguments...)
	items, digits := regexp.MustCompile(`"item":.*,"x"`), regexp.MustCompile(`\d+`)
	p.write("data.jsonl", items.ReplaceAllStringFunc(string(testmodel.Data(400, 1)), func(fields string) string {
		return digits.ReplaceAllStringFunc(fields, func(id string) string {
			n, _ := strconv.ParseInt(id, 10, 64)
			return strconv.FormatInt(1<<53+n, 10)
		})
	}))
	p.write("rows.jsonl", readFile(t, "testdata/custom/rows.jsonl"))
	p.write("rows.parquet", readFile(t, "testdata/custom/rows.parquet"))
	p.write("rows.csv", customCSV)
	p.train("run", "name=m")
	return p
}

// serveCustom starts a server whose temporary files are in a directory of its own. stop ends it, and checks that neither
// files nor processes are left.
func (p customPlace) serveCustom(args ...string) (server *agentProcess, stop func()) {
	p.t.Helper()
	tmp := p.t.TempDir()
	c := parley(p.t, append([]string{"serve", "--http", "127.0.0.1:0"}, args...)...)
	c.Dir = p.dir
	c.Env = append(c.Env, "TMPDIR="+tmp)
	server = startAgentCommand(p.t, c)
	return server, func() {
		p.t.Helper()
		http.DefaultClient.CloseIdleConnections() // the server would wait 5 s for one that has never been used
		children := childrenOf(server.background)
		server.signal(p.t, syscall.SIGTERM)
		if o := waitFor(p.t, server.background, patience); o.code != exitDone || p.list(tmp) != "" {
			p.t.Errorf("the server has ended with %+v, and has left %q", o, p.list(tmp))
		}
		awaitEnd(p.t, children)
	}
}

// postTo returns the status and the body of a response.
func postTo(server *agentProcess, path, body string) string {
	r, err := http.Post("http://"+server.HTTP+path, "application/json", strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	answer, _ := io.ReadAll(r.Body) // the caller compares it
	return fmt.Sprint(r.StatusCode, " ", string(answer))
}

func wantPart(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %.600s\nwant it to contain %s", got, want)
	}
}

// customOutputs are those of the test model for one row.
type customOutputs struct {
	Probability float32   `json:"probability"`
	Query       []float32 `json:"query"`
}

func parseOutputs(t *testing.T, lines string) (rows []customOutputs) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var row customOutputs
		if err := json.Unmarshal([]byte(line), &row); err != nil || len(row.Query) != testmodel.Width {
			t.Fatalf("the line %q: %v", line, err)
		}
		rows = append(rows, row)
	}
	return rows
}

func compactJSON(value any) string {
	text, _ := json.Marshal(value) // the numbers are finite
	return string(text)
}

// lastListOf returns the last cell of a small Parquet file, whose last column has lists of numbers.
func lastListOf(t *testing.T, file string) []float32 {
	t.Helper()
	f, err := columnar.OpenParquet(strings.NewReader(file), int64(len(file)), "scores")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	last := len(f.Schema().Fields) - 1
	f.ReadLists(last)
	var b table.Batch
	if err := f.NextTable(&b, []int{last}); err != nil {
		t.Fatal(err)
	}
	return linalg.AppendSingles(nil, columnar.Numbers(b.Columns[0].Cell(b.Rows-1)))
}

// TestCustomOutputsAgree: the command, each API of the server, and the package model give the same outputs by name.
func TestCustomOutputsAgree(t *testing.T) {
	p := newPredictingPlace(t)
	o := p.says(t, exitDone, "", "predict run rows.jsonl --allow-exec --json")
	lines := o.stdout
	if o.stderr != "" { // a rounded id would be unseen, or else another one
		t.Errorf("the command warns: %s", o.stderr)
	}
	var probabilities []float32
	var queries [][]float32
	var csv string
	for _, row := range parseOutputs(t, lines) {
		probabilities = append(probabilities, row.Probability)
		queries = append(queries, row.Query)
		csv += compactJSON(row.Probability) + "," + strings.Trim(compactJSON(row.Query), "[]") + "\n"
	}
	sameText(t, lines, p.ok("predict", "run", "rows.parquet", "--allow-exec", "--json"))
	sameText(t, "probability,query.0,query.1,query.2,query.3\n"+csv, p.ok("predict", "run", "rows.csv", "--allow-exec"))
	p.ok("predict", "run", "rows.csv", "--allow-exec", "--keep", "user", "--out", "scores.parquet")
	if got := lastListOf(t, p.read("scores.parquet")); !slices.Equal(got, queries[2]) {
		t.Errorf("the Parquet file ends in the list %v, want %v", got, queries[2])
	}

	server, stop := p.serveCustom("run", "--allow-exec", "--shadow", "run", "--record", "record")
	media := map[string]string{"jsonl": "application/jsonlines", "csv": "text/csv", "parquet": "application/vnd.apache.parquet"}
	for format, name := range media {
		sameText(t, lines, invoke(t, server, 200, p.read("rows."+format), "Content-Type", name, "Accept", media["jsonl"]))
	}
	sameText(t, csv, invoke(t, server, 200, customColumns, "Accept", "text/csv"))
	sameText(t, `{"predictions":[`+strings.Join(strings.Fields(lines), ",")+"]}\n", invoke(t, server, 200, customColumns))
	sameText(t, `200 {"outputs":{"probability":`+compactJSON(probabilities)+`,"query":`+compactJSON(queries)+"}}\n",
		postTo(server, "/v1/models/m:predict", customColumns))
	const head = `200 {"model_name":"m","model_version":"1","outputs":[`
	probability := `{"name":"probability","datatype":"FP32","data":` + compactJSON(probabilities) + `,"shape":[3]}`
	query := `{"name":"query","datatype":"FP32","data":` + compactJSON(slices.Concat(queries...)) + `,"shape":[3,4]}`
	infer := func(more string) string { return postTo(server, "/v2/models/m/infer", "{"+customTensors+more+"}") }
	sameText(t, head+probability+","+query+"]}\n", infer(""))
	sameText(t, head+query+"]}\n", infer(`,"outputs":[{"name":"query"}]`))

	wantPart(t, infer(`,"outputs":[{"name":"logit"}]`), `400 {"error":"unknown output \"logit\"`)
	wantPart(t, infer(`,"parameters":{"interval":0.9}`), "intervals require a regression")
	wantPart(t, invoke(t, server, 400, `{"instances":`+customRow+`,"params":{"explanation":true}}`), "does not apply")
	wantPart(t, invoke(t, server, 400, `[["u1",1,[2],0,0,0]]`), "no field names")
	wantPart(t, invoke(t, server, 400, strings.Replace(customRow, "[0,", "[null,", 1)), `\"probability\" has the value NaN`)
	eventually(t, "the shadow agrees on all rows", func() bool {
		metrics, _ := getFrom(t, server, "/metrics")
		return strings.Contains(metrics, `shadow_difference_bucket{model="m",le="0"} 24`)
	})

	// The record has all that is needed to predict its rows again.
	var inputs, recorded bytes.Buffer
	for _, line := range recordOf(t, server, p.path("record")) {
		var members struct{ Input, Prediction json.RawMessage }
		if err := json.Unmarshal([]byte(line), &members); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&inputs, "%s\n", members.Input)
		fmt.Fprintf(&recorded, "%s\n", members.Prediction)
	}
	stop()
	sameText(t, strings.Repeat(lines, 8), recorded.String())
	server, stop = p.serveCustom("run", "--allow-exec")
	sameText(t, recorded.String(), invoke(t, server, 200, inputs.String(), "Content-Type", media["jsonl"], "Accept", media["jsonl"]))
	stop()

	sameOutputsInGo(t, p.path("run"), parseOutputs(t, lines))
}

func sameOutputsInGo(t *testing.T, dir string, want []customOutputs) {
	if _, err := model.Open(dir); !errors.Is(err, model.ErrExecNotAllowed) {
		t.Errorf("without consent: %v", err)
	}
	m, err := model.OpenWith(dir, model.Options{AllowExec: true})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	const big = int64(1) << 53
	rows := slices.Repeat([]model.Row{ // more than one batch
		model.Fields{"user": "u1", "item": big + 1, "history": []int64{big + 3, big + 5}, "x": []float64{0.5, -1, 2}},
		model.Fields{"user": "u2", "item": big + 2, "history": []any{"9007199254740993"}, "x": []float32{1, 0.25, 0}},
		model.Fields{"user": "u3", "item": big + 5, "history": []string{}, "x": []float64{-2, 1, 1.5}},
	}, 100)
	got, err := m.PredictNamed(t.Context(), rows...)
	if err != nil || len(got) != len(rows) {
		t.Fatalf("%d rows: %v", len(got), err)
	}
	for i, outputs := range got {
		if w := want[i%len(want)]; outputs["probability"][0] != w.Probability || !slices.Equal(outputs["query"], w.Query) {
			t.Fatalf("row %d: got %v, want %v", i, outputs, w)
		}
	}
	if _, err := m.Predict(rows[0]); err == nil {
		t.Error("Predict has chosen one of the outputs")
	}
	m.Close()
	if _, err := m.PredictNamed(t.Context(), rows[0]); err == nil {
		t.Error("a closed model predicts")
	}
}

func TestPredictWithCustomModelRefuses(t *testing.T) {
	p := newPredictingPlace(t)
	for line, want := range map[string]string{
		"predict run rows.csv":                              "add --allow-exec",
		"serve run --http 127.0.0.1:0":                      "add --allow-exec",
		"predict run rows.csv --allow-exec --explain 1":     "--explain does not apply",
		"predict run rows.csv --allow-exec --probabilities": "--probabilities does not apply",
		"predict run rows.csv --allow-exec --threshold 0.5": "--threshold does not apply",
		"transform run rows.csv":                            "use parley predict",
		"recommend run":                                     "use parley predict",
	} {
		p.says(t, exitUsage, want, line)
	}

	p.write("odd.csv", "user,item,history,x\nu1,1,[[2]],\"[0,0,0]\"\nu1,1,[2],\"[NaN,0,0]\"\n")
	o := p.says(t, exitDone, `NaN or infinite: 1; the first is row 2`, "predict run odd.csv --allow-exec --json")
	wantPart(t, o.stdout, `{"probability":null,"query":null,"error":"odd.csv:2: `)
	wantPart(t, o.stdout, `{"probability":null,"query":[null,null,null,null]}`)
}

// TestServeCustomVersions replaces a model while clients keep asking, and lets its code fail in between.
func TestServeCustomVersions(t *testing.T) {
	once := t.TempDir() + "/once"
	if err := os.WriteFile(once, nil, 0o600); err != nil { // the fault waits until this file is removed
		t.Fatal(err)
	}
	p := newPredictingPlace(t, "-fault=error", "-from=0", "-once="+once, "-sleep=1ms")
	p.write("plain.yaml", "{name: m, data: {train: train.svm}, model: {kind: logistic}, run: {epochs: 1}, output: plain}")
	p.ok("train", "plain.yaml")
	server, stop := p.serveCustom("run", "--allow-exec", "--watch", "20ms")
	wary, stopWary := p.serveCustom("plain", "--watch", "20ms")
	first := invoke(t, server, 200, customRow)

	os.Remove(once)
	wantPart(t, invoke(t, server, 500, customRow), "the server's log has the cause")
	sameText(t, first, invoke(t, server, 200, customRow))
	for _, pid := range childrenOf(server.background) {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	sameText(t, first, invoke(t, server, 200, customRow))

	old := childrenOf(server.background)
	replaced := make(chan struct{})
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for {
				select {
				case <-replaced:
					return
				default:
					wantPart(t, postTo(server, "/invocations", customRow), `200 {"predictions"`)
				}
			}
		})
	}
	stopClients := sync.OnceFunc(func() {
		close(replaced)
		clients.Wait()
	})
	defer stopClients()
	p.train("run", "name=m", "run.seed=2", "--force")
	eventually(t, "the new version answers", func() bool { return invoke(t, server, 200, customRow) != first })
	awaitEnd(t, old)
	stopClients()
	stop()

	p.train("plain", "name=m", "--force")
	eventually(t, "the model with code is refused", func() bool {
		catalog, _ := getFrom(t, wary, "/v1/models")
		return strings.Contains(catalog, "add --allow-exec")
	})
	invoke(t, wary, 200, `[{"1":1}]`)
	stopWary()
}

// TestScoringJobNeedsBothConsents: that of the user, and that of the agent's operator.
func TestScoringJobNeedsBothConsents(t *testing.T) {
	p := newPredictingPlace(t)
	const line = "predict run data.jsonl --keep user --out scores.parquet"
	wary := startCluster(t, "coordinator,trainer")
	p.says(t, exitUsage, "start its agent with --allow-exec", line+" --allow-exec --cluster "+wary.address())

	cluster, tmp := new(testCluster), t.TempDir()
	node := p.addNode(cluster, "coordinator,trainer", "TMPDIR="+tmp)
	p.says(t, exitUsage, "add --allow-exec", line+" --cluster "+cluster.address())
	p.says(t, exitDone, "", line+" --allow-exec --cluster "+cluster.address())
	eventually(t, "the job leaves nothing on the node", func() bool {
		return len(childrenOf(node.background)) == 0 && p.list(tmp) == ""
	})
	onCluster := p.read("scores.parquet")
	p.says(t, exitDone, "", line+" --allow-exec")
	sameText(t, p.read("scores.parquet"), onCluster)
}
