package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"parley/internal/job"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
)

// searched is a Loader of the model news, and the Corpus of a file that it reads at every call.
type searched struct {
	folder
	path  string
	model *predict.Scorer
}

func (c searched) Load(ctx context.Context) (Loaded, error) {
	m, err := c.folder.Load(ctx)
	c.model = m.Scorer
	m.Corpus = c
	return m, err
}

func (c searched) Read(ctx context.Context, old *corpus.Snapshot) (*corpus.Snapshot, error) {
	documents := corpus.Corpus{Input: offline.Input{Path: job.Location(c.path), Keep: []string{"id", "year"}}, Model: c.model}
	defer documents.Close()
	return documents.Snapshot(ctx, old)
}

// searching returns a server of documents about hockey and the moon, and a function that replaces them by those with
// other numbers. A document's id begins with its word.
func searching(t *testing.T) (s *tested, path string, replace func(from, to int)) {
	path = filepath.Join(t.TempDir(), "corpus.jsonl")
	replace = func(from, to int) {
		var text strings.Builder
		for n := from; n < to; n++ {
			fmt.Fprintf(&text, `{"id": "%s-%d", "year": %d, "text": "%[1]s"}`+"\n", []string{"hockey", "moon"}[n%2], n, 2000+n)
		}
		if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	replace(0, 10)
	return newTested(t, func(c *Config) {
		c.Models = []Entry{{Loader: searched{folder: testdata + "news", path: path}}}
	}), path, replace
}

func searchFor(where string) string {
	return `{"instances": ["moon"], "params": {"similar": true, "top": 1, "where": ` + where + `}}`
}

func TestSearchOnAllProtocols(t *testing.T) {
	s, _, _ := searching(t)
	const hit = `"id":"moon-7","year":2007}]`
	s.expect(200, hit, "/invocations", searchFor(`"year > 2005"`))
	s.expect(200, hit, "/v1/models/news:predict",
		`{"instances": ["moon"], "signature_name": "similar", "params": {"top": 1, "where": "year > 2005"}}`)
	s.expect(200, strings.ReplaceAll(hit, `"`, `\"`), "/v2/models/news/infer",
		`{"inputs": [{"name": "text", "datatype": "BYTES", "shape": [1], "data": ["moon"]}],
		"outputs": [{"name": "prediction"}, {"name": "similar"}], "parameters": {"top": 1, "where": "year > 2005"}}`)
	for _, none := range []string{"null", `""`} {
		s.expect(200, `"id":"moon-1"`, "/invocations", searchFor(none))
	}
	s.expect(200, `{"predictions":[[]]}`, "/invocations", searchFor(`"year > 3000"`))
}

func TestBadFilters(t *testing.T) {
	s, _, _ := searching(t)
	for where, want := range map[string]string{
		`"year >> 1"`:    "where: character 7",
		`"title = 'a'"`:  "is not kept: use one of id, year",
		`"id > 3"`:       "is not a number",
		`{"year": 2001}`: "where is not a string",
		`"year in (` + strings.Repeat("1,", 40_000) + `1)"`: "more than the limit of 65536",
	} {
		s.expect(400, want, "/invocations", searchFor(where))
	}
	const unused = `{"instances": ["moon"], "params": {"where": "year > 1"}}`
	s.expect(400, "where filters only the output similar", "/invocations", unused)
	newTested(t).expect(400, "where filters only the output similar", "/v1/models/news:predict", unused)
}

func TestMisplacedFiltersAreRefused(t *testing.T) {
	s, _, _ := searching(t)
	const where, infer = `"where": "year > 1"`, "/v2/models/news/infer"
	const input = `{"inputs": [{"name": "text", "datatype": "BYTES", "shape": [1], "data": ["moon"]`
	for _, c := range []struct{ path, body, want string }{
		{"/invocations", `{"instances": ["moon"], ` + where + `}`, "no effect beside the rows"},
		{"/invocations", `{"instances": ["moon"], "parameters": {` + where + `}}`, `no effect in \"parameters\" beside`},
		{"/invocations", `{"instances": [{"text": "moon", ` + where + `}], "signature_name": "similar"}`, "not a field of a row"},
		{"/invocations", `{"instances": ["ice", {"text": "ice", "wh\u0065re": "a"}], "signature_name": "similar"}`, "row 2:"},
		{infer, input + `}], "params": {` + where + `}}`, `no effect in \"params\" beside`},
		{infer, input + `}], "outputs": [{"name": "similar", "parameters": {` + where + `}}]}`, "in an output"},
		{infer, input + `}], "outputs": [{"name": "similar", "parameters": {"top": 2}}]}`, "in an output"},
		{infer, input + `}], "outputs": [{"name": "similar", ` + where + `}]}`, "in an output"},
		{infer, input + `, "parameters": {` + where + `}}], "outputs": [{"name": "similar"}]}`, "in an input"},
	} {
		s.expect(400, c.want, c.path, c.body)
	}
	s.expect(200, "moon-1", infer, input+`}], "outputs": [{"name": "similar", "parameters": {"binary_data": false}}]}`)
	s.expect(200, "predictions", "/invocations", `[{"text": "moon", `+where+`}]`) // a further field, like any other
}

// The response is refused before much more than its limit has been built, whether it has many rows or long hits.
func TestLargeSearchResponse(t *testing.T) {
	s, path, _ := searching(t)
	s.config.Limits.Body = 256 << 10
	for rows, length := range map[int]int{256: 100, 1: 20_000} {
		document := `{"id": "` + strings.Repeat("a", length) + `", "year": 1, "text": "moon"}` + "\n"
		if err := os.WriteFile(path, []byte(strings.Repeat(document, 1000)), 0o644); err != nil {
			t.Fatal(err)
		}
		s.followCorpus(t.Context(), s.models[0])
		body := `{"instances": [` + strings.Repeat(`"moon",`, rows-1) + `"moon"], "params": {"similar": true, "top": 1000}}`
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s.expect(413, "lower top", "/invocations", body)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 16<<20 {
			t.Errorf("%d rows have taken %d bytes", rows, allocated)
		}
	}
}

func TestUnreadableCorpusLeavesTheOldOne(t *testing.T) {
	s, path, replace := searching(t)
	if err := os.WriteFile(path, []byte(`{"id": "a", "year": 1, "text": "moon"}`+"\nhalf"), 0o644); err != nil {
		t.Fatal(err)
	}
	s.followCorpus(t.Context(), s.models[0])
	s.expect(200, `"id":"moon-1"`, "/invocations", searchFor("null"))
	s.expect(200, `"refused":"`+path+":2:", "/v1/models", "")
	s.metric(`corpus_stale{model="news"} 1`)

	replace(4, 9)
	s.followCorpus(t.Context(), s.models[0])
	s.expect(200, `"id":"moon-5"`, "/v1/models/news/versions/1:predict", searchFor("null"))
	if catalog := s.ask("/v1/models", "").Body.String(); strings.Contains(catalog, "refused") ||
		!strings.Contains(catalog, `"documents":5,"unsearchable":0,"columns":["id","year"]`) {
		t.Errorf("the catalog is %s", catalog)
	}
	s.metric(`corpus_stale{model="news"} 0`)
	s.metric(`corpus_documents{model="news"} 5`)
}

func TestUselessDocumentsAreReported(t *testing.T) {
	s, path, _ := searching(t)
	var log strings.Builder
	s.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	const documents = `{"id": "a", "year": 1, "text": "moon"}
{"id": "b", "year": 1, "body": "moon"}
{"year": 1, "text": "ice"}
`
	if err := os.WriteFile(path, []byte(documents), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second reading finds nothing new
		s.followCorpus(t.Context(), s.models[0])
	}
	s.metric(`corpus_unsearchable_documents{model="news"} 1`)
	for _, want := range []string{"cannot be found", "column=id documents=1 before=0"} {
		if strings.Count(log.String(), want) != 1 || strings.Contains(log.String(), "column=year") {
			t.Errorf("want %q once in the log:\n%s", want, &log)
		}
	}
}

// While the corpus changes, all rows of a request search one state of it, and each hit has its own id.
func TestRequestSeesOneCorpus(t *testing.T) {
	s, _, replace := searching(t)
	body := `{"instances": [` + strings.Repeat(`"moon",`, 50) + `"moon"], "params": {"similar": true, "top": 1}}`
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for ctx.Err() == nil {
				w := s.ask("/invocations", body)
				var answer struct{ Predictions [][1]struct{ ID string } }
				if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code != 200 {
					t.Errorf("%d %s", w.Code, w.Body)
				}
				for _, hits := range answer.Predictions {
					if hits != answer.Predictions[0] || !strings.HasPrefix(hits[0].ID, "moon") {
						t.Errorf("got %s", w.Body)
						return
					}
				}
			}
		})
	}
	for from := range 8 {
		replace(from, from+10)
		s.followCorpus(t.Context(), s.models[0])
	}
	stop()
	clients.Wait()
	s.expect(200, `"id":"moon-7"`, "/invocations", searchFor("null"))
}
