package process

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// parcelRows returns rows with a field of each type.
func parcelRows(vectorLength int) string {
	var s strings.Builder
	for i := range 60 {
		vector := fmt.Sprint(i%7) + strings.Repeat(fmt.Sprintf(",%d", i%4), vectorLength-1)
		fmt.Fprintf(&s, `{"y":%d,"weight":%d,"stops":%d,"depot":"d%d","at":"2024-01-05T%02d:00:00","shape":[%s],`+
			`"tags":["red","size%c"]}`+"\n", i%9+i%3*5, i%9, 1+i%5, i%3, i%24, vector, 'a'+i%2)
	}
	return s.String()
}

// getFrom returns the body and the headers of a page of a server.
func getFrom(t *testing.T, server *agentProcess, path string) (string, http.Header) {
	t.Helper()
	r, err := http.Get("http://" + server.HTTP + path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body), r.Header
}

// TestServeNewFields publishes versions with more and more fields, while a client keeps sending those of the first.
func TestServeNewFields(t *testing.T) {
	p := newPlace(t)
	p.write("train.jsonl", parcelRows(2))
	publish := func(features, more string) {
		t.Helper()
		p.write("job.yaml",
			fmt.Sprintf("{name: m, data: {train: train.jsonl, label: y, features: [{numeric: weight}%s]%s}, "+
				"model: {kind: linear, l2: 0.001}, run: {publish: {keep: 20}}, output: out}", features, more))
		p.ok("train", "job.yaml")
	}
	publish("", "")
	server := p.serve("out", "--watch", "20ms", "--allow-new-fields")
	strict := p.serve("out", "--watch", "20ms")
	shows := func(server *agentProcess, path, want string) {
		t.Helper()
		eventually(t, path+" has "+want, func() bool {
			body, headers := getFrom(t, server, path)
			return strings.Contains(body+"published "+headers.Get("Parley-Model-Version")+".", want)
		})
	}

	publish(", {category: depot}", "")
	shows(server, "/v2/models/m", "published 2.")
	shows(strict, "/v1/models", "--allow-new-fields")
	shows(strict, "/v2/models/m", "published 1.")
	const all, text = ", {category: depot}, {numeric: shape}, {time: at, parts: [hour]}", ", text: {field: tags}"
	publish(all, text)
	shows(server, "/v2/models/m", "published 3.")

	want := invoke(t, server, 200, `[{"weight":4,"depot":null,"at":null,"shape":null,"tags":null}]`)
	sameText(t, want, invoke(t, server, 200, `[{"weight":4}]`))
	sameText(t, want, invoke(t, server, 200, `[[4]]`))
	sameText(t, want, invoke(t, server, 200, "4\n", "Content-Type", "text/csv"))
	sameText(t, want, invoke(t, server, 200, "a,weight,b\n1,4,2\n", "Content-Type", "text/csv"))
	if invoke(t, server, 200, `[{"weight":4,"depot":"d2"}]`) == want {
		t.Error("the new field has no effect")
	}
	invoke(t, server, 400, `[[4,"d2"]]`)
	invoke(t, server, 400, `[{"wieght":4,"depot":"d2"}]`)
	for column, rows := range map[string]int{"depot": 4, "shape": 5, "at": 5, "tags": 5} {
		shows(server, "/metrics", fmt.Sprintf("absent_new_fields_total{column=%q,model=\"m\",role=\"live\"} %d\n",
			column, rows))
	}

	restarted := p.serve("out", "--watch", "1h", "--allow-new-fields")
	sameText(t, want, invoke(t, restarted, 200, `[[4]]`))
	sameText(t, want, invoke(t, restarted, 200, `[{"weight":4}]`))

	publish(all+", {numeric: stops, missing: refuse}", text)
	shows(server, "/v1/models", "cannot take a missing value")
	publish(all, text+", offset: {column: stops}")
	shows(server, "/v1/models", "its offset field")
	p.write("train.jsonl", parcelRows(3))
	publish(all, text)
	shows(server, "/v1/models", "has 3 elements")
	shows(server, "/v2/models/m", "published 3.")

	// A copy of the served model gets its new number, but is not a reload.
	p.ok("model", "rollback", "out", "--to", "3")
	shows(server, "/v2/models/m/versions/3", "published 7.")
	p.ok("model", "rollback", "out", "--to", "1")
	shows(server, "/v2/models/m/versions/4", "published 8.")
	if _, headers := getFrom(t, server, "/v1/models/m"); !strings.Contains(p.read("out/versions/1/report.json"),
		`"model_sha256": "`+headers.Get("Parley-Model-SHA256")+`"`) {
		t.Errorf("the headers %v lack the hash of version 1", headers)
	}
	if _, headers := getFrom(t, server, "/v1/models/m"); !strings.Contains(p.ok("model", "versions", "out", "--json"),
		`"model_identity": "`+headers.Get("Parley-Model-Identity")+`"`) {
		t.Errorf("the headers %v lack the identity of a version", headers)
	}

	shadowed := p.serve("out", "--shadow", "out/versions/2", "--allow-new-fields")
	invoke(t, shadowed, 200, `[[4]]`)
	shows(shadowed, "/metrics", `absent_new_fields_total{column="depot",model="m",role="shadow"} 1`)
}
