package source

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

// TestKeysAreRenewed: the server takes other keys from some time on, and the file has them then,
// or some requests later.
func TestKeysAreRenewed(t *testing.T) {
	for code, status := range map[string]int{"ExpiredToken": 400, "InvalidAccessKeyId": 403} {
		s, _ := newFakeS3(t, "key")
		file := filepath.Join(t.TempDir(), "credentials")
		write := func(key string) {
			if err := os.WriteFile(file, []byte("[default]\naws_access_key_id = "+key+"\naws_secret_access_key = secret\n"), 0o600); err != nil {
				t.Error(err)
			}
		}
		write("first")
		r := New(Options{Timeout: patient, Backoff: time.Millisecond, Patience: time.Second, Getenv: env(t, nil, "AWS_ENDPOINT_URL", s.URL, "AWS_REGION", "us-east-1", "AWS_SHARED_CREDENTIALS_FILE", file)})
		defer r.Close()
		f := open(t, r, "s3://bucket/key")
		refused := 0
		s.mu.Lock()
		s.mu.refuse = func(r *http.Request) (int, string) {
			if strings.Contains(r.Header.Get("Authorization"), "Credential=second/") {
				return 0, ""
			}
			if refused++; refused == 3 {
				write("second")
			}
			return status, code
		}
		s.mu.Unlock()
		if got := string(readAll(t, f)); got != "data of key" || refused != 3 {
			t.Errorf("%s: %q after %d refusals", code, got, refused)
		}
		write("third")
		if _, err := r.List(t.Context(), "s3://bucket/key"); err != nil {
			t.Errorf("keys are read again before the server refuses those that it knows: %v", err)
		}
		s.mu.Lock()
		s.mu.refuse = func(*http.Request) (int, string) { return status, code }
		s.mu.Unlock()
		if _, err := r.List(t.Context(), "s3://bucket/key"); err == nil || !strings.Contains(err.Error(), code) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", code, err)
		} else if kind := param.KindOf(err); (kind == param.Retryable) != (code == expiredToken) {
			t.Errorf("%s is %v", code, kind)
		}
	}
}

// TestOldKeysAreReadAgain: new keys are taken before the old ones end, and those that are there
// stay while a file has none.
func TestOldKeysAreReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	getenv := env(t, nil, "AWS_SHARED_CREDENTIALS_FILE", file)
	l := newAWSCredentials(getenv, awsAccount{key: "first", secret: "s"})
	for _, c := range []struct{ text, want string }{
		{"[default]\naws_access_key_id = second\naws_secret_access_key = s", "second"},
		{"[default]\naws_access_key_id = thi", "second"},
	} {
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if l.IsExpired() {
			t.Error("they are read again at once")
		}
		l.mu.read = l.mu.read.Add(-2 * credentialsMaxAge)
		if !l.IsExpired() {
			t.Error("they are never read again")
		}
		if v, err := l.Retrieve(); err != nil || v.AccessKeyID != c.want {
			t.Errorf("%q: %q, %v", c.text, v.AccessKeyID, err)
		}
	}
}
