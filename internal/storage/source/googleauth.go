package source

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/oauth2"
	googleauth "golang.org/x/oauth2/google"

	"parley/internal/param"
)

// googleAuth provides the OAuth tokens for requests to Google Cloud Storage.
type googleAuth struct {
	source string                                       // origin of the credentials, for messages
	fetch  func(context.Context) (*oauth2.Token, error) // nil for anonymous access
	turn   chan *oauth2.Token                           // holds the cached token; receiving it acts as a lock
}

func newGoogleAuth(source string, fetch func(context.Context) (*oauth2.Token, error)) *googleAuth {
	l := &googleAuth{source: source, fetch: fetch, turn: make(chan *oauth2.Token, 1)}
	l.turn <- new(oauth2.Token)
	return l
}

// readOnly is the OAuth scope of the tokens.
const readOnly = "https://www.googleapis.com/auth/devstorage.read_only"

// readGoogleAuth searches for Application Default Credentials.
func readGoogleAuth(getenv func(string) string, client *http.Client) (*googleAuth, error) {
	name := getenv("GOOGLE_APPLICATION_CREDENTIALS")
	source := "the credentials in GOOGLE_APPLICATION_CREDENTIALS"
	given := name != ""
	if !given {
		name, source = gcloudFile(getenv), "the credentials of gcloud auth application-default login"
	}
	text, err := os.ReadFile(name)
	switch {
	case err == nil:
		fetch, err := fetchByFile(name, text, client)
		return newGoogleAuth(source, fetch), err
	case given || !errors.Is(err, fs.ErrNotExist):
		return nil, param.Errorf(param.Invalid, "credentials for Google: %w", err)
	}
	if host := getenv("GCE_METADATA_HOST"); host != "" { // the metadata server is used only on request
		return newGoogleAuth("the service account of this machine", fetchByMachine(host, client)), nil
	}
	return newGoogleAuth("an anonymous request (there are no credentials in GOOGLE_APPLICATION_CREDENTIALS or from gcloud auth application-default login)", nil), nil
}

// gcloudFile is where gcloud keeps the credentials for other programs.
func gcloudFile(getenv func(string) string) string {
	folder := getenv("CLOUDSDK_CONFIG")
	if folder == "" && runtime.GOOS == "windows" {
		folder = filepath.Join(getenv("APPDATA"), "gcloud")
	} else if folder == "" {
		folder = filepath.Join(getenv("HOME"), ".config", "gcloud")
	}
	return filepath.Join(folder, "application_default_credentials.json")
}

// fetchByFile returns a token source for a credentials file. It rereads the file for each token, since it may have been
// renewed.
func fetchByFile(name string, text []byte, client *http.Client) (func(context.Context) (*oauth2.Token, error), error) {
	login := func(ctx context.Context) (*googleauth.Credentials, error) {
		var file struct{ Type googleauth.CredentialsType }
		if err := json.Unmarshal(text, &file); err != nil {
			return nil, err
		}
		return googleauth.CredentialsFromJSONWithType(context.WithValue(ctx, oauth2.HTTPClient, client), text, file.Type, readOnly)
	}
	if _, err := login(context.Background()); err != nil {
		return nil, param.Errorf(param.Invalid, "credentials for Google: %s: %w: get a new file, or run gcloud auth application-default login", name, err)
	}
	return func(ctx context.Context) (*oauth2.Token, error) {
		if fresh, err := os.ReadFile(name); err == nil && json.Valid(fresh) { // else somebody is writing it
			text = fresh
		}
		c, err := login(ctx)
		if err != nil {
			return nil, err
		}
		return c.TokenSource.Token()
	}, nil
}

// fetchByMachine returns a token source for the machine's service account. Tokens are empty if it has none.
func fetchByMachine(host string, client *http.Client) func(context.Context) (*oauth2.Token, error) {
	return func(ctx context.Context) (*oauth2.Token, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/computeMetadata/v1/instance/service-accounts/default/token", nil)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Metadata-Flavor", "Google")
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusNotFound {
			return &oauth2.Token{Expiry: time.Now().Add(time.Hour)}, nil
		}
		if resp.StatusCode != http.StatusOK {
			return nil, &oauth2.RetrieveError{Response: resp}
		}
		token := new(oauth2.Token)
		if err := json.NewDecoder(io.LimitReader(resp.Body, 64<<10)).Decode(token); err != nil {
			return nil, err
		}
		token.Expiry = time.Now().Add(time.Duration(token.ExpiresIn) * time.Second)
		return token, nil
	}
}

// tokenExpiryMargin is how long before its expiry a token is replaced.
const tokenExpiryMargin = time.Minute

func (l *googleAuth) sign(req *http.Request) error {
	if l.fetch == nil {
		return nil
	}
	ctx := req.Context()
	var token *oauth2.Token
	select {
	case token = <-l.turn:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { l.turn <- token }()
	if token.Expiry.IsZero() || time.Until(token.Expiry) < tokenExpiryMargin {
		fresh, err := l.fetch(ctx)
		if err != nil {
			return l.explain(err)
		}
		token = fresh
	}
	if token.AccessToken != "" {
		token.SetAuthHeader(req)
	}
	return nil
}

// forget drops a cached token that the server has rejected: it may have been revoked.
func (l *googleAuth) forget() {
	<-l.turn
	l.turn <- new(oauth2.Token)
}

// explain classifies a login error as transient or permanent.
func (l *googleAuth) explain(err error) error {
	var refusal *oauth2.RetrieveError
	if !errors.As(err, &refusal) || refusal.Response == nil {
		return classifyConnError("log in to Google", err)
	}
	if err := transientStatus(refusal.Response.StatusCode, refusal.Response.Header); err != nil {
		return err
	}
	return param.Errorf(param.Invalid, "Google rejected %s (%d %s): get a new file, or run gcloud auth application-default login", l.source, refusal.Response.StatusCode, refusal.ErrorCode)
}
