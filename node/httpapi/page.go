package httpapi

import (
	"bytes"
	"html/template"
	"net/http"
	"strings"
	"sync"

	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/internal/report/topics"
)

// The content types of the pages' files.
const (
	javaScript = "text/javascript; charset=utf-8"
	styleSheet = "text/css; charset=utf-8"
)

// pages lists the routes of the web pages. All of a page is rendered here, its charts too. To keep it up to date, its
// script requests it again and applies the differences: see web/shared.js.
func (a *api) pages() []route {
	topicStyle, topicScript := topics.Assets()
	return []route{
		{"GET /{$}", accessRead, a.clusterPage},
		{"GET /nodes", accessRead, a.nodesPage},
		{"GET /jobs/{id}", accessRead, a.jobPage},
		{"GET /jobs/{id}/file", accessRead, a.filePage},
		{"GET /jobs/{id}/clone", accessSubmit, a.clonePage},
		{"GET /jobs/{id}/model", accessSubmit, a.modelPage},
		{"GET /runs", accessRead, a.runsPage},
		{"GET /web/shared.js", accessPublic, file("shared.js", javaScript)},
		{"GET /web/enter.js", accessPublic, file("enter.js", javaScript)},
		{"GET /web/cluster.js", accessPublic, file("cluster.js", javaScript)},
		{"GET /web/runs.js", accessPublic, file("runs.js", javaScript)},
		{"GET /web/sort.js", accessPublic, content(chart.SortScript, javaScript)},
		{"GET /web/job.js", accessPublic, file("job.js", javaScript)},
		{"GET /web/topics.js", accessPublic, content(topicScript, javaScript)},
		{"GET /web/topics.css", accessPublic, content(topicStyle, styleSheet)},
		{"GET /web/chart.css", accessPublic, content(chart.Stylesheet(), styleSheet)},
		{"GET /web/style.css", accessPublic, file("style.css", styleSheet)},
		{"GET /web/icon.svg", accessPublic, file("icon.svg", "image/svg+xml")},
	}
}

// templates are parsed when the first page is asked for.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"count": count, "bytes": byteCount, "seconds": seconds, "roughly": roughly, "ago": ago, "loss": lossText, "figure": figure, "percent": percent,
		"join": strings.Join, "rows": func(set string) string { return rowNames[set] }, "chart": func(h chart.HTML) template.HTML { return template.HTML(h) },
		"frame": func(title, section, script string) frame { return frame{title, section, script} },
	}).ParseFS(web, "web/*.html"))
})

// frame is the input of the template head: the page's title, its entry in the navigation, and the name of its script.
type frame struct{ Title, Section, Script string }

// pageData is what all pages have. The input of a page's template embeds it.
type pageData struct {
	Node, Version string
	Caller        *pki.Caller // the viewer; nil in a cluster without TLS
	ReadOnly      bool        // as in Config
	Problem       string      // why there is nothing else to show
}

func (a *api) page(q *http.Request) pageData {
	return pageData{Node: a.Node, Version: a.Version, Caller: pki.CallerOf(q.Context()), ReadOnly: a.ReadOnly}
}

// MayChange reports whether the viewer may submit jobs and download models.
func (p pageData) MayChange() bool {
	return !p.ReadOnly && (p.Caller == nil || p.Caller.May(allowedRoles[accessSubmit]...))
}

// showProblem shows a page that says why there is nothing else on it. Its template gets only the pageData.
func (a *api) showProblem(w http.ResponseWriter, q *http.Request, name string, err error) {
	code := http.StatusServiceUnavailable
	switch param.KindOf(err) {
	case param.Invalid:
		code = http.StatusNotFound
	case param.Unauthenticated, param.Denied:
		writeError(w, err, code)
		return
	}
	p := a.page(q)
	p.Problem = err.Error()
	show(w, code, name, p)
}

// notFound answers an unknown address: a browser with a page, and a program with a problem. It needs no token, so the
// page does not name the node.
func notFound(w http.ResponseWriter, q *http.Request) {
	if strings.Contains(q.Header.Get("Accept"), "text/html") && !strings.HasPrefix(q.URL.Path, "/v1/") {
		show(w, http.StatusNotFound, "missing.html", nil)
		return
	}
	problem(w, http.StatusNotFound, "no such endpoint: "+q.Method+" "+q.URL.Path)
}

func show(w http.ResponseWriter, code int, name string, data any) {
	var b bytes.Buffer
	if err := templates().ExecuteTemplate(&b, name, data); err != nil {
		problem(w, http.StatusInternalServerError, "page: "+err.Error())
		return
	}
	respond(w, code, "text/html; charset=utf-8", b.Bytes())
}
