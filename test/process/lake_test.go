package process

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// TestTrainOnTable trains on versions of a Delta table that is made by hand: the models are those
// of the files that the versions have.
func TestTrainOnTable(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.write("t.csv", peopleData())
	p.write("table.yaml", peopleJob)
	rows := strings.SplitAfterN(peopleData(), "\n", 32)
	p.write("part.csv", strings.Join(rows[:31], ""))
	p.ok("data", "convert", "t.csv", "all.parquet")
	p.ok("data", "convert", "part.csv", "some.parquet")
	hashes := map[string]string{}
	for _, name := range []string{"all", "some"} {
		p.ok("train", "table.yaml", "data.train.path="+name+".parquet", "--force")
		hashes[name] = p.report("out").ModelSHA256
		p.write("people/"+name+".parquet", p.read(name+".parquet"))
	}

	const schema = `{\"fields\":[{\"name\":\"label\",\"type\":\"long\"},{\"name\":\"when\",\"type\":\"timestamp\"},{\"name\":\"age\",\"type\":\"long\"},{\"name\":\"city\",\"type\":\"string\"}]}`
	commit := func(version int, line string) {
		p.write(fmt.Sprintf("people/_delta_log/%020d.json", version), fmt.Sprintf(`{"commitInfo":{"timestamp":%d}}`, 1000*version)+"\n"+line)
	}
	commit(0, `{"protocol":{"minReaderVersion":1}}`+"\n"+`{"metaData":{"schemaString":"`+schema+`"}}`+"\n"+`{"add":{"path":"some.parquet"}}`)
	commit(1, `{"remove":{"path":"some.parquet"}}`+"\n"+`{"add":{"path":"all.parquet"}}`)

	for _, c := range []struct {
		version string
		args    []string
	}{
		{"some", []string{"data.train.version=0"}},
		{"some", []string{"data.train.as_of=1970-01-01T00:00:00.5Z", "--trainers", "3"}},
		{"all", nil},
	} {
		p.ok(append([]string{"train", "table.yaml", "data.train.path=people", "--force"}, c.args...)...)
		if got := p.report("out").ModelSHA256; got != hashes[c.version] {
			t.Errorf("%s: %s, not %s", c.args, got, hashes[c.version])
		}
	}
	if !strings.Contains(p.read("out/job.json"), `"version":1`) {
		t.Errorf("the job does not keep to its version: %s", p.read("out/job.json"))
	}
	if got := p.report("out").Tables["train"]; got == nil || got.Version != 1 || got.Kind != "Delta" {
		t.Errorf("the report tells of %v", got)
	}

	p.ok("data", "convert", "people", "old.parquet", "--where", "age > 30")
	var old []string
	for _, args := range [][]string{{"data.train.path=old.parquet"}, {"data.train.path=people", "data.train.where=age > 30", "--trainers", "2"}} {
		p.ok(append([]string{"train", "table.yaml", "--force"}, args...)...)
		old = append(old, p.report("out").ModelSHA256)
	}
	if old[0] != old[1] || old[0] == hashes["all"] {
		t.Errorf("the models of the rows that meet a condition are %s", old)
	}
	p.refused(exitUsage, "people: no rows: give data with at least one that meets the condition age > 100", "data", "convert", "people", "x.parquet", "--where", "age > 100")

	var found struct {
		Rows  int
		Table struct{ Version int }
	}
	out := p.ok("data", "profile", "people", "--json", "--version", "0")
	if err := json.Unmarshal([]byte(out), &found); err != nil || found.Rows != 30 || found.Table.Version != 0 {
		t.Errorf("%v: %+v", err, found)
	}
	if out := p.ok("data", "profile", "people", "--job", "--as-of", "1970-01-01", "--select", "label,age"); !strings.Contains(out, "as_of: ") || !strings.Contains(out, "select: [label, age]") {
		t.Errorf("the drafted job reads something else:\n%s", out)
	}
}

// TestTableOfCatalog reads a table whose catalog names a newer version after a job has begun.
func TestTableOfCatalog(t *testing.T) {
	t.Parallel()
	table, err := filepath.Abs("../../datashard/testdata/lakes/iceberg-positions/data")
	if err != nil {
		t.Fatal(err)
	}
	var version atomic.Int64
	version.Store(2)
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/config", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
	mux.HandleFunc("/v1/namespaces/shop/tables/orders", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"metadata-location":"file://%s/metadata/v%d.metadata.json"}`, table, version.Load())
	})
	server := httptest.NewServer(mux)
	defer server.Close()

	p := newPlace(t)
	p.write("job.yaml", "data:\n  train: {catalog: '"+server.URL+"', table: shop.orders}\n  label: {column: price}\nmodel: linear\noutput: out\n")
	p.ok("train", "job.yaml", "--trainers", "2")
	records := table + "/metadata/v2.metadata.json"
	if got := p.report("out"); got.Tables["train"] == nil || got.Tables["train"].Records != records {
		t.Errorf("the report tells of %v", got.Tables["train"])
	}
	if text := p.read("out/job.json"); !strings.Contains(text, records) || strings.Contains(text, server.URL) {
		t.Errorf("the job does not keep to its version: %s", text)
	}

	p.ok("train", "job.yaml", "data.train={path: "+table+", version: main}", "data.label.column=paid", "--force")
	if text := p.read("out/job.json"); !strings.Contains(text, table+"/metadata/v13.metadata.json") || !strings.Contains(text, `"version":"main"`) {
		t.Errorf("the job does not keep to where the branch was: %s", text)
	}

	p.ok("train", "job.yaml", "--force")
	version.Store(3)
	profile := []string{"data", "profile", "shop.orders", "--catalog", server.URL}
	if out := p.ok(profile...); !strings.Contains(out, "6 rows") || !strings.Contains(out, "parley data profile shop.orders --catalog "+server.URL+" --job") {
		t.Errorf("the profile is of another version:\n%s", out)
	}
	if out := p.ok(append(profile, "--job")...); !strings.Contains(out, "{catalog: \""+server.URL+"\", table: shop.orders}") {
		t.Errorf("the drafted job reads something else:\n%s", out)
	}
	p.ok("data", "check", "job.yaml")
	if out := p.ok("predict", "out", "shop.orders", "--catalog", server.URL); strings.Count(out, "\n") != 6 {
		t.Errorf("the predictions are\n%s", out)
	}
	p.refused(exitUsage, "--catalog: the path is the table name, such as shop.orders: omit --table, --query and --order", append(profile, "--table", "x")...)
}
