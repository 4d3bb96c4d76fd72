// Package catalog looks up the location of a table in an Iceberg REST catalog
// (https://iceberg.apache.org/rest-catalog-spec).
//
// Find is the only entry point. It is called before a dataset is opened, since datashard only knows
// files. The package has no state.
package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/store/rest"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// The environment variables that hold the credentials. They are the same as pyiceberg's.
const (
	tokenKey      = "PYICEBERG_CATALOG__DEFAULT__TOKEN"
	credentialKey = "PYICEBERG_CATALOG__DEFAULT__CREDENTIAL" // ID:SECRET of OAuth
	scopeKey      = "PYICEBERG_CATALOG__DEFAULT__SCOPE"
	loginKey      = "PYICEBERG_CATALOG__DEFAULT__OAUTH2_SERVER_URI"
)

// catalog is the client of one catalog, with its authentication headers.
type catalog struct {
	*rest.Server
	headers []string
}

// Find returns the path of the newest metadata file of a table, which is called as in SQL:
// NAMESPACE.TABLE. The address of the catalog may end in ?warehouse=NAME. Errors are Invalid if
// the address, the login or the table is wrong.
func Find(ctx context.Context, address, name string) (string, error) {
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" && at.Scheme != "https" {
		return "", param.Errorf(param.Invalid, "the catalog address must be a URL such as https://catalog.example")
	}
	dot := strings.LastIndexByte(name, '.')
	if dot <= 0 || dot == len(name)-1 {
		return "", param.Errorf(param.Invalid, "%s is not a valid catalog table name: write NAMESPACE.TABLE, such as shop.orders", table.Quote(name))
	}
	server, err := connect(at)
	if err != nil {
		return "", err
	}
	defer server.Close()
	c := &catalog{Server: server}
	if c.User != "" {
		return "", c.Invalid("remove the user from the catalog address, and set %s or %s", tokenKey, credentialKey)
	}
	if err := c.login(ctx); err != nil {
		return "", err
	}
	prefix, separator, err := c.configure(ctx, at.Query())
	if err != nil {
		return "", err
	}
	levels := buffer.Map(strings.Split(name[:dot], "."), url.PathEscape)
	request := "/v1/" + prefix + "namespaces/" + strings.Join(levels, separator) + "/tables/" + url.PathEscape(name[dot+1:])
	var found struct {
		Location string `json:"metadata-location"`
	}
	if err := c.get(ctx, request+"?snapshots=refs", "the catalog has no table "+name+": correct its name", &found); err != nil {
		return "", err
	}
	if found.Location == "" {
		return "", c.Invalid("the catalog has no location for the table %s: nothing has been written to it yet", name)
	}
	scheme, path := lake.Scheme(found.Location)
	if scheme != "" {
		path = scheme + "://" + path
	}
	if _, file := datafile.MetadataFile(path); file == "" { // it would be read as rows of JSON
		return "", c.Invalid("the catalog locates the metadata of the table %s in %s, which is not named like an Iceberg metadata file: export its rows as Parquet with the tool that writes the table", name, path)
	}
	return path, nil
}

// connect returns the server of a URL.
func connect(at *url.URL) (*rest.Server, error) {
	port := "443"
	if at.Scheme == "http" {
		port = "80"
	}
	return rest.New(at.String(), port)
}

// login sets the bearer token: the one in the environment, or else one obtained with the OAuth client credentials
// there. If neither is set, requests are not authenticated.
func (c *catalog) login(ctx context.Context) error {
	token, credential := os.Getenv(tokenKey), os.Getenv(credentialKey)
	if token == "" && credential != "" {
		id, secret, found := strings.Cut(credential, ":")
		if !found {
			id, secret = "", id
		}
		form := url.Values{"grant_type": {"client_credentials"}, "client_secret": {secret}, "scope": {cmp.Or(os.Getenv(scopeKey), "catalog")}}
		if id != "" {
			form.Set("client_id", id)
		}
		var err error
		if token, err = c.ask(ctx, form); err != nil {
			return err
		}
	}
	if token != "" {
		c.headers = []string{"Authorization", "Bearer " + token}
	}
	return nil
}

