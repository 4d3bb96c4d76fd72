package source

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/param"
)

type tripper func(*http.Request) (*http.Response, error)

func (f tripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// slow is a body whose reads take a while, or forever if that is negative.
type slow struct {
	ctx   context.Context
	takes time.Duration
}

func (s slow) Read(p []byte) (int, error) {
	if s.takes < 0 {
		<-s.ctx.Done()
		return 0, s.ctx.Err()
	}
	time.Sleep(s.takes)
	return 1, s.ctx.Err()
}

func (slow) Close() error { return nil }

// trip makes a request through a watch of 30 seconds.
func trip(next tripper, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequest("PUT", "http://host/", body)
	if err != nil {
		return nil, err
	}
	return (&stallTransport{next: next, patience: 30 * time.Second, limit: 10}).RoundTrip(req)
}

func TestWatchEndsWhatStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := trip(func(req *http.Request) (*http.Response, error) {
			<-req.Context().Done()
			return nil, req.Context().Err()
		}, nil)
		if !errors.Is(err, errStalled) || time.Since(start) != 30*time.Second {
			t.Errorf("no header: %v after %v", err, time.Since(start))
		}
		resp, err := trip(func(req *http.Request) (*http.Response, error) {
			return &http.Response{Body: slow{req.Context(), -1}}, nil
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		start = time.Now()
		_, err = resp.Body.Read(make([]byte, 1))
		if !errors.Is(err, errStalled) || time.Since(start) != 30*time.Second {
			t.Errorf("no body: %v after %v", err, time.Since(start))
		}
		resp.Body.Close()
	})
}

func TestWatchLetsGoOnWhatDoesNotStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resp, err := trip(func(req *http.Request) (*http.Response, error) {
			for { // sends for long
				time.Sleep(29 * time.Second)
				if _, err := req.Body.Read(make([]byte, 1)); err == io.EOF {
					break
				}
			}
			time.Sleep(29 * time.Second)
			return &http.Response{Body: slow{req.Context(), 29 * time.Second}}, req.Context().Err()
		}, strings.NewReader("abc"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		for range 3 { // receives for long, and the reader has other things to do
			if _, err := resp.Body.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestWatchBoundsAnswers(t *testing.T) {
	next := func(*http.Request) (*http.Response, error) {
		return &http.Response{Body: io.NopCloser(strings.NewReader(strings.Repeat("a", 100)))}, nil
	}
	resp, err := trip(next, nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(resp.Body)
	if len(got) != 10 || param.KindOf(err) != param.Corrupt {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	resp.Body.Close()
}

// retryAll retries an operation that fails with each of some errors, and then succeeds. It returns the pauses.
func retryAll(t *testing.T, r *Remote, failures ...error) (pauses []time.Duration, err error) {
	var last time.Time
	err = r.retry(t.Context(), "s3://bucket/key", func() error {
		if !last.IsZero() {
			pauses = append(pauses, time.Since(last))
		}
		last = time.Now()
		if len(pauses) == len(failures) {
			return nil
		}
		return failures[len(pauses)]
	})
	return pauses, err
}

func TestPauses(t *testing.T) {
	r := New(Options{Tries: 9, Backoff: time.Second, Timeout: 20 * time.Second})
	synctest.Test(t, func(t *testing.T) {
		pauses, err := retryAll(t, r, slices.Repeat([]error{&transientError{err: errStalled}}, 9)...)
		if param.KindOf(err) != param.Retryable || len(pauses) != 8 {
			t.Fatalf("%v after the pauses %v", err, pauses)
		}
		for i, want := range []time.Duration{1, 2, 4, 8, 16, 20, 20, 20} {
			if pauses[i] < want*time.Second/2 || pauses[i] > want*time.Second {
				t.Errorf("pause %d takes %v", i, pauses[i])
			}
		}
		pauses, err = retryAll(t, r,
			&transientError{err: errStalled, after: 7 * time.Second},
			&transientError{err: errStalled, after: time.Hour},
			&transientError{err: errStalled, now: true})
		if err != nil || !slices.Equal(pauses, []time.Duration{7 * time.Second, 20 * time.Second, 0}) {
			t.Errorf("%v after the pauses %v", err, pauses)
		}
	})
}

// TestBusyStores: a store that says that it is busy gets minutes, and one that breaks off gets
// its tries anew afterwards.
func TestBusyStores(t *testing.T) {
	var told []string
	r := New(Options{Waits: func(why string, pause time.Duration) { told = append(told, why) }})
	busy := []error{&transientError{busy: true, err: errors.New("the server returned 503 (SlowDown)")}}
	stalls := slices.Repeat([]error{&transientError{err: errStalled}}, 4)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := retryAll(t, r, slices.Concat(stalls, slices.Repeat(busy, 100))...)
		if took := time.Since(start); took < 5*time.Minute || took > 6*time.Minute || param.KindOf(err) != param.Retryable || !strings.Contains(err.Error(), "s3://bucket/key: gave up after 5m") {
			t.Errorf("%v after %v", err, took)
		}
		if len(told) < 10 || told[0] != "s3://bucket/key: the server returned 503 (SlowDown)" {
			t.Errorf("%q", told)
		}
		if _, err := retryAll(t, r, slices.Concat(stalls, busy, stalls)...); err != nil {
			t.Error(err)
		}
		if _, err := retryAll(t, r, slices.Concat(busy, stalls, stalls[:1])...); err == nil {
			t.Error("a store that does not answer gets more than 5 attempts")
		}
	})
}

// TestListingWithProgressGoesOn: a listing that breaks off after each object is resumed more often than Tries allows.
func TestListingWithProgressGoesOn(t *testing.T) {
	r := New(Options{Backoff: time.Microsecond})
	next := r.retryPages(location{}, func(context.Context) ([]listEntry, bool, error) {
		return []listEntry{{key: "key"}}, false, &transientError{err: errStalled}
	})
	for range 20 {
		if found, more, err := next(t.Context()); len(found) != 1 || !more || err != nil {
			t.Fatal(found, more, err)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for value, want := range map[string]time.Duration{
			"": 0, "3": 3 * time.Second, "-3": 0, "soon": 0, "99999999999999999999": 0,
			time.Now().Add(5 * time.Second).UTC().Format(http.TimeFormat): 5 * time.Second,
			time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat):      0,
		} {
			if got := retryAfter(value); got != want {
				t.Errorf("%q: %v", value, got)
			}
		}
	})
}
