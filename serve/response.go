package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// httpError is an error with an HTTP status. Any other error of a request gets the status 400.
type httpError struct {
	status int
	text   string
}

func (r *httpError) Error() string { return r.text }

func httpErrorf(status int, format string, values ...any) error {
	return &httpError{status, fmt.Sprintf(format, values...)}
}

// object is a JSON object.
type object = map[string]any

// sendError writes an error response that the clients of all supported APIs can parse.
func (s *Server) sendError(w http.ResponseWriter, q *http.Request, err error) {
	status := http.StatusBadRequest
	if r, ok := errors.AsType[*httpError](err); ok {
		status = r.status
	} else if param.KindOf(err) == param.Full {
		status = http.StatusRequestEntityTooLarge
	}
	s.metrics.refusals.WithLabelValues(strconv.Itoa(status)).Inc()
	switch status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	if status == http.StatusRequestTimeout || status == http.StatusRequestEntityTooLarge || q.ContentLength < 0 || q.ContentLength > keptBytes {
		w.Header().Set("Connection", "close")
		defer linger(w, q.Body, status != http.StatusRequestTimeout)
	}
	code := strings.ToUpper(strings.ReplaceAll(http.StatusText(status), " ", "_"))
	message := err.Error()
	if status == http.StatusInternalServerError { // it may have lines of the model's code, and paths
		message = "the model has failed on this request: the server's log has the cause"
	}
	sendJSON(w, status, object{"error": message, "error_code": code, "message": message})
}

// linger flushes an error response, and then discards the rest of the request body for a while. Most clients read
// nothing until they have sent everything, and would see a broken connection instead of the error.
func linger(w http.ResponseWriter, body io.Reader, wait bool) {
	control := http.NewResponseController(w)
	if control.Flush() == nil && wait && control.SetReadDeadline(time.Now().Add(sendTimeout)) == nil {
		_, _ = io.Copy(io.Discard, body) // the connection is closed anyway
	}
}

// Content types of responses. KServe's client shows errors only if their type has no charset.
var (
	jsonType  = []string{"application/json"}
	linesType = []string{"application/jsonlines"}
	csvType   = []string{"text/csv; charset=utf-8"}
	textType  = []string{"text/plain; charset=utf-8"}
)

func sendJSON(w http.ResponseWriter, status int, value any) {
	send(w, status, jsonType, append(appendJSON(nil, value), '\n'))
}

// appendJSON appends a value as JSON. It panics on NaN and infinity.
func appendJSON(dst []byte, value any) []byte {
	text := panics.Must(json.Marshal(value))
	return append(dst, text...)
}

// send writes a response. A client that has disconnected is not an error.
func send(w http.ResponseWriter, status int, contentType []string, parts ...[]byte) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	const counted = 2048 // net/http sets Content-Length itself up to this size, unless the response is flushed
	w.Header()["Content-Type"] = contentType
	if size >= counted || status != http.StatusOK {
		w.Header().Set("Content-Length", strconv.Itoa(size))
	}
	w.WriteHeader(status)
	for _, part := range parts {
		_, _ = w.Write(part)
	}
}
