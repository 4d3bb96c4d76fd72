package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// transientError is an error after which a request can be retried.
type transientError struct {
	err   error
	after time.Duration // from Retry-After, or 0
	now   bool          // retry without backoff; if that fails, return err as it is
	busy  bool          // the store is throttling or temporarily unavailable
}

func (p *transientError) Error() string { return p.err.Error() }
func (p *transientError) Unwrap() error { return p.err }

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

// retryState counts the attempts of one operation, and computes the backoff.
type retryState struct {
	*Remote
	name   string
	failed int       // in a row, without progress
	broken int       // failures since the last busy response
	busy   time.Time // time of the first busy response since the last progress
}

func (r *Remote) attempts(name string) retryState { return retryState{Remote: r, name: name} }

// progress resets the counts when an attempt has transferred data. A later failure of that attempt is not counted.
func (a *retryState) progress() { a.failed, a.broken, a.busy = -1, -1, time.Time{} }

// waitToRetry waits before the next attempt, or returns the error with which the
// operation fails.
func (a *retryState) waitToRetry(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var p *transientError
	if !errors.As(err, &p) {
		return err
	}
	if err := a.count(p); err != nil || p.now {
		return err
	}
	pause := a.pause(p.after)
	a.options.Logger.Info("remote read or write failed, trying again", "object", a.name, "cause", p.err.Error(), "failed", a.failed, "pause", pause)
	if p.busy {
		a.options.Waits(a.name+": "+p.err.Error(), pause)
	}
	if !clock.Sleep(ctx, pause) {
		return context.Cause(ctx)
	}
	return nil
}

// count counts a failure, and returns an error if it is one too many.
func (a *retryState) count(p *transientError) error {
	a.failed++
	if p.busy {
		a.broken = 0
		if a.busy.IsZero() {
			a.busy = time.Now()
		}
		if waited := time.Since(a.busy); waited >= a.options.Patience {
			return param.Errorf(param.Retryable, "%s: gave up after %v: %w: try again later", a.name, waited.Round(time.Second), p.err)
		}
		return nil
	}
	a.broken++
	if a.broken < a.options.Tries {
		return nil
	}
	if p.now {
		return p.err
	}
	return param.Errorf(param.Retryable, "%s: gave up after %d attempts: %w: check that the server is up and reachable, then try again", a.name, a.broken, p.err)
}

// pause returns how long to wait, at least as long as the server asks for but never
// longer than the timeout.
func (a *retryState) pause(asked time.Duration) time.Duration {
	d := a.options.Backoff
	for range a.failed - 1 {
		d = min(2*d, a.options.Timeout)
	}
	d -= rand.N(d/2 + 1)
	return min(max(d, asked), a.options.Timeout)
}

// retry repeats an idempotent operation until it succeeds or fails permanently.
func (r *Remote) retry(ctx context.Context, name string, do func() error) error {
	a := r.attempts(name)
	for {
		err := do()
		if err == nil {
			return nil
		}
		if err := a.waitToRetry(ctx, err); err != nil {
			return err
		}
	}
}
