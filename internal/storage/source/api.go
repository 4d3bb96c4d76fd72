package source

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"parley/internal/param"
)

// restClient sends requests to the REST APIs of object stores.
type restClient struct{ client *http.Client }

func newRESTClient(transport http.RoundTripper) restClient {
	return restClient{&http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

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

func (a restClient) get(ctx context.Context, at location, address string, edit func(*http.Request) error) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: cannot create the request: %w", at.name, redact(err))
	}
	if err := edit(req); err != nil {
		return nil, err
	}
	return a.do(at, req)
}

// part requests the bytes [from, to) of an object.
func (a restClient) part(ctx context.Context, at location, address string, from, to int64, edit func(*http.Request) error) (*rangeResponse, http.Header, error) {
	resp, err := a.get(ctx, at, address, func(req *http.Request) error {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
		return edit(req)
	})
	var r *statusError
	odd := err == nil && isUnsatisfiable(resp)
	if odd {
		resp.Body.Close()
	}
	if odd || errors.As(err, &r) && r.status == http.StatusRequestedRangeNotSatisfiable {
		resp, err = a.get(ctx, at, address, edit) // ask without a range: the object is empty, or has shrunk
	}
	if err != nil {
		return nil, nil, err
	}
	found, err := ranged(at.name, resp)
	if err != nil {
		resp.Body.Close()
	}
	return found, resp.Header, err
}

// escaped escapes a key for a URL path, semicolons included: Java servers take them for path parameters.
func escaped(key string) string { return strings.ReplaceAll(url.PathEscape(key), "%2F", "/") }

// read decodes the response to a request for a URL, as JSON or XML.
func (a restClient) read(ctx context.Context, at location, address string, edit func(*http.Request) error, into any) error {
	resp, err := a.get(ctx, at, address, edit)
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
	decode := json.Unmarshal
	if strings.Contains(resp.Header.Get("Content-Type"), "xml") {
		decode = xml.Unmarshal
	}
	if err := decode(body, into); err != nil {
		return param.Errorf(param.Corrupt, "%s: cannot parse the server's response: %w: check the URL and the endpoint of the store", at.name, err)
	}
	return nil
}
