package source

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"parley/internal/param"
)

// newHTTPClient returns a client that follows no redirects, which would take credentials elsewhere.
func newHTTPClient(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// restClient sends requests to the REST API of WebHDFS.
type restClient struct{ client *http.Client }

// statusError is a response whose status is not 2xx.
type statusError struct {
	status int
	header http.Header
	body   []byte // its first part
}

func (r *statusError) Error() string {
	return fmt.Sprintf("the server returned %d (%s)", r.status, http.StatusText(r.status))
}

// do returns a successful response, or an error that is transient, permanent or a statusError.
func (a restClient) do(at location, req *http.Request) (*http.Response, error) {
	resp, err := a.client.Do(req)
	if err != nil {
		return nil, classifyConnError(at.name, err)
	}
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer resp.Body.Close()
	if err := transientStatus(resp.StatusCode, resp.Header); err != nil {
		return nil, err
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // a partial body is enough
	return nil, &statusError{resp.StatusCode, resp.Header, body}
}

func (a restClient) get(ctx context.Context, at location, address string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: cannot create the request: %w", at.name, redact(err))
	}
	return a.do(at, req)
}

// escaped escapes a key for a URL path, semicolons included: Java servers take them for path parameters.
func escaped(key string) string { return strings.ReplaceAll(url.PathEscape(key), "%2F", "/") }

// read decodes the JSON response to a request for a URL.
func (a restClient) read(ctx context.Context, at location, address string, into any) error {
	resp, err := a.get(ctx, at, address)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return classifyConnError(at.name, err)
	}
	if len(body) == maxResponseBytes {
		return param.Errorf(param.Corrupt, "%s: %w", at.name, errTooLong)
	}
	if err := json.Unmarshal(body, into); err != nil {
		return param.Errorf(param.Corrupt, "%s: cannot parse the server's response: %w: check the URL and the endpoint of the store", at.name, err)
	}
	return nil
}
