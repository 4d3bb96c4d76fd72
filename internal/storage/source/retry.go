package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v7"

	"parley/internal/param"
)

// transientError is an error after which a request can be retried.
type transientError struct {
	err   error
	after time.Duration // from Retry-After, or 0
	now   bool          // retry without backoff; if that fails, return err as it is
	busy  bool          // the store is throttling or temporarily unavailable
	late  bool          // the request had transferred data, so this does not count against Options.Tries
}

func (p *transientError) Error() string { return p.err.Error() }
func (p *transientError) Unwrap() error { return p.err }

// afterProgress marks the error of a request that had transferred data, if it is transient.
func afterProgress(err error) error {
	if failure, ok := errors.AsType[*transientError](err); ok {
		failure.late = true
	}
	return err
}

// classifyConnError marks connection errors as transient, except for permanent ones: invalid
// certificates, and redirects that are not followed.
func classifyConnError(name string, err error) error {
	if later, ok := errors.AsType[*transientError](err); ok {
		return later
	}
	err = redact(err)
	var certificate *tls.CertificateVerificationError
	switch {
	case param.KindOf(err) != param.Unknown:
		return param.Errorf(param.KindOf(err), "%s: %w", name, err)
	case errors.As(err, &certificate), errors.Is(err, http.ErrSchemeMismatch):
		return param.Errorf(param.Invalid, "%s: the server cannot be trusted: %w", name, err)
	}
	return &transientError{err: err}
}

// transientStatus returns a transientError for a status that can be retried, or nil.
func transientStatus(status int, header http.Header) *transientError {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
	default:
		if status < 500 || status == http.StatusNotImplemented {
			return nil
		}
	}
	text := cmp.Or(http.StatusText(status), "unknown status")
	return &transientError{
		err:   param.Errorf(param.Retryable, "the server returned %d (%s)", status, text),
		after: retryAfter(header.Get("Retry-After")),
		busy:  status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable,
	}
}

// retryAfter parses a Retry-After header: seconds or a date.
func retryAfter(value string) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(0, time.Until(at))
	}
	return 0
}

// retry repeats an idempotent operation until it succeeds, or fails with an error that is no transientError. An operation
// that transfers data in steps calls it for each step, so that only failures without progress count.
func (r *Remote) retry(ctx context.Context, name string, do func() error) error {
	policy := newRetryPolicy(&r.options, name)
	attempt := func() (struct{}, error) { return struct{}{}, policy.count(do()) }
	_, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(policy), backoff.WithNotify(policy.report), backoff.WithMaxElapsedTime(0))
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return backoff.LastError(err)
}

// retryPolicy is the backoff.BackOff of one operation. It has two limits: Options.Patience for a store that is busy, and
// Options.Tries for all other failures.
type retryPolicy struct {
	backoff.ExponentialBackOff
	options   *Options
	name      string
	last      *transientError // the latest failure
	failures  int             // since the last busy response
	busySince time.Time       // the time of the first busy response
}

func newRetryPolicy(o *Options, name string) *retryPolicy {
	// Three quarters of a pause, give or take a third, is between half of it and all of it.
	return &retryPolicy{options: o, name: name, ExponentialBackOff: backoff.ExponentialBackOff{
		InitialInterval:     o.Backoff - o.Backoff/4,
		MaxInterval:         o.Timeout - o.Timeout/4,
		RandomizationFactor: 1.0 / 3,
		Multiplier:          2,
	}}
}

// count takes the result of an attempt, and marks an error as permanent unless another attempt should follow.
func (p *retryPolicy) count(err error) error {
	failure, transient := errors.AsType[*transientError](err)
	if !transient {
		return backoff.Permanent(err)
	}
	p.last = failure
	if failure.busy {
		p.failures = 0
		p.busySince = cmp.Or(p.busySince, time.Now())
		if waited := time.Since(p.busySince); waited >= p.options.Patience {
			return backoff.Permanent(param.Errorf(param.Retryable, "%s: gave up after %v: %w: try again later", p.name, waited.Round(time.Second), failure.err))
		}
		return err
	}
	if !failure.late {
		p.failures++
	}
	switch {
	case p.failures < p.options.Tries:
		return err
	case failure.now:
		return backoff.Permanent(failure.err)
	}
	return backoff.Permanent(param.Errorf(param.Retryable, "%s: gave up after %d attempts: %w: check that the server is up and reachable, then try again", p.name, p.failures, failure.err))
}

// NextBackOff implements [backoff.BackOff]. A pause is at least as long as the server asks for, but never longer than the
// timeout.
func (p *retryPolicy) NextBackOff() time.Duration {
	if p.last.now {
		return 0
	}
	return min(max(p.ExponentialBackOff.NextBackOff(), p.last.after), p.options.Timeout)
}

// report logs a pause, and tells Options.Waits about one for a busy store.
func (p *retryPolicy) report(_ error, pause time.Duration) {
	if p.last.now {
		return
	}
	p.options.Logger.Info("remote read or write failed, trying again", "object", p.name, "cause", p.last.Error(), "pause", pause)
	if p.last.busy {
		p.options.Waits(p.name+": "+p.last.Error(), pause)
	}
}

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
