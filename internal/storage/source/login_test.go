package source

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

// bearer returns what a login adds to a request.
func bearer(l *googleAuth) (string, error) {
	req, _ := http.NewRequestWithContext(context.Background(), "GET", "http://unused/", nil)
	err := l.sign(req)
	return req.Header.Get("Authorization"), err
}

func TestGoogleLogin(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	asked := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		w.Header().Set("Content-Type", "application/json")
		r.ParseForm()
		token := "of " + r.Form.Get("refresh_token")
		switch {
		case r.URL.Path == "/computeMetadata/v1/instance/service-accounts/default/token" && r.Header.Get("Metadata-Flavor") == "Google":
			token = "of the machine"
		case r.Form.Get("refresh_token") == "expired":
			w.WriteHeader(400)
			fmt.Fprint(w, `{"error":"invalid_grant"}`)
			return
		case r.Form.Get("assertion") != "": // a JWT: its middle part names the account
			token = fmt.Sprintf("of %d parts", len(strings.Split(r.Form.Get("assertion"), ".")))
		}
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, token)
	}))
	defer server.Close()
	client := &http.Client{Transport: newTransport()}
	defer client.CloseIdleConnections()
	write := func(path string, values map[string]string) string {
		text, _ := json.Marshal(values)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	user := func(refresh string) map[string]string {
		return map[string]string{"type": "authorized_user", "client_id": "c", "client_secret": "s", "refresh_token": refresh, "token_uri": server.URL}
	}
	dir := t.TempDir()
	gcloud := filepath.Join(dir, "gcloud")
	write(filepath.Join(gcloud, "application_default_credentials.json"), user("gcloud"))
	secret := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	service := write(filepath.Join(dir, "service"), map[string]string{"type": "service_account", "client_email": "a@b", "private_key": string(secret), "token_uri": server.URL})
	for name, c := range map[string]struct {
		pairs       []string
		want, fails string
	}{
		"service account": {[]string{"GOOGLE_APPLICATION_CREDENTIALS", service, "CLOUDSDK_CONFIG", gcloud}, "Bearer of 3 parts", ""},
		"gcloud":          {[]string{"CLOUDSDK_CONFIG", gcloud, "GCE_METADATA_HOST", server.Listener.Addr().String()}, "Bearer of gcloud", ""},
		"machine":         {[]string{"GCE_METADATA_HOST", server.Listener.Addr().String()}, "Bearer of the machine", ""},
		"nobody":          {nil, "", ""},
		"expired":         {[]string{"GOOGLE_APPLICATION_CREDENTIALS", write(filepath.Join(dir, "expired"), user("expired"))}, "", "Google rejected the credentials in GOOGLE_APPLICATION_CREDENTIALS (400 invalid_grant)"},
		"no file":         {[]string{"GOOGLE_APPLICATION_CREDENTIALS", filepath.Join(dir, "none")}, "", "no such file"},
		"other file":      {[]string{"GOOGLE_APPLICATION_CREDENTIALS", write(filepath.Join(dir, "odd"), map[string]string{"type": "odd"})}, "", "odd"},
	} {
		t.Run(name, func(t *testing.T) {
			asked = 0
			l, err := readGoogleAuth(env(t, nil, c.pairs...), client)
			for range 2 {
				var got string
				if err == nil {
					got, err = bearer(l)
				}
				if got != c.want || (err != nil) != (c.fails != "") || err != nil && (param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), c.fails)) {
					t.Fatalf("%q, %v", got, err)
				}
			}
			if c.want != "" && asked != 1 {
				t.Errorf("%d requests for one token", asked)
			}
		})
	}
}

// TestGoogleTokensAreRenewed: a token that the server takes no more is replaced by one for what the
// file has now.
func TestGoogleTokensAreRenewed(t *testing.T) {
	s := newFakeStore(t, "key")
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.ParseForm()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, r.Form.Get("refresh_token"))
	}))
	defer tokens.Close()
	file := filepath.Join(t.TempDir(), "login")
	write := func(refresh string) {
		text := fmt.Sprintf(`{"type":"authorized_user","client_id":"c","client_secret":"s","refresh_token":%q,"token_uri":%q}`, refresh, tokens.URL)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	write("first")
	r := New(Options{Timeout: patient, Backoff: time.Millisecond})
	defer r.Close()
	r.buckets["gs"] = func() (listableStore, error) {
		g, err := newGoogleStore(env(t, nil, "GOOGLE_APPLICATION_CREDENTIALS", file), r.transport)
		g.client.BasePath = s.URL + "/storage/v1/"
		return g, err
	}
	f := open(t, r, "gs://bucket/key")
	write("second")
	s.play(status(401))
	if got := string(readAll(t, f)); got != "data of key" {
		t.Errorf("%q", got)
	}
	seen := s.requests()
	if got := seen[len(seen)-1].Header.Get("Authorization"); got != "Bearer second" {
		t.Errorf("%q", got)
	}
	s.play(times(9, status(401))...)
	if _, err := r.List(t.Context(), "gs://bucket/key"); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "denies access (401) to the credentials in GOOGLE") {
		t.Error(err)
	}
}

