package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"
	"google.golang.org/api/storage/v1"

	"parley/internal/param"
)

// googleStore reads gs:// URLs with Google's client of the JSON API of Cloud Storage.
type googleStore struct {
	client *storage.Service
	login  *googleAuth
}

// newGoogleStore returns a client for the account that the environment describes, or for an emulator.
func newGoogleStore(getenv func(string) string, transport http.RoundTripper) (_ *googleStore, err error) {
	g := new(googleStore)
	base := "https://storage.googleapis.com"
	if host := getenv("STORAGE_EMULATOR_HOST"); host != "" {
		base, err = googleEmulator(host)
		g.login = newGoogleAuth("an anonymous request (STORAGE_EMULATOR_HOST is set)", nil)
	} else {
		g.login, err = readGoogleAuth(getenv, newHTTPClient(transport))
	}
	if err != nil {
		return nil, err
	}
	client := newHTTPClient(&googleTransport{&transientTransport{transport}, g.login})
	g.client, err = storage.NewService(context.Background(), option.WithHTTPClient(client), option.WithEndpoint(base+"/storage/v1/"))
	return g, err
}

// googleEmulator returns the URL of an emulator's server, without a / at its end.
func googleEmulator(host string) (string, error) {
	if !strings.Contains(host, "://") {
		host = "http://" + host
	}
	if u, err := url.Parse(host); err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" {
		return "", param.Errorf(param.Invalid, "STORAGE_EMULATOR_HOST is not of the form host:port: correct it")
	}
	return strings.TrimSuffix(strings.TrimRight(host, "/"), "/storage/v1"), nil
}

// googleTransport signs the requests of Google's client.
type googleTransport struct {
	next  http.RoundTripper
	login *googleAuth
}

// RoundTrip implements [http.RoundTripper].
func (t *googleTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	if req.URL.Query().Get("alt") == "media" {
		// Otherwise what is stored as gzip comes unpacked, and without ranges. The client refuses to set this header.
		req.Header.Set("Accept-Encoding", "gzip")
	}
	if err := t.login.sign(req); err != nil {
		return nil, err
	}
	return t.next.RoundTrip(req)
}

func (g *googleStore) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	call := g.client.Objects.Get(at.bucket, at.key).Context(ctx)
	if generation := number(tag); generation >= 0 {
		call.IfGenerationMatch(generation)
	}
	call.Header().Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	resp, err := call.Download()
	if googleStatus(err) == http.StatusRequestedRangeNotSatisfiable || err == nil && isUnsatisfiable(resp) {
		if err == nil {
			resp.Body.Close()
		}
		call.Header().Del("Range")
		resp, err = call.Download()
	}
	if err != nil {
		return nil, g.explain(ctx, at, err)
	}
	found, err := ranged(at.name, resp)
	if err != nil {
		resp.Body.Close()
		return nil, err
	}
	found.tag = cmp.Or(resp.Header.Get("X-Goog-Generation"), found.tag)
	return found, nil
}

func (g *googleStore) pages(at location, prefix string, deep bool) listPager {
	call := g.client.Objects.List(at.bucket).Prefix(prefix)
	call.Fields("nextPageToken,prefixes,items(name,size,generation,contentEncoding,updated)")
	if !deep {
		call.Delimiter("/")
	}
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		resp, err := call.Context(ctx).Do()
		if err != nil {
			return nil, true, g.explain(ctx, at, err)
		}
		page := orZero(resp)
		for _, item := range page.Items {
			o := orZero(item)
			modified, _ := time.Parse(time.RFC3339, o.Updated) // zero if unknown
			found = append(found, listEntry{o.Name, int64(o.Size), strconv.FormatInt(o.Generation, 10), o.ContentEncoding, modified})
		}
		for _, directory := range page.Prefixes {
			found = append(found, listEntry{key: directory})
		}
		call.PageToken(page.NextPageToken)
		return found, page.NextPageToken != "", nil
	}
}

// googleStatus returns the status of the response that caused an error of the client, or 0 if there was none.
func googleStatus(err error) int {
	if r, refused := errors.AsType[*googleapi.Error](err); refused {
		return r.Code
	}
	return 0
}

// explain turns an error of the client into one that is transient or final, and says what to do.
func (g *googleStore) explain(ctx context.Context, at location, err error) error {
	if errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError)) {
		return param.Errorf(param.Corrupt, "%s: cannot parse the server's response: %w: check STORAGE_EMULATOR_HOST", at.name, redact(err))
	}
	r, refused := errors.AsType[*googleapi.Error](err)
	if !refused {
		return classifyConnError(at.name, err)
	}
	switch r.Code {
	case http.StatusNotFound:
		if at.key != "" && g.hasBucket(ctx, at) {
			return missing("%s: there is no such object: correct the URL; to read everything under a prefix, end it with /", at.name)
		}
		return missing("%s: there is no bucket %q: correct the URL", at.name, at.bucket)
	case http.StatusPreconditionFailed:
		return retagged(at.name, "another version", "a new one")
	case http.StatusUnauthorized, http.StatusForbidden:
		err := param.Errorf(param.Invalid, "%s: the server denies access (%d) to %s: check the credentials and their permissions", at.name, r.Code, g.login.source)
		if r.Code == http.StatusForbidden || g.login.fetch == nil {
			return err
		}
		g.login.forget()
		return &transientError{now: true, err: err}
	}
	return param.Errorf(param.Invalid, "%s: the server rejected the request (%d): %.200q", at.name, r.Code, cmp.Or(r.Message, r.Body))
}

// hasBucket returns false only if the bucket is known not to exist.
func (g *googleStore) hasBucket(ctx context.Context, at location) bool {
	_, err := g.client.Objects.List(at.bucket).MaxResults(1).Context(ctx).Do()
	return googleStatus(err) != http.StatusNotFound
}
