package source

import (
	"io"
	"net/http"
	"regexp"

	"parley/internal/param"
)

// transientTransport turns responses that can be retried into transient errors. It lies below the stores' own clients, whose
// retries are off, so that all stores follow one policy.
type transientTransport struct{ next http.RoundTripper }

// codeOfError finds the code in a response of S3 or Azure.
var codeOfError = regexp.MustCompile(`<Code>(\w{1,64})</Code>`)

// RoundTrip implements [http.RoundTripper].
func (p *transientTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := p.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	later := transientStatus(resp.StatusCode, resp.Header)
	if later == nil {
		return resp, nil
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // a partial body is enough
	if code := codeOfError.FindSubmatch(body); code != nil {
		later.err = param.Errorf(param.Retryable, "the server returned %d (%s)", resp.StatusCode, code[1])
	}
	return nil, later
}
