package process

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/model"
)

// serve starts a server of models in the folder, and waits until it is ready.
func (p *place) serve(args ...string) *agentProcess {
	p.t.Helper()
	c := parley(p.t, append([]string{"serve", "--http", "127.0.0.1:0"}, args...)...)
	c.Dir = p.dir
	return startAgentCommand(p.t, c)
}

// invoke posts to /invocations, and returns the answer. Headers are names and values in turn.
func invoke(t *testing.T, server *agentProcess, status int, body string, headers ...string) string {
	t.Helper()
	return invokeAt(t, http.DefaultClient, "http://"+server.HTTP, status, body, headers...)
}

// invokeAt is invoke with a client and the URL of the server.
func invokeAt(t *testing.T, client *http.Client, url string, status int, body string, headers ...string) string {
	t.Helper()
	q, err := http.NewRequest(http.MethodPost, url+"/invocations", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	q.Close = true
	r, err := client.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	answer, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != status {
		t.Fatalf("%s %.300s (%v), want %d", r.Status, answer, err, status)
	}
	return string(answer)
}

// mixedRows returns rows with all types of fields, some of them missing. More towns and words come with a larger variety.
func mixedRows(n, variety int) string {
	var s strings.Builder
	for i := range n {
		row := map[string]any{"y": i % 2, "class": []string{"a", "b, c", `"d"`}[i%3], "years": 0.5 + float64(i%4),
			"user": map[string]any{"age": 20 + i%50 + i%2*9}, "town": fmt.Sprint("town ", i%variety), "code": i % variety, "member": i%3 == 0,
			"at": fmt.Sprintf("2024-01-%02dT%02d:00:00", 1+i%28, i%24), "note": fmt.Sprintf("word%c \"and\" word%c", 'a'+i%variety, 'a'+i%3)}
		if fields := []string{"user", "town", "code", "member", "at", "note"}; i > 0 && i%17 < len(fields) {
			row[fields[i%17]] = nil
		}
		json.NewEncoder(&s).Encode(row)
	}
	return s.String()
}

// TestServeTables: for every kind of model, the server and the package model give what parley predict prints.
func TestServeTables(t *testing.T) {
	longTest(t)
	const features = "features: [{numeric: user.age, transform: [standardize]}, {category: town, min_count: 35}, {category: code}, {category: member}, {time: at, parts: [hour]}, {cross: [town, code]}]"
	for kind, data := range map[string]string{
		"logistic":                          "label: {column: y}, hash: {bits: 8}, text: {field: note}, " + features,
		"linear":                            "label: {column: years}",
		"hinge":                             "label: {column: y}, weight: {column: years}, " + features,
		"poisson":                           "label: {column: y}, exposure: {column: years}, " + features,
		"softmax":                           "label: {column: class}, " + features,
		"fm":                                "label: {column: years}, " + features,
		"mlp, layers: [64, 8, 3]":           "label: {column: class}, hash: {bits: 6}, " + features,
		"wide_deep, loss: logistic, dim: 4": "label: {column: y}, " + features,
		"wide_deep":                         "label: {column: class}, " + features,
	} {
		t.Run(kind, func(t *testing.T) {
			p := newPlace(t)
			p.write("train.jsonl", mixedRows(250, 7))
			p.write("new.jsonl", mixedRows(512, 11))
			p.write("job.yaml", fmt.Sprintf("{data: {train: {path: train.jsonl}, %s}, model: {kind: %s}, run: {epochs: 2}, output: out}", data, kind))
			p.ok("train", "job.yaml")
			p.ok("data", "convert", "new.jsonl", "new.csv")
			p.ok("data", "convert", "new.jsonl", "new.parquet")
			server := p.serve("out")
			for file, media := range map[string]string{"new.jsonl": "application/jsonlines", "new.csv": "text/csv", "new.parquet": "application/vnd.apache.parquet"} {
				sameText(t, p.ok("predict", "out", file, "--json"), invoke(t, server, 200, p.read(file), "Content-Type", media, "Accept", "application/jsonlines"))
			}
			rows := `{"instances":[` + strings.ReplaceAll(strings.TrimSpace(p.read("new.jsonl")), "\n", ",\n") + `],"signature_name":`
			invoke(t, server, 200, rows+`"explanation"}`)
			if strings.Contains(data, "class") {
				sameText(t, p.ok("predict", "out", "new.jsonl", "--json", "--probabilities"), invoke(t, server, 200, rows+`"probabilities"}`, "Accept", "application/jsonlines"))
			}
			sameInGo(t, p, "new.jsonl", func(line string) model.Row {
				var row model.Fields
				json.Unmarshal([]byte(line), &row)
				return row
			})
		})
	}
}

func sameText(t *testing.T, want, got string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" || want == "" {
		t.Errorf("the command (-) and the answer (+) differ:\n%.1000s", diff)
	}
}

// sameInGo compares the package model with parley predict, a row at a time.
func sameInGo(t *testing.T, p *place, file string, row func(line string) model.Row) *model.Model {
	t.Helper()
	m, err := model.Open(p.path("out"))
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for line := range strings.Lines(p.read(file)) {
		switch answer, err := m.Predict(row(line)); {
		case err != nil:
			t.Fatal(err)
		case answer.Class != "":
			fmt.Fprintln(&got, answer.Class)
		default:
			fmt.Fprintln(&got, answer.Value)
		}
	}
	sameText(t, p.ok("predict", "out", file), got.String())
	return m
}

