package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"parley/internal/param"
)

// regional is an S3 whose buckets are in regions. It refuses requests that were signed for
// another one, and does not tell where a bucket is when it is asked.
type regional struct {
	regions map[string]string // of buckets
	names   func(region string) string
}

func (s regional) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	region := s.regions[bucket]
	switch {
	case r.URL.Query().Has("location"):
		fail(w, 403, "AccessDenied")
	case !strings.Contains(r.Header.Get("Authorization"), "/"+region+"/s3/"):
		w.WriteHeader(400)
		fmt.Fprintf(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>%s</Region></Error>", s.names(region))
	case r.Method == "PUT":
		w.Header().Set("ETag", `"new"`)
	case key == "":
		fmt.Fprint(w, "<ListBucketResult><Contents><Key>a.csv</Key><Size>4</Size><ETag>x</ETag></Contents></ListBucketResult>")
	default:
		w.Header().Set("ETag", `"x"`)
		http.ServeContent(w, r, "x", time.Unix(1, 0), strings.NewReader("in "+region))
	}
}

// TestRegions reads, lists and writes buckets of several regions, whatever region the
// environment has.
func TestRegions(t *testing.T) {
	for _, own := range []string{"", "us-east-1", "eu-west-1"} {
		s := httptest.NewServer(regional{map[string]string{"east": "us-east-1", "west": "eu-west-1", "south": "sa-east-1"}, func(region string) string { return region }})
		defer s.Close()
		r := New(Options{Timeout: patient, Backoff: time.Hour, Getenv: env(t, nil, "AWS_ENDPOINT_URL", s.URL, "AWS_REGION", own, "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s")})
		defer r.Close()
		for bucket, want := range map[string]string{"east": "in us-east-1", "west": "in eu-west-1", "south": "in sa-east-1"} {
			if got := readAll(t, open(t, r, "s3://"+bucket+"/a.csv")); string(got) != want {
				t.Errorf("%s, from %q: %q", bucket, own, got)
			}
		}
		for url, do := range map[string]func(url string) error{
			"s3://south/": func(url string) error { _, err := r.List(context.Background(), url); return err },
			"s3://west/b": func(url string) error { return r.Put(context.Background(), url, strings.NewReader("x"), 1) },
		} {
			if err := do(url); err != nil {
				t.Errorf("%s, from %q: %v", url, own, err)
			}
		}
	}
}

// TestRegionThatIsNone ends the search of a region that a server names and then refuses.
func TestRegionThatIsNone(t *testing.T) {
	s := httptest.NewServer(regional{map[string]string{"bucket": "nowhere"}, func(string) string { return "mars-1" }})
	defer s.Close()
	r := New(Options{Timeout: patient, Backoff: time.Hour, Getenv: env(t, nil, "AWS_ENDPOINT_URL", s.URL, "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s")})
	defer r.Close()
	if _, err := r.List(context.Background(), "s3://bucket/a"); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "the bucket is in the region mars-1, but rejects") {
		t.Error(err)
	}
}

// TestRequesterPays reads a bucket whose readers have to agree to pay.
func TestRequesterPays(t *testing.T) {
	var mu sync.Mutex
	unsigned := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Request-Payer") != "requester" && !r.URL.Query().Has("location") {
			fail(w, 403, "AccessDenied")
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if !r.URL.Query().Has("location") && !strings.Contains(r.Header.Get("Authorization"), "x-amz-request-payer") {
			unsigned++
		}
		regional{map[string]string{"arxiv": "us-east-1"}, nil}.ServeHTTP(w, r)
	}))
	defer s.Close()
	for payer, says := range map[string]string{"": "AWS_REQUEST_PAYER=requester", "requester": ""} {
		r := New(Options{Timeout: patient, Getenv: env(t, nil, "AWS_ENDPOINT_URL", s.URL, "AWS_REGION", "us-east-1", "AWS_REQUEST_PAYER", payer, "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s")})
		defer r.Close()
		for _, url := range []string{"s3://arxiv/", "s3://arxiv/a.csv"} {
			_, err := r.List(context.Background(), url)
			if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
				t.Errorf("%s, payer %q: %v", url, payer, err)
			}
		}
	}
	if unsigned > 0 {
		t.Errorf("%d requests without a signature of who pays", unsigned)
	}
}

// TestRetryAfterOfS3 has the pause that a server asks for reach those who wait.
func TestRetryAfterOfS3(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "7")
		fail(w, 503, "SlowDown")
	}))
	defer s.Close()
	store, err := newS3Store(env(t, nil, "AWS_ENDPOINT_URL", s.URL, "AWS_REGION", "r"), NewIdleTimeoutTransport(patient))
	if err != nil {
		t.Fatal(err)
	}
	defer http.DefaultTransport.(*http.Transport).CloseIdleConnections()
	at := location{name: "s3://bucket/a", bucket: "bucket", key: "a"}
	_, got := store.get(context.Background(), at, "", 0, 1)
	put := store.explain(at, func() error {
		_, err := store.of("bucket").PutObject(context.Background(), "bucket", "a", strings.NewReader("x"), 1, "", "", minio.PutObjectOptions{})
		return err
	}())
	for what, err := range map[string]error{"read": got, "write": put} {
		var later *transientError
		if !errors.As(err, &later) || later.after != 7*time.Second || later.Error() != "the server returned 503 (SlowDown)" {
			t.Errorf("%s: %+v", what, err)
		}
	}
}
