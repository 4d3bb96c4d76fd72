package httpapi

import (
	"bytes"
	"maps"
	"net/http"
	"sync"
	"time"
)

// scrapeAge is how long metrics are cached. Gathering takes a millisecond and a call to the coordinator, so many
// scrapers would slow training.
const scrapeAge = 500 * time.Millisecond

// scrapeCache serves the last metrics response while it is fresh. Only one request at a time refreshes it.
type scrapeCache struct {
	next http.Handler
	mu   sync.Mutex
	last map[string]*cachedResponse // by Accept and Accept-Encoding
}

// cachedResponse is an http.ResponseWriter that records the response.
type cachedResponse struct {
	at     time.Time
	header http.Header
	code   int
	body   bytes.Buffer
}

func (a *cachedResponse) Header() http.Header         { return a.header }
func (a *cachedResponse) WriteHeader(code int)        { a.code = code }
func (a *cachedResponse) Write(p []byte) (int, error) { return a.body.Write(p) }

// maxCachedFormats bounds the cache. Prometheus asks for one or two formats.
const maxCachedFormats = 4

func (s *scrapeCache) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	a := s.response(q)
	maps.Copy(w.Header(), a.header)
	w.WriteHeader(a.code)
	w.Write(a.body.Bytes())
}

func (s *scrapeCache) response(q *http.Request) *cachedResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	form := q.Header.Get("Accept") + "\n" + q.Header.Get("Accept-Encoding")
	if a := s.last[form]; a != nil && time.Since(a.at) < scrapeAge {
		return a
	}
	a := &cachedResponse{header: http.Header{}, code: http.StatusOK}
	s.next.ServeHTTP(a, q)
	a.at = time.Now()
	if len(s.last) >= maxCachedFormats {
		clear(s.last)
	}
	s.last[form] = a
	return a
}
