package serve

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// handler writes a response, or returns the error to respond with.
type handler func(w http.ResponseWriter, q *http.Request) error

// publicRoutes need no token. They reveal nothing about the models.
func (s *Server) publicRoutes() map[string]handler {
	healthy := text("\n") // a Server listens only when all its models are loaded
	return map[string]handler{
		"/{$}": get(home), "/web/{file}": get(webFile),
		"/ping": healthy, "/health": healthy, "/healthz": healthy, "/readyz": healthy,
		"/v2/health/live": constant(object{"live": true}), "/v2/health/ready": constant(object{"ready": true}),
		"/": notFound,
	}
}

// authenticatedRoutes need a token if authentication is enabled.
func (s *Server) authenticatedRoutes() map[string]handler {
	scrape := promhttp.HandlerFor(s.metrics.registry, promhttp.HandlerOpts{})
	routes := map[string]handler{
		"/metrics":             get(func(w http.ResponseWriter, q *http.Request) error { scrape.ServeHTTP(w, q); return nil }),
		"/v1/models":           get(jsonHandler(s.catalog)),
		"/invocations":         post(s.invoke),
		"/version":             text(s.config.Release),
		"/v2":                  constant(object{"name": "parley", "version": s.config.Release, "extensions": []string{"binary_tensor_data"}}),
		"/v2/repository/index": post(jsonHandler(s.repositoryIndex)),
	}
	for _, model := range []string{"/models/{name}", "/models/{name}/versions/{version}"} {
		routes["/v1"+model] = s.tfRoute()
		routes["/v1"+model+"/metadata"] = s.describe(tfMetadata)
		routes["/v2"+model] = s.describe(inferenceMetadata)
		routes["/v2"+model+"/ready"] = s.describe(func(name string, _ *version) object { return object{"name": name, "ready": true} })
		routes["/v2"+model+"/infer"] = s.predictions(inference)
	}
	return routes
}

func (s *Server) routes() http.Handler {
	routes := s.publicRoutes()
	for pattern, h := range s.authenticatedRoutes() {
		routes[pattern] = s.authenticate(h)
	}
	mux := http.NewServeMux()
	for pattern, h := range routes {
		h = s.guard(h)
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			if err := h(w, q); err != nil {
				s.sendError(w, q, err)
			}
		})
	}
	return mux
}

// authenticate makes a handler require a valid token.
func (s *Server) authenticate(h handler) handler {
	if s.config.Admit == nil {
		return h
	}
	return func(w http.ResponseWriter, q *http.Request) error {
		scheme, token, _ := strings.Cut(q.Header.Get("Authorization"), " ")
		if !strings.EqualFold(scheme, "Bearer") {
			return httpErrorf(http.StatusUnauthorized, "authentication required: send the header Authorization: Bearer TOKEN. Create a token with parley token create")
		}
		if err := s.config.Admit(q.Context(), token); err != nil {
			return httpErrorf(http.StatusUnauthorized, "%v", err)
		}
		return h(w, q)
	}
}

func get(h handler) handler  { return only(http.MethodGet, h) }
func post(h handler) handler { return only(http.MethodPost, h) }

// only rejects other HTTP methods. ServeMux could do that, but not with a JSON body.
func only(method string, h handler) handler {
	return func(w http.ResponseWriter, q *http.Request) error {
		if q.Method == method || q.Method == http.MethodHead && method == http.MethodGet {
			return h(w, q)
		}
		w.Header().Set("Allow", method)
		return httpErrorf(http.StatusMethodNotAllowed, "%.100s requires %s, not %.20s", q.URL.Path, method, q.Method)
	}
}

func text(response string) handler {
	return get(func(w http.ResponseWriter, _ *http.Request) error {
		send(w, http.StatusOK, textType, []byte(response))
		return nil
	})
}

func constant(response object) handler { return get(jsonHandler(func() any { return response })) }

func jsonHandler(response func() any) handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		sendJSON(w, http.StatusOK, response())
		return nil
	}
}

// describe responds with metadata of the model named in the path.
func (s *Server) describe(response func(name string, v *version) object) handler {
	return get(func(w http.ResponseWriter, q *http.Request) error {
		m, v, err := s.find(q.PathValue("name"), q.PathValue("version"))
		if err == nil {
			v.identify(w.Header())
			sendJSON(w, http.StatusOK, response(m.name, v))
		}
		return err
	})
}

// predictions responds with predictions of the model named in the path.
func (s *Server) predictions(read requestParser) handler {
	return post(func(w http.ResponseWriter, q *http.Request) error {
		return s.predict(w, q, q.PathValue("name"), q.PathValue("version"), read)
	})
}

// find returns a model and its current version. The version numbers "" and 0 mean the current version.
func (s *Server) find(name, number string) (*servedModel, *version, error) {
	m := s.named(name)
	if m == nil {
		return nil, nil, httpErrorf(http.StatusNotFound, "unknown model %.100q: use one of %q", name, s.Names())
	}
	v := m.live.current.Load()
	if number != "" && number != "0" && number != v.String() {
		return nil, nil, httpErrorf(http.StatusNotFound, "model %s has no version %.20s: use version %s, or omit the version", name, number, v)
	}
	return m, v, nil
}
