package source

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// newFakeAWS serves the credentials of a container, of an instance and of STS. It counts the requests.
func newFakeAWS(t *testing.T) (url string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const keys = `{"Code":"Success","AccessKeyId":%q,"SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}`
		requests.Add(1)
		w.Header().Set("Connection", "close")
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		switch action := r.FormValue("Action"); {
		case action != "":
			fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[1]s</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></%[1]sResponse>", action)
		case r.URL.Path == "/container":
			fmt.Fprintf(w, keys, "container")
		case strings.HasSuffix(r.URL.Path, "/role"):
			fmt.Fprintf(w, keys, "instance")
		default:
			fmt.Fprint(w, "role")
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func TestCredentialChain(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/trainer"
	const profiles = "[profile assumed]\nrole_arn = " + role + "\nsource_profile = work\n" +
		"[profile process]\ncredential_process = cat $HOME/keys\n[profile broken]\ncredential_process = echo s3cret\n"
	defer func(r *net.Resolver) { net.DefaultResolver = r }(net.DefaultResolver)
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("only the fake server may be asked")
	}}
	for name, c := range map[string]struct {
		env      []string
		key      string
		requests bool
	}{
		"nothing":      {nil, "", false},
		"instance":     {[]string{"AWS_EC2_METADATA_DISABLED", ""}, "instance", true},
		"container":    {[]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "URL/container"}, "container", true},
		"web identity": {[]string{"AWS_WEB_IDENTITY_TOKEN_FILE", "HOME/keys", "AWS_ROLE_ARN", role}, "AssumeRoleWithWebIdentity", true},
		"lost token":   {[]string{"AWS_WEB_IDENTITY_TOKEN_FILE", "HOME/none", "AWS_ROLE_ARN", role}, "", false},
		"role":         {[]string{"AWS_PROFILE", "assumed"}, "AssumeRole", true},
		"process":      {[]string{"AWS_PROFILE", "process"}, "process", false},
		"broken":       {[]string{"AWS_PROFILE", "broken"}, "error", false},
	} {
		t.Run(name, func(t *testing.T) {
			if runtime.GOOS == "windows" {
				t.Skip("the credential_process is a Unix command")
			}
			url, requests := newFakeAWS(t)
			home := env(t, map[string]string{"config": profiles, "credentials": "[work]\naws_access_key_id = k\naws_secret_access_key = s"})("HOME")
			if err := os.WriteFile(filepath.Join(home, "keys"), []byte(`{"Version":1,"AccessKeyId":"process","SecretAccessKey":"s"}`), 0o600); err != nil {
				t.Fatal(err)
			}
			for _, pair := range os.Environ() {
				if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") || strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
					t.Setenv(name, "")
				}
			}
			pairs := append([]string{"HOME", home, "AWS_EC2_METADATA_DISABLED", "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT", url, "AWS_ENDPOINT_URL_STS", url}, c.env...)
			for i := 0; i < len(pairs); i += 2 {
				t.Setenv(pairs[i], strings.NewReplacer("URL", url, "HOME", home).Replace(pairs[i+1]))
			}
			a, err := readAWSAccount(os.Getenv, "s3")
			if err != nil && !strings.Contains(err.Error(), "s3cret") {
				a.key = "error"
			}
			if a.key != c.key || (requests.Load() > 0) != c.requests || a.expires.IsZero() == c.requests {
				t.Errorf("%+v after %d requests: %v", a, requests.Load(), err)
			}
		})
	}
}

func TestInstanceMetadataIsOptIn(t *testing.T) {
	if usesInstanceMetadata(func(string) string { return "" }) {
		t.Error("it is used by default")
	}
}

func TestRolesAreRenewedBeforeTheyExpire(t *testing.T) {
	for left, want := range map[time.Duration]bool{time.Hour: false, time.Minute: true} {
		l := newAWSCredentials(env(t, nil), awsAccount{key: "k", expires: time.Now().Add(left)})
		if l.mu.read = l.mu.read.Add(-2 * credentialsMaxAge); l.IsExpired() != want {
			t.Errorf("%v before they expire: renewed = %t", left, !want)
		}
	}
}