// TestServeSparse does the same for numbered features. It counts allocations, so it runs alone.
func TestServeSparse(t *testing.T) {
	build, _ := debug.ReadBuildInfo()
	counts := !slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) // the race detector empties pools
	for _, change := range []string{"data.scale=0.5", "data.hash.bits=4", "model.kind=softmax", "model.kind=fm", "data.train.path=zero.svm", "data.train.path=train.vw"} {
		p, file := newPlace(t), "new.svm"
		p.write("zero.svm", smallData()+"1 0:1\n")
		p.write("train.vw", strings.Repeat("1 |a red x:2\n-1 |a blue\n", 20))
		p.write("new.vw", "|a red green\n1 |a x:0.5 |b y\n")
		p.write("new.svm", smallData()+"4:0.25 1:1 900:3\n1\n")
		if strings.HasSuffix(change, "vw") {
			file = "new.vw"
		}
		p.ok("train", "job.yaml", change)
		sameText(t, p.ok("predict", "out", file), invoke(t, p.serve("out"), 200, p.read(file), "Content-Type", "text/libsvm", "Accept", "text/csv"))
		m := sameInGo(t, p, file, func(line string) model.Row { return model.Text(line) })
		ids, values := slices.Clone([]uint64{4, 1}), slices.Clone([]float32{0.3, 1})
		if n := testing.AllocsPerRun(1000, func() { m.Predict(model.Sparse{IDs: ids, Values: values}) }); n > 0 && counts && file == "new.svm" {
			t.Errorf("%s: %v allocations for a row", change, n)
		}
	}
}

func TestServeTopics(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	newsFile(p)
	p.ok("train", "news.yaml")
	server := p.serve("out", "--corpus", "news.jsonl")
	vectors := invoke(t, server, 200, p.read("news.jsonl"), "Content-Type", "application/jsonlines", "Accept", "text/csv")
	sameText(t, p.ok("transform", "out", "news.jsonl"), strings.ReplaceAll(vectors, ",", "\t"))
	sameText(t, `{"predictions":[[]]}`+"\n", invoke(t, server, 200, `{"instances":["unknown"],"params":{"similar":true}}`))
}

// TestServeSpellings: a number of JSON has a decimal point, also if the training data had commas.
// The exposure is required.
func TestServeSpellings(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("train.csv", "label;x;years\n"+strings.Repeat("1;0,5;1\n3;1,75;2\n", 20))
	p.write("new.jsonl", `{"x":1.125,"years":1}`+"\n"+`{"x":"1,125","years":1}`+"\n")
	p.ok("train", "job.yaml", "data.train.path=train.csv", "model.kind=poisson", "data.exposure.column=years")
	server, want := p.serve("out", "--max-body", "10KiB"), p.ok("predict", "out", "new.jsonl")
	sameText(t, strings.Fields(want)[0], strings.Fields(want)[1])
	sameText(t, want, invoke(t, server, 200, `[{"x":1.125,"years":1},{"x":"1,125","years":1}]`, "Accept", "text/csv"))
	invoke(t, server, 400, `[{"x":1}]`)
	invoke(t, server, 400, `[[1]]`)
	invoke(t, server, 400, `[{"x":1},{"x":1,"years":2}]`)

	p.write("long.csv", "x,y\n"+strings.Repeat("1,1\n", 5000))
	p.ok("data", "convert", "long.csv", "long.parquet")
	if answer := invoke(t, server, 413, p.read("long.parquet"), "Content-Type", "application/vnd.apache.parquet"); !strings.Contains(answer, "decompresses") {
		t.Error(answer)
	}
}

// TestPredictWithoutLabels: data.quality.labels is about training. Rows that are predicted need none of these labels.
func TestPredictWithoutLabels(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("train.svm", strings.Repeat("1 1:1\n-1 2:1\n", 20))
	p.write("new.svm", "1:1\n")
	p.ok("train", "job.yaml", "data.quality.labels=[-1, 1]")
	sameInGo(t, p, "new.svm", func(line string) model.Row { return model.Text(line) })
}

// TestServeTokens: a server takes the tokens of a folder of keys, or of a cluster that it has joined.
func TestServeTokens(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("train", "job.yaml")
	p.ok("keys", "create", "data/security")
	token := strings.TrimSpace(p.ok("token", "create", "--role", "read", "--keys", "data/security"))
	node := startNode(t, "--secure", "--data-dir", p.path("data"))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.read("data/security/ca.crt")))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	for _, server := range []*agentProcess{
		p.serve("out", "--secure", "--data-dir", "data"),
		p.serve("out", "--secure", "--join", node.Bind, "--token", "@data/security/join.token"),
	} {
		url := "https://" + server.HTTP
		invokeAt(t, client, url, 401, `["1:1"]`)
		invokeAt(t, client, url, 401, `["1:1"]`, "Authorization", "Bearer "+strings.TrimSpace(p.read("data/security/join.token")))
		invokeAt(t, client, url, 200, `["1:1"]`, "Authorization", "Bearer "+token)
		server.signal(t, syscall.SIGTERM)
		if o := p.end(server.background); o.code != exitDone {
			t.Errorf("exit code %d: %s", o.code, o.stderr)
		}
	}
}
