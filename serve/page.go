package serve

import (
	"embed"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"

	"parley/internal/feature"
	"parley/internal/usermodel"
)

//go:embed web
var web embed.FS

// home serves the web page to browsers. KServe's client uses the same path as a liveness check.
func home(w http.ResponseWriter, q *http.Request) error {
	w.Header().Set("Vary", "Accept")
	if isBrowser(q) {
		return sendFile(w, http.StatusOK, "try.html")
	}
	sendJSON(w, http.StatusOK, object{"status": "alive"})
	return nil
}

// notFound answers an unknown address.
func notFound(w http.ResponseWriter, q *http.Request) error {
	if isBrowser(q) {
		return sendFile(w, http.StatusNotFound, "missing.html")
	}
	return httpErrorf(http.StatusNotFound,
		"unknown route %.100s: post rows to /v1/models/NAME:predict, /invocations or /v2/models/NAME/infer", q.URL.Path)
}

// isBrowser reports whether a request asks for a page. Some clients also accept HTML for the rows that they post.
func isBrowser(q *http.Request) bool {
	return q.Method != http.MethodPost && strings.Contains(q.Header.Get("Accept"), "text/html")
}

func webFile(w http.ResponseWriter, q *http.Request) error {
	return sendFile(w, http.StatusOK, q.PathValue("file"))
}

func sendFile(w http.ResponseWriter, status int, name string) error {
	content, err := web.ReadFile("web/" + name)
	if err != nil {
		return httpErrorf(http.StatusNotFound, "no such file: %.100q", name)
	}
	w.Header().Set("Content-Security-Policy", "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	send(w, status, []string{mime.TypeByExtension(path.Ext(name))}, content)
	return nil
}

// modelInfo is the description of a model in /v1/models, from which the web page is built.
type modelInfo struct {
	Kind       string             `json:"kind"`
	Version    int                `json:"version"`
	Published  int                `json:"published_version,omitempty"`
	Since      time.Time          `json:"since"`
	SHA256     string             `json:"model_sha256"`
	Answers    string             `json:"answers"`
	Classes    []string           `json:"classes,omitempty"`
	Inputs     []inputInfo        `json:"inputs"`
	Outputs    []usermodel.Output `json:"outputs,omitempty"`
	Order      []string           `json:"order"`
	Signatures []signature        `json:"signatures"`
	Refused    *string            `json:"refused,omitempty"`
	Corpus     *corpusInfo        `json:"corpus,omitempty"`
	Shadow     *modelInfo         `json:"shadow,omitempty"`
}

type inputInfo struct {
	feature.Input
	Examples []string `json:"examples,omitempty"`
	Typical  string   `json:"typical,omitempty"` // in the training data
}

// catalog lists the model names in KServe's format, plus their details.
func (s *Server) catalog() any {
	details := map[string]*modelInfo{}
	for _, m := range s.models {
		details[m.name] = m.live.info()
		details[m.name].Corpus = m.corpusInfo()
		if m.shadow != nil {
			details[m.name].Shadow = m.shadow.info()
		}
	}
	return object{"models": s.Names(), "details": details}
}

func (w *reloadingModel) info() *modelInfo {
	v := w.current.Load()
	a := &modelInfo{Kind: v.Stored.Kind, Version: v.number, Since: v.since, SHA256: v.Stored.SHA256(), Answers: v.DescribeOutput(), Classes: v.Classes,
		Outputs: v.Outputs, Published: v.Published, Order: v.Order(), Signatures: v.signatures()}
	if why := w.rejected.Load(); why != nil {
		a.Refused = &why.shown
	}
	baseline := baselineOf(v.Stored)
	for _, in := range v.Inputs {
		a.Inputs = append(a.Inputs, inputInfo{in, in.Known, typicalValue(in, baseline[in.Name])})
	}
	return a
}
