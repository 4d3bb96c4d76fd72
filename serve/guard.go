package serve

import (
	"net/http"
	"slices"

	"parley/internal/net/origin"
)

// anyHostPaths are exempt from the check of the Host header, since Prometheus, load balancers and supervisors use names
// that the server does not know. They reveal no rows, documents or predictions.
var anyHostPaths = []string{"/metrics", "/ping", "/health", "/healthz", "/readyz", "/v2/health/live", "/v2/health/ready"}

// guard makes a handler reject what the pages of other sites send through a browser.
func (s *Server) guard(h handler) handler {
	return func(w http.ResponseWriter, q *http.Request) error {
		switch policy := s.config.Origins; {
		case !policy.KnowsHost(q) && !slices.Contains(anyHostPaths, q.URL.Path):
			return httpErrorf(http.StatusForbidden, "unknown host name %.100q: use an IP address or localhost, or "+
				"start the server with that name in --allow-host", origin.HostOf(q))
		case policy.IsCrossSite(q):
			return httpErrorf(http.StatusForbidden, "cross-site requests are not allowed: if the page is your own, "+
				"start the server with its host name in --allow-host")
		}
		return h(w, q)
	}
}
