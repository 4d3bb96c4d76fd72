package source

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"parley/internal/param"
)

const maxRedirects = 5

// webStore reads http:// and https:// URLs.
type webStore struct{ client *http.Client }

func newWebStore(transport http.RoundTripper) *webStore {
	return &webStore{&http.Client{Transport: transport, CheckRedirect: redirect}}
}

// redirect limits the number of redirects, and rejects a downgrade from https.
func redirect(req *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return param.Errorf(param.Invalid, "the server redirects more than %d times: give the final URL", maxRedirects)
	}
	if via[0].URL.Scheme == "https" && req.URL.Scheme != "https" {
		return param.Errorf(param.Invalid, "the server redirects from https to %s on %s, which is not followed: give that URL if it can be trusted", req.URL.Scheme, req.URL.Host)
	}
	return nil
}

func (w *webStore) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at.url.String(), nil)
	if err != nil {
		return nil, classifyConnError(at.name, err)
	}
	if user := at.url.User; user != nil {
		// Send the credentials as a header, which net/http keeps on redirects to the same host.
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	}
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	if strings.HasPrefix(tag, `"`) { // weak tags and dates never match by the rules of If-Match
		req.Header.Set("If-Match", tag)
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return nil, classifyConnError(at.name, err)
	}
	a, err := w.answer(at.name, tag, resp)
	if err != nil {
		resp.Body.Close()
	}
	return a, err
}

// answer reads the status and header of a response.
func (w *webStore) answer(name, tag string, resp *http.Response) (*rangeResponse, error) {
	switch resp.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return ranged(name, resp)
	case http.StatusPreconditionFailed:
		return nil, retagged(name, "version "+cmp.Or(tag, "none"), "another")
	case http.StatusNotFound, http.StatusGone:
		return nil, missing("%s: the server has no such file (%d): correct the URL", name, resp.StatusCode)
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired:
		return nil, param.Errorf(param.Invalid, "%s: the server denies access (%d): give user and password as https://user:password@host/…, or a signed URL that has not expired", name, resp.StatusCode)
	}
	if err := transientStatus(resp.StatusCode, resp.Header); err != nil {
		return nil, err
	}
	return nil, param.Errorf(param.Invalid, "%s: the server returned %d (%s) for the file: correct the URL", name, resp.StatusCode, http.StatusText(resp.StatusCode))
}
