package source

import (
	"io"
	"net/http"
	"regexp"

	"parley/internal/param"
)

// s3RetryTransport turns S3 responses that can be retried into transient errors. The S3 client
// keeps the code of such a response, but not its Retry-After.
type s3RetryTransport struct{ next http.RoundTripper }

// codeOfError finds the code in a response of S3.
var codeOfError = regexp.MustCompile(`<Code>(\w{1,64})</Code>`)

// RoundTrip implements [http.RoundTripper].
func (p *s3RetryTransport) RoundTrip(req *http.Request) (*http.Response, error) {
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