// ask exchanges OAuth credentials for a token, at the catalog's own endpoint unless the environment names another.
func (c *catalog) ask(ctx context.Context, form url.Values) (string, error) {
	server, path := c.Server, c.root()+"/v1/oauth/tokens"
	if other := os.Getenv(loginKey); other != "" {
		at, err := url.Parse(other)
		if err != nil {
			return "", param.Errorf(param.Invalid, "%s is not a valid URL: write https://HOST/PATH", loginKey)
		}
		if server, err = connect(at); err != nil {
			return "", err
		}
		defer server.Close()
		path = at.RequestURI()
	}
	answer, err := server.Send(ctx, http.MethodPost, path, []byte(form.Encode()), "Content-Type", "application/x-www-form-urlencoded")
	if err != nil {
		return "", err
	}
	if answer.StatusCode != http.StatusOK {
		return "", server.Invalid("issued no token for the credentials: correct %s, and %s if the server requires one (%s)", credentialKey, scopeKey, reason(answer))
	}
	defer answer.Body.Close()
	var found struct {
		Token string `json:"access_token"`
	}
	if err := json.NewDecoder(answer.Body).Decode(&found); err != nil || found.Token == "" {
		return "", server.Invalid("the response has no token: correct %s", loginKey)
	}
	return found.Token, nil
}

// root is the path below which the catalog answers.
func (c *catalog) root() string { return strings.TrimSuffix("/"+c.Path, "/") }

// configure fetches the catalog's configuration. It returns the prefix of its API paths, and the separator between the
// levels of a namespace.
func (c *catalog) configure(ctx context.Context, query url.Values) (prefix, separator string, err error) {
	path := "/v1/config"
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	var config struct {
		Defaults, Overrides map[string]string
	}
	err = c.get(ctx, path, "is not an Iceberg REST catalog, or has no such warehouse: correct the address, which may have a path before /v1", &config)
	key := func(name string) string { return cmp.Or(config.Overrides[name], config.Defaults[name]) }
	if prefix = strings.Trim(key("prefix"), "/"); prefix != "" {
		prefix += "/"
	}
	return prefix, cmp.Or(key("namespace-separator"), "%1F"), err
}

// get reads a response of JSON. missing says what is wrong if there is nothing at the path.
func (c *catalog) get(ctx context.Context, path, missing string, into any) error {
	answer, err := c.Send(ctx, http.MethodGet, c.root()+path, nil, append(c.headers, "Accept", "application/json")...)
	if err != nil {
		return err
	}
	switch code := answer.StatusCode; {
	case code == http.StatusUnauthorized:
		return c.Invalid("authentication with the catalog failed: set %s to a valid token, or %s to ID:SECRET (%s)", tokenKey, credentialKey, reason(answer))
	case code == http.StatusForbidden:
		return c.Invalid("permission denied: grant read access to these credentials, or use others (%s)", reason(answer))
	case code == http.StatusNotFound:
		return c.Invalid("%s (%s)", missing, reason(answer))
	case code >= http.StatusInternalServerError:
		return c.Lost(errors.New(reason(answer)))
	case code != http.StatusOK:
		return c.Invalid("the catalog rejected the request (%s)", reason(answer))
	}
	defer answer.Body.Close()
	if err := json.NewDecoder(answer.Body).Decode(into); err != nil {
		return c.Invalid("the response does not follow Iceberg's REST protocol: correct the catalog address (%w)", err)
	}
	return nil
}

// reason returns the status and the message of an error response, and closes its body.
func reason(answer *http.Response) string {
	text := rest.TextOf(answer)
	var refusal struct {
		Error struct{ Message string }
	}
	if json.Unmarshal([]byte(text), &refusal) == nil && refusal.Error.Message != "" {
		text, _, _ = strings.Cut(refusal.Error.Message, "\n")
	}
	if text != answer.Status {
		text = answer.Status + ": " + text
	}
	return text
}