func TestAzureAccount(t *testing.T) {
	for name, c := range map[string]struct {
		pairs                   []string
		endpoint, source, fails string
	}{
		"key":        {[]string{"AZURE_STORAGE_ACCOUNT", "shop", "AZURE_STORAGE_KEY", azureKey}, "https://shop.blob.core.windows.net/", "the key in AZURE_STORAGE_KEY", ""},
		"signature":  {[]string{"AZURE_STORAGE_ACCOUNT", "shop", "AZURE_STORAGE_SAS_TOKEN", "?sig=x"}, "https://shop.blob.core.windows.net/?sig=x", "the shared access signature in AZURE_STORAGE_SAS_TOKEN", ""},
		"public":     {[]string{"AZURE_STORAGE_ACCOUNT", "shop"}, "https://shop.blob.core.windows.net/", "an anonymous request", ""},
		"connection": {[]string{"AZURE_STORAGE_CONNECTION_STRING", "DefaultEndpointsProtocol=https;AccountName=a1;AccountKey=" + azureKey + ";EndpointSuffix=core.chinacloudapi.cn", "AZURE_STORAGE_ACCOUNT", "shop"}, "https://a1.blob.core.chinacloudapi.cn/", "the key in AZURE_STORAGE_CONNECTION_STRING", ""},
		"emulator":   {[]string{"AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint=http://127.0.0.1:1/dev/;SharedAccessSignature=sig=x"}, "http://127.0.0.1:1/dev/?sig=x", "the shared access signature in AZURE_STORAGE_CONNECTION_STRING", ""},
		"nothing":    {nil, "", "", "set AZURE_STORAGE_ACCOUNT"},
		"no account": {[]string{"AZURE_STORAGE_CONNECTION_STRING", "UseDevelopmentStorage=true"}, "", "", "for an emulator, write BlobEndpoint="},
		"bad key":    {[]string{"AZURE_STORAGE_ACCOUNT", "shop", "AZURE_STORAGE_KEY", "not base64"}, "", "", "AZURE_STORAGE_KEY has an invalid"},
		"bad string": {[]string{"AZURE_STORAGE_CONNECTION_STRING", "AccountName=a1;AccountKey=not base64"}, "", "", "AZURE_STORAGE_CONNECTION_STRING is invalid"},
		"bad host":   {[]string{"AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint=127.0.0.1:1;SharedAccessSignature=sig=x"}, "", "", "the address in"},
		"bad name":   {[]string{"AZURE_STORAGE_ACCOUNT", "shop/x?y"}, "", "", "is invalid"},
	} {
		a, err := newAzureStore(env(t, nil, c.pairs...), nil) // it makes no request
		if c.fails != "" {
			if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), c.fails) || strings.Contains(err.Error(), "not base64") {
				t.Errorf("%s: %v", name, err)
			}
		} else if err != nil || a.client.URL() != c.endpoint || !strings.HasPrefix(a.source, c.source) {
			t.Errorf("%s: %+v, %v", name, a, err)
		}
	}
}

// TestNamenodes makes no request.
func TestNamenodes(t *testing.T) {
	dir := t.TempDir()
	conf := "<configuration>"
	for name, value := range map[string]string{"dfs.nameservices": "cluster", "dfs.ha.namenodes.cluster": "a,b",
		"dfs.namenode.rpc-address.cluster.a": "one:8020", "dfs.namenode.rpc-address.cluster.b": "two:8020"} {
		conf += "<property><name>" + name + "</name><value>" + value + "</value></property>"
	}
	if err := os.WriteFile(filepath.Join(dir, "hdfs-site.xml"), []byte(conf+"</configuration>"), 0o600); err != nil {
		t.Fatal(err)
	}
	h, err := newNativeHDFS(env(t, nil, "HADOOP_CONF_DIR", dir), patient)
	if err != nil {
		t.Fatal(err)
	}
	for bucket, want := range map[string]string{"cluster": "one:8020 two:8020", "host": "host:8020", "host:9000": "host:9000", "[::1]": "[::1]:8020"} {
		if got := strings.Join(h.namenodes(location{bucket: bucket}), " "); got != want {
			t.Errorf("%s: %s", bucket, got)
		}
	}
	if _, err := newNativeHDFS(env(t, nil, "HADOOP_CONF_DIR", dir+"/none"), patient); param.KindOf(err) != param.Invalid {
		t.Error(err)
	}
}
