package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/net/pki"
)

// tokenOf makes a token and returns the header that shows it.
func tokenOf(t *testing.T, a *pki.Authority, k pki.Kind, name string) []string {
	t.Helper()
	made, err := a.Apply(&pki.Change{Do: pki.CreateToken, Role: k, Name: name})
	if err != nil {
		t.Fatal(err)
	}
	return []string{"Content-Type", "application/json", "Authorization", "Bearer " + made.Texts[0]}
}

// TestHTTPWithTokens: what somebody asks a node by HTTP is asked of the coordinator with the same token.
func TestHTTPWithTokens(t *testing.T) {
	t.Parallel()
	a := authority(t, filepath.Join(t.TempDir(), "security"))
	reader, ann, admin := tokenOf(t, a, pki.Read, "reader"), tokenOf(t, a, pki.Submit, "ann"), tokenOf(t, a, pki.Admin, "root")
	c := (&testCluster{t: t, http: "127.0.0.1:0", keys: a}).start("coordinator,ps", "trainer")
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	leader, other := httpClient{t, "http://" + c.nodes["0"].HTTP()}, httpClient{t, "http://" + c.nodes["1"].HTTP()}

	spec := `{"name": "web", "data": {"train": {"path": "` + dataset(t, 400) + `"}}, "model": {"kind": "logistic"}, "run": {"epochs": 3, "batch": 16, "workers": 2}, "output": "web"}`
	other.text(401, other.do("POST", "/v1/jobs", spec, "Content-Type", "application/json"))
	other.text(403, other.do("POST", "/v1/jobs", spec, reader...))
	text := other.text(201, other.do("POST", "/v1/jobs", spec, ann...))
	_, id, _ := strings.Cut(strings.TrimSuffix(text, `"}`), `{"job":"`)
	if events := other.text(200, other.do("GET", "/v1/jobs/"+id+"/events", "", reader...)); !strings.Contains(events, `"phase":"done"`) {
		t.Errorf("events of %s: %s", id, events)
	}
	if page := other.text(200, other.do("GET", "/jobs/"+id, "", admin...)); !strings.Contains(page, "Result") {
		t.Errorf("page of %s: %s", id, page)
	}
	if metrics := leader.text(200, leader.do("GET", "/metrics", "", reader...)); !strings.Contains(metrics, `parley_job_rows{parley_job="`+id+`"} 1200`) || !strings.Contains(metrics, "\nparley_certificate_expiry_timestamp_seconds ") {
		t.Errorf("metrics: %s", metrics)
	}
	other.text(204, other.do("DELETE", "/v1/jobs/"+id, "", ann...))
}

// TestHTTPS: beyond loopback a node with keys speaks HTTPS, with a certificate that ca.crt verifies.
func TestHTTPS(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "security")
	n, err := New(Config{Keys: identityOf(t, authority(t, dir)), Bind: "127.0.0.1:0", Roles: Roles, DataDir: t.TempDir(), HTTP: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	n.config.HTTP = "0.0.0.0:0" // from now on it takes the address for one that others reach
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- n.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()

	text, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	ask := func(scheme string, c *tls.Config) (int, string, error) {
		transport := &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}
		reply, err := (&http.Client{Transport: transport}).Get(scheme + "://" + n.HTTP() + "/healthz")
		if err != nil {
			return 0, "", err
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		return reply.StatusCode, string(text), err
	}
	if code, text, err := ask("https", &tls.Config{RootCAs: roots, MaxVersion: tls.VersionTLS12}); code != 200 || text != "ok\n" {
		t.Errorf("%d %q %v", code, text, err)
	}
	if code, _, err := ask("https", &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}); err == nil {
		t.Errorf("TLS 1.1 is spoken: %d", code)
	}
	if _, _, err := ask("https", &tls.Config{RootCAs: x509.NewCertPool()}); err == nil {
		t.Error("somebody who does not know the authority trusts the node")
	}
	if code, text, err := ask("http", nil); code != 400 || !strings.Contains(text, "HTTPS server") {
		t.Errorf("plain text: %d %q %v", code, text, err)
	}
}
