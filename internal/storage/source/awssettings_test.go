package source

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"parley/internal/param"
)

func TestProfileLayouts(t *testing.T) {
	for _, files := range []map[string]string{
		{"config": "[profile a]\ns3 =\n[default]\n  region = r\n  s3 =\n    region = no\n  endpoint_url = e"},
		{"config": "[default]\n\tregion = r\n\tservices = s\n[services s]\n s3 =\n   endpoint_url = e"},
		{"config": "[default]\nregion = no", "credentials": "[default]\nregion = r\nendpoint_url = e"},
	} {
		a, err := readAWSAccount(env(t, files, "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s"), "s3")
		if err != nil || a.region != "r" || a.endpoint != "e" {
			t.Errorf("%q: %+v, %v", files, a, err)
		}
	}
}

// TestPrivateAWS uses STS and S3 with a private certificate. STS has outages, and the bucket requires encryption.
func TestPrivateAWS(t *testing.T) {
	var outage atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		switch sts := r.URL.Path == "/"; {
		case sts && outage.Add(-1) >= 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		case sts:
			fmt.Fprint(w, "<R><AssumeRoleResult><Credentials><AccessKeyId>k</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"+
				"<SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></R>")
		case r.Header.Get("Authorization") == "" || r.Header.Get("X-Amz-Server-Side-Encryption") != "aws:kms":
			fail(w, http.StatusForbidden, "AccessDenied")
		}
	}))
	defer server.Close()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CA_BUNDLE", bundle) // the SDK reads the process's environment
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	getenv := env(t, map[string]string{
		"config":      "[profile p]\nregion = r\nrole_arn = arn:aws:iam::123456789012:role/r\nsource_profile = b",
		"credentials": "[b]\naws_access_key_id = k\naws_secret_access_key = s",
	}, "AWS_PROFILE", "p", "AWS_CA_BUNDLE", bundle, "AWS_ENDPOINT_URL", server.URL, "AWS_SERVER_SIDE_ENCRYPTION", "aws:kms")
	outage.Store(2)
	r := New(Options{Getenv: getenv, Backoff: 1, Patience: patient})
	defer r.Close()
	if err := r.Put(t.Context(), "s3://bucket/key", strings.NewReader("x"), 1); err != nil {
		t.Fatal(err)
	}
	outage.Store(2)
	login, err := NewAWSLogin(getenv, "kinesis")
	if err != nil {
		t.Fatal(err)
	}
	_, during := login.Retrieve(t.Context())
	if _, after := login.Retrieve(t.Context()); param.KindOf(during) != param.Retryable || after != nil {
		t.Errorf("during the outage: %v; after it: %v", during, after)
	}
}

func TestDirectoryBucket(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("prefix") != "d/" || r.FormValue("start-after") != "" {
			fail(w, http.StatusBadRequest, "InvalidRequest")
			return
		}
		fmt.Fprint(w, "<ListBucketResult><Contents><Key>d/x</Key></Contents>")
		for i := maxPage; i >= 0; i-- {
			fmt.Fprintf(w, "<Contents><Key>d/part-%d</Key></Contents>", i)
		}
		fmt.Fprint(w, "</ListBucketResult>")
	}))
	defer server.Close()
	r := New(Options{Getenv: env(t, nil, "AWS_ENDPOINT_URL", server.URL, "AWS_REGION", "r", "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s")})
	defer r.Close()
	p, _ := r.Prefix("s3://rows--usw2-az1--x-s3/d")
	if names, err := p.List(t.Context(), "part-"); len(names) != maxPage+1 || names[0] != "part-0" {
		t.Errorf("%d names: %v", len(names), err)
	}
}
