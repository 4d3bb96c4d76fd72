package source

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

const credentialsFile = `
# comment
[default]
aws_access_key_id = dk
aws_secret_access_key=ds=with=signs

[work]
aws_access_key_id = wk
aws_secret_access_key = ws
aws_session_token = wt
; comment
[my  home]
aws_access_key_id = mk
aws_secret_access_key = ms
[your's]
aws_access_key_id = yk
aws_secret_access_key = ys
[half]
aws_access_key_id = hk
`

const configFile = `
[default]
region = eu-west-1
[profile work]
region = eu-central-1
services = local
endpoint_url = http://general:9000
[services local]
s3 =
  endpoint_url = http://s3-only:9000
dynamodb =
  endpoint_url = http://db:9000
[profile   sso]
sso_start_url = https://example.com
[profile 'my  home']
region = home-1
[profile "your's"]
region = your-1
[profile empty]
region = r
[profile plain]
AWS_ACCESS_KEY_ID = pk
aws_secret_access_key = ps
endpoint_url = https://plain:9000/
`

// env returns the environment of a home with these files.
func env(t *testing.T, files map[string]string, pairs ...string) func(string) string {
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".aws"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(home, ".aws", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	values := map[string]string{"HOME": home, "AWS_EC2_METADATA_DISABLED": "true"}
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = pairs[i+1]
	}
	return func(name string) string { return values[name] }
}

var bothFiles = map[string]string{"credentials": credentialsFile, "config": configFile}

func TestAccount(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		env   []string
		want  awsAccount
	}{
		"nobody": {nil, nil, awsAccount{source: "an anonymous request (there are no credentials in AWS_ACCESS_KEY_ID or the profile default)"}},
		"environment": {bothFiles, []string{"AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s", "AWS_SESSION_TOKEN", "t", "AWS_DEFAULT_REGION", "r", "AWS_ENDPOINT_URL", "http://e"},
			awsAccount{"k", "s", "t", "the credentials in AWS_ACCESS_KEY_ID", "r", "http://e", "", false, time.Time{}}},
		"environment over profile": {bothFiles, []string{"AWS_PROFILE", "work", "AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s", "AWS_REGION", "r", "AWS_DEFAULT_REGION", "d", "AWS_ENDPOINT_URL_S3", "http://s3", "AWS_ENDPOINT_URL", "http://e"},
			awsAccount{"k", "s", "", "the credentials in AWS_ACCESS_KEY_ID", "r", "http://s3", "", false, time.Time{}}},
		"default profile":      {bothFiles, nil, awsAccount{"dk", "ds=with=signs", "", "the credentials of the profile default", "eu-west-1", "", "", true, time.Time{}}},
		"profile":              {bothFiles, []string{"AWS_PROFILE", "work"}, awsAccount{"wk", "ws", "wt", "the credentials of the profile work", "eu-central-1", "http://s3-only:9000", "", true, time.Time{}}},
		"profile with spaces":  {bothFiles, []string{"AWS_PROFILE", "my  home"}, awsAccount{"mk", "ms", "", "the credentials of the profile my  home", "home-1", "", "", true, time.Time{}}},
		"profile with a quote": {bothFiles, []string{"AWS_PROFILE", "your's"}, awsAccount{"yk", "ys", "", "the credentials of the profile your's", "your-1", "", "", true, time.Time{}}},
		"who pays":             {nil, []string{"AWS_ACCESS_KEY_ID", "k", "AWS_SECRET_ACCESS_KEY", "s", "AWS_REQUEST_PAYER", "Requester"}, awsAccount{"k", "s", "", "the credentials in AWS_ACCESS_KEY_ID", "", "", "requester", false, time.Time{}}},
		"profile in config alone": {bothFiles, []string{"AWS_DEFAULT_PROFILE", "plain"},
			awsAccount{"pk", "ps", "", "the credentials of the profile plain", "", "https://plain:9000/", "", true, time.Time{}}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := readAWSAccount(env(t, c.files, c.env...), "s3")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, got, cmp.AllowUnexported(awsAccount{})); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestFilesOfAccountsMayBeElsewhere(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "keys")
	if err := os.WriteFile(name, []byte("[default]\naws_access_key_id = a\naws_secret_access_key = b\nregion = r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, variable := range []string{"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"} {
		if a, err := readAWSAccount(env(t, nil, variable, name), "s3"); err != nil || a.key != "a" {
			t.Errorf("%s: %+v, %v", variable, a, err)
		}
	}
	if _, err := readAWSAccount(env(t, nil, "AWS_CONFIG_FILE", dir), "s3"); param.KindOf(err) != param.Invalid {
		t.Error(err)
	}
}

func TestAccountErrors(t *testing.T) {
	for name, c := range map[string]struct {
		env  []string
		says string
	}{
		"another payer":        {[]string{"AWS_REQUEST_PAYER", "uncle"}, `AWS_REQUEST_PAYER is "uncle"`},
		"half":                 {[]string{"AWS_ACCESS_KEY_ID", "k"}, "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set"},
		"unknown profile":      {[]string{"AWS_PROFILE", "play"}, `the profile "play", which is in neither`},
		"profile of halves":    {[]string{"AWS_PROFILE", "half"}, `partial credentials found for profile half`},
		"profile without keys": {[]string{"AWS_PROFILE", "empty"}, `the profile "empty" of AWS_PROFILE has no aws_access_key_id and`},
		"profile of another":   {[]string{"AWS_PROFILE", "sso"}, `the profile "sso" of AWS_PROFILE gives no credentials`},
		"endpoint":             {[]string{"AWS_ENDPOINT_URL", "localhost:9000"}, "is not of the form https://host:port"},
		"endpoint with path":   {[]string{"AWS_ENDPOINT_URL", "http://localhost:9000/s3"}, "is not of the form"},
		"endpoint with user":   {[]string{"AWS_ENDPOINT_URL", "http://u:secret@localhost:9000"}, "is not of the form"},
	} {
		t.Run(name, func(t *testing.T) {
			r := New(Options{Getenv: env(t, bothFiles, c.env...)})
			defer r.Close()
			_, err := r.Exists(t.Context(), "s3://bucket/key")
			if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "secret@") {
				t.Error(err)
			}
		})
	}
}

func FuzzParseSections(f *testing.F) {
	f.Add(credentialsFile)
	f.Add(configFile)
	f.Add("[a]\n = 1\n[\n]\n[]\nx\n  y = 2")
	f.Fuzz(func(t *testing.T, text string) {
		sections, err := parseSections(strings.NewReader(text))
		if err != nil {
			return
		}
		var b strings.Builder
		n := 0
		for name, section := range sections {
			b.WriteString("[" + name + "]\n")
			for key, value := range section {
				n++
				if !strings.Contains(text, value) || strings.ContainsAny(key+value, "\n") {
					t.Fatalf("%q = %q", key, value)
				}
			}
		}
		if n > strings.Count(text, "=") || len(b.String()) > len(text)+3*len(sections) {
			t.Fatalf("%d keys of %q", n, text)
		}
	})
}
