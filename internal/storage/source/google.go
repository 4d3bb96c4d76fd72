package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"parley/internal/param"
)

// googleStore reads gs:// URLs through the JSON API of Google Cloud Storage.
type googleStore struct {
	restClient
	base  string // of URLs, without a / at its end
	login *googleAuth
}

// newGoogleStore returns a client for the account that the environment describes, or for an emulator.
func newGoogleStore(getenv func(string) string, transport http.RoundTripper) (*googleStore, error) {
	g := &googleStore{restClient: newRESTClient(transport), base: "https://storage.googleapis.com"}
	if host := getenv("STORAGE_EMULATOR_HOST"); host != "" {
		if !strings.Contains(host, "://") {
			host = "http://" + host
		}
		if u, err := url.Parse(host); err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" {
			return nil, param.Errorf(param.Invalid, "STORAGE_EMULATOR_HOST is not of the form host:port: correct it")
		}
		g.base = strings.TrimSuffix(strings.TrimSuffix(strings.TrimRight(host, "/"), "/storage/v1"), "/")
		g.login = newGoogleAuth("an anonymous request (STORAGE_EMULATOR_HOST is set)", nil)
		return g, nil
	}
	var err error
	g.login, err = readGoogleAuth(getenv, g.client)
	return g, err
}

// objects returns the URL of a bucket's object collection.
func (g *googleStore) objects(at location) string {
	return g.base + "/storage/v1/b/" + url.PathEscape(at.bucket) + "/o"
}

func (g *googleStore) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	query := url.Values{"alt": {"media"}}
	if tag != "" {
		query.Set("ifGenerationMatch", tag)
	}
	a, header, err := g.part(ctx, at, g.objects(at)+"/"+url.PathEscape(at.key)+"?"+query.Encode(), from, to, func(req *http.Request) error {
		req.Header.Set("Accept-Encoding", "gzip") // else what is stored as gzip comes unpacked, and without ranges
		return g.login.sign(req)
	})
	if err != nil {
		return nil, g.explain(ctx, at, err)
	}
	a.tag = cmp.Or(header.Get("X-Goog-Generation"), a.tag)
	return a, nil
}

func (g *googleStore) pages(at location, prefix string, deep bool) listPager {
	const fields = "nextPageToken,prefixes,items(name,size,generation,contentEncoding,updated)"
	query := url.Values{"prefix": {prefix}, "fields": {fields}}
	if !deep {
		query.Set("delimiter", "/")
	}
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		var page struct {
			NextPageToken string
			Prefixes      []string
			Items         []struct{ Name, Size, Generation, ContentEncoding, Updated string }
		}
		if err := g.read(ctx, at, g.objects(at)+"?"+query.Encode(), g.login.sign, &page); err != nil {
			return nil, true, g.explain(ctx, at, err)
		}
		for _, o := range page.Items {
			size, err := strconv.ParseInt(o.Size, 10, 64)
			if err != nil {
				return nil, false, param.Errorf(param.Corrupt, "%s: the server lists an object with the size %q: check STORAGE_EMULATOR_HOST", at.name, o.Size)
			}
			modified, _ := time.Parse(time.RFC3339, o.Updated) // zero if unknown
			found = append(found, listEntry{o.Name, size, o.Generation, o.ContentEncoding, modified})
		}
		for _, directory := range page.Prefixes {
			found = append(found, listEntry{key: directory})
		}
		query.Set("pageToken", page.NextPageToken)
		return found, page.NextPageToken != "", nil
	}
}

// explain turns a statusError into an error that says what to do.
func (g *googleStore) explain(ctx context.Context, at location, err error) error {
	var r *statusError
	if !errors.As(err, &r) {
		return err
	}
	switch r.status {
	case http.StatusNotFound:
		if at.key != "" && g.hasBucket(ctx, at) {
			return missing("%s: there is no such object: correct the URL; to read everything under a prefix, end it with /", at.name)
		}
		return missing("%s: there is no bucket %q: correct the URL", at.name, at.bucket)
	case http.StatusPreconditionFailed:
		return retagged(at.name, "another version", "a new one")
	case http.StatusUnauthorized, http.StatusForbidden:
		err := param.Errorf(param.Invalid, "%s: the server denies access (%d) to %s: check the credentials and their permissions", at.name, r.status, g.login.source)
		if r.status == http.StatusForbidden || g.login.fetch == nil {
			return err
		}
		g.login.forget()
		return &transientError{now: true, err: err}
	}
	var said struct{ Error struct{ Message string } }
	_ = json.Unmarshal(r.body, &said) // download errors are plain text
	return param.Errorf(param.Invalid, "%s: the server rejected the request (%d): %.200q", at.name, r.status, cmp.Or(said.Error.Message, string(r.body)))
}

// hasBucket returns false only if the bucket is known not to exist.
func (g *googleStore) hasBucket(ctx context.Context, at location) bool {
	resp, err := g.restClient.get(ctx, at, g.objects(at)+"?maxResults=1", g.login.sign)
	if err == nil {
		resp.Body.Close()
	}
	var r *statusError
	return !errors.As(err, &r) || r.status != http.StatusNotFound
}
