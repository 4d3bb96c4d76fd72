package source

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"parley/internal/param"
)

type location struct {
	name   string   // without credentials, for messages
	url    *url.URL // of http and https
	bucket string   // for other schemes; the namenode for HDFS
	key    string   // literal, not URL-escaped
}

func (l location) scheme() string {
	scheme, _, _ := strings.Cut(l.name, "://")
	return scheme
}

// parse reads a URL. Its errors do not show it beyond its scheme and host: the
// rest may hold secrets.
func parse(text string) (location, error) {
	scheme, rest, found := strings.Cut(text, "://")
	if !found {
		return location{}, param.Errorf(param.Invalid, "not a URL: write it as https://host/file or s3://bucket/key")
	}
	scheme = strings.ToLower(scheme)
	switch {
	case scheme == "http" || scheme == "https":
		return parseHTTP(text)
	case buckets[scheme] != nil:
		return parseBucket(scheme, rest)
	}
	return location{}, param.Errorf(param.Invalid, "cannot read %s:// URLs: use http://, https://, s3://, gs://, az://, hdfs:// or webhdfs://", scheme)
}

// signed matches a query with a signature, which would otherwise be taken for a part of an object's name.
var signed = regexp.MustCompile(`\?(.*&)?[\w-]*(?i:sig|signature|token)=`)

// parseBucket reads what is after the scheme of scheme://bucket/key.
func parseBucket(scheme, rest string) (location, error) {
	kind := buckets[scheme]
	bucket, key, _ := strings.Cut(rest, "/")
	switch {
	case strings.Contains(bucket, "@"):
		return location{}, param.Errorf(param.Invalid, "the %s:// URL contains a user: remove it, %s", scheme, kind.login)
	case signed.MatchString(rest):
		return location{}, param.Errorf(param.Invalid, "the %s:// URL contains a signature: remove it, %s", scheme, kind.login)
	case bucket == "":
		return location{}, param.Errorf(param.Invalid, "%s://%s: no %s given: write %s://%s/%s", scheme, rest, kind.noun, scheme, kind.example, kind.key)
	}
	if err := kind.check(bucket); err != nil {
		return location{}, param.Errorf(param.Invalid, "%s://%s: %q is not a valid %s name: %w: correct the URL", scheme, rest, bucket, kind.noun, err)
	}
	return location{name: scheme + "://" + bucket + "/" + key, bucket: bucket, key: key}, nil
}

func parseHTTP(text string) (location, error) {
	u, err := url.Parse(text)
	if err != nil { // it may quote a part of the password
		return location{}, param.Errorf(param.Invalid, "malformed http or https URL: write the characters %%, / and @ in user and password as %%25, %%2F and %%40")
	}
	if u.Host == "" {
		return location{}, param.Errorf(param.Invalid, "the %s:// URL has no host: write %s://host/file", u.Scheme, u.Scheme)
	}
	if strings.ContainsFunc(u.Host, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return location{}, param.Errorf(param.Invalid, "the %s:// URL has invalid characters in its host: write international names in their ASCII form", u.Scheme)
	}
	shown := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}
	u.Fragment = ""
	return location{name: shown.String(), url: u}, nil
}

// with returns the location of another key of the bucket.
func (l location) with(key string) location {
	return location{name: l.scheme() + "://" + l.bucket + "/" + key, bucket: l.bucket, key: key}
}

// address is the URL in full.
func (l location) address() string {
	if l.url != nil {
		return l.url.String()
	}
	return l.name
}

// secrets matches the user info and the query of URLs.
var secrets = regexp.MustCompile(`//[^/@\s"]*@|\?[^\s"]*`)

// redactedError is an error whose text has no credentials from URLs.
type redactedError struct {
	error
	text string
}

func (c *redactedError) Error() string { return c.text }
func (c *redactedError) Unwrap() error { return c.error }

// redact returns err without the URL that net/http wraps it in, and without credentials from URLs
// in its text.
func redact(err error) error {
	var request *url.Error
	for errors.As(err, &request) {
		err = request.Err
	}
	text := secrets.ReplaceAllStringFunc(err.Error(), func(s string) string {
		if strings.HasPrefix(s, "?") {
			return "?…"
		}
		return "//…@"
	})
	return &redactedError{err, text}
}
