package serve

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/predict"
)

func TestUnknownParametersWarn(t *testing.T) {
	s := newTested(t)
	const rows = `{"instances":[{"size":100,"city":"Oslo"}],`
	const tensors = `{"inputs":[{"name":"x","shape":[1,2],"datatype":"BYTES","data":["100","Oslo"]}],`
	for _, c := range []struct{ path, body, want string }{
		{homes, rows + `"params":{"explain":3}}`, `did you mean "explanation"?`},
		{"/invocations", rows + `"params":{"top_k":3}}`, `did you mean "top"?`},
		{homes, rows + `"parameters":{"zone":3}}`, `did you mean "params"?`},
		{homes, rows + `"explain":true}`, `"params": {"explanation": true}`},
		{homes, rows + `"params":{"include_seen":true}}`, "only to models that recommend"},
		{homes, rows + `"params":{"top":3,"explanation":true}}`, ""},
		{"/v2/models/homes/infer", tensors + `"parameters":{"explain":true}}`, `"outputs": [{"name": "explanation"}]`},
		{"/v2/models/homes/infer", tensors + `"parameters":{"binary_data_output":true}}`, ""},
		{"/v2/models/homes/infer", tensors + `"model_name":"homes","model_version":"1"}`, ""},
	} {
		w := s.ask(c.path, c.body, targetHeader, "homes")
		body, header := w.Body.String(), w.Header().Get("Parley-Warning")
		warns := strings.Contains(body, `"warnings":`)
		if w.Code != 200 || !json.Valid([]byte(body)) || !strings.Contains(header, c.want) || warns != (c.want != "") {
			t.Errorf("%s: got %d %s with the warning %q, want %q", c.body, w.Code, body, header, c.want)
		}
	}
	// A name that resembles none may be meant for a proxy, and leaves the body as it is.
	if w := s.ask(homes, rows+`"params":{"zone":1}}`); w.Body.String() != `{"predictions":[430]}`+"\n" || w.Header().Get("Parley-Warning") == "" {
		t.Errorf("got %s with the headers %v", w.Body, w.Header())
	}
}

func TestMisplacedParametersAreRefused(t *testing.T) {
	s := newTested(t)
	const rows = `{"instances":[{"size":100,"city":"Oslo"}],`
	for _, member := range []string{`"explanation":true`, `"top":3`, `"interval":0.9`, `"parameters":{"top":3}`} {
		s.expect(400, "has no effect", homes, rows+member+"}")
	}
	s.expect(200, "[430]", homes, rows+`"explanation":false,"top":null}`)
	s.expect(400, "has no effect among the parameters", "/v2/models/homes/infer",
		`{"inputs":[{"name":"x","shape":[1,2],"datatype":"BYTES","data":["100","Oslo"]}],"parameters":{"explanation":true}}`)
}

func TestParametersThatMeanSomethingElseAreRefused(t *testing.T) {
	newTested(t).expect(400, `{\"context\": {\"city\"`, homes, `{"instances":[{"size":100}],"params":{"city":"Oslo"}}`)
	s := servingFilms(t)
	s.expect(400, `{\"context\": {\"user\"`, films, `{"instances":[{"items":["Tron"]}],"params":{"user":"7"}}`)
	s.expect(400, `put \"candidates\"`, films, `{"instances":["7"],"params":{"filter":"year > 2000"}}`)
}

func TestAllAbsentFieldsAreNamed(t *testing.T) {
	newTested(t).expect(400, `the fields [\"size\" \"city\"]`, homes, `{"instances":[{"town":"Oslo"}]}`)
}

func TestLargePredictionsHaveNoExponent(t *testing.T) {
	body := newTested(t).ask(homes, `{"instances":[{"size":1e7,"city":"Oslo"}]}`).Body.String()
	var got struct{ Predictions []float64 }
	if err := json.Unmarshal([]byte(body), &got); err != nil || got.Predictions[0] < 1e6 || strings.Contains(body, "e+") {
		t.Errorf("got %s (%v)", body, err)
	}
}

func TestIncludeSeen(t *testing.T) {
	s := servingFilms(t)
	for include, want := range map[string]int{"true": 6, "false": 4} {
		body := s.ask(films, `{"instances":[{"items":["Tron","Dune"]}],"params":{"include_seen":`+include+`}}`).Body.String()
		if strings.Count(body, `"item"`) != want {
			t.Errorf("include_seen %s: got %swant %d items", include, body, want)
		}
	}
	s.expect(400, "true or false", films, `{"instances":["7"],"params":{"include_seen":"maybe"}}`)
}

func TestNumericIDsAgreeBetweenEncodings(t *testing.T) {
	s := servingFilms(t)
	s.expect(200, "Juno", "/v2/models/films/infer", `{"inputs":[{"name":"user","shape":[1],"datatype":"FP64","data":[7.0]}],"parameters":{"top":1}}`)
	s.expect(200, "Juno", films, `{"dataframe_split":{"columns":["user"],"data":[[7.0]]},"params":{"top":1}}`)
	s.expect(200, "Amelie", films, `{"instances":["7.0"],"params":{"top":1}}`) // a string is taken as it is written
	s.expect(200, `{"name":"items","datatype":"BYTES","shape":[-1,-1]},{"name":"weights","datatype":"FP64"`, "/v2/models/films", "")
	s.expect(200, defaultSignature, "/v1/models/films/metadata", "")
}

// A version that was rejected for a damaged file must be loaded again when that file is repaired.
func TestStampCoversAllFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(testdata+"films")); err != nil {
		t.Fatal(err)
	}
	before := predict.Stamp(dir)
	if err := os.Chtimes(filepath.Join(dir, "users.safetensors"), time.Time{}, time.Unix(1, 0)); err != nil || predict.Stamp(dir) == before {
		t.Errorf("the stamp has not changed (%v)", err)
	}
}
