package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"parley/internal/job"
	"parley/internal/net/origin"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// contentSecurityPolicy lets pages load what this node serves, and nothing else. Charts size their bars by style attributes.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// guard sets the security headers, and rejects cross-site requests and unknown hosts.
func (a *api) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		switch policy := (origin.Policy{Hosts: a.Hosts}); {
		case !policy.KnowsHost(q) && !slices.Contains(anyHostPaths, q.URL.Path):
			problem(w, http.StatusForbidden, "use an IP address, localhost, or a host from --advertise or --join instead of the host name "+origin.HostOf(q))
		case policy.IsCrossSite(q):
			problem(w, http.StatusForbidden, "cross-site requests are not allowed")
		default:
			next.ServeHTTP(w, q)
		}
	})
}

// anyHostPaths are exempt from the check of the Host header, since Prometheus, load balancers and supervisors use names
// that the node does not know. They reveal only counts and states.
var anyHostPaths = []string{"/metrics", "/healthz", "/readyz"}

// problem writes an RFC 9457 problem response.
func problem(w http.ResponseWriter, code int, detail string) { writeProblem(w, code, detail, nil) }

// writeError writes err as a problem response, with a status that follows from its kind. invalid is the status to use
// for param.Invalid.
func writeError(w http.ResponseWriter, err error, invalid int) {
	code := http.StatusInternalServerError
	switch param.KindOf(err) {
	case param.Invalid:
		code = invalid
	case param.Full:
		code = http.StatusTooManyRequests
	case param.Retryable, param.NotOwner:
		code = http.StatusServiceUnavailable
	case param.Denied:
		code = http.StatusForbidden
	case param.Unauthenticated:
		code = http.StatusUnauthorized
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	faults, _ := errors.AsType[job.Faults](err)
	writeProblem(w, code, err.Error(), faults)
}

func writeProblem(w http.ResponseWriter, code int, detail string, faults job.Faults) {
	p := map[string]any{"title": http.StatusText(code), "status": code, "detail": detail}
	if faults != nil {
		list := make([]map[string]string, len(faults))
		for i, f := range faults {
			list[i] = map[string]string{"where": f.Where, "key": f.Key, "text": f.Text}
		}
		p["faults"] = list
	}
	respond(w, code, "application/problem+json", panics.Must(json.Marshal(p)))
}
