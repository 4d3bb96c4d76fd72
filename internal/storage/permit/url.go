package permit

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"parley/internal/param"
)

var isURL = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)

// fileSchemes are the schemes of file stores. Their paths are literal, even a question mark.
var fileSchemes = []string{"s3", "gs", "az", "hdfs", "webhdfs"}

// safeOptions are those in addresses of databases that do not lead to another server, database or file.
var safeOptions = []string{"user", "password", "sslmode", "ssl", "tls", "authsource", "authmechanism", "replicaset", "directconnection", "readpreference", "connect_timeout",
	"sasl", "region", "registry"} // datashard/connector/stream checks the URL of a registry

type parsedURL struct {
	scheme string
	hosts  []string // several for some databases
	path   string   // without the / before it
	query  string
	unsure bool // URL parsers disagree about the host
}

func parseURL(text string) (a parsedURL) {
	scheme, rest, _ := strings.Cut(text, "://")
	a.scheme = strings.ToLower(scheme)
	end := strings.IndexAny(rest+"/", "/?#")
	host, path := rest[:end], rest[end:]
	a.hosts = strings.Split(strings.ToLower(host[strings.LastIndexByte(host, '@')+1:]), ",")
	if slices.Contains(fileSchemes, a.scheme) {
		a.path = strings.TrimPrefix(path, "/")
		return a
	}
	a.unsure = strings.Count(host, "@") > 1 || strings.Contains(path, "@") && a.isStore()
	path, _, _ = strings.Cut(path, "#")
	path, a.query, _ = strings.Cut(path, "?")
	a.path = strings.TrimPrefix(path, "/")
	return a
}

// redacted returns a location without credentials and query, for messages.
func redacted(place string) string {
	if !isURL.MatchString(place) {
		return place
	}
	a := parseURL(place)
	if a.unsure {
		return a.scheme + "://…"
	}
	return a.scheme + "://" + strings.Join(a.hosts, ",") + "/" + a.path
}

// checkURL is check for a URL.
func (p *Policy) checkURL(place string, roots []string, verb, flag string) error {
	a := parseURL(place)
	plain, _ := url.PathUnescape(a.path)
	values, err := url.ParseQuery(a.query)
	if !a.isStore() {
		values, err = nil, nil
	}
	for _, files := range values { // options may name files with keys or passwords
		if i := slices.IndexFunc(files, p.IsForbidden); i >= 0 {
			return param.Errorf(param.Invalid, "%s: its options refer to %s, which contains the node's secrets: remove that option", redacted(place), files[i])
		}
	}
	switch {
	case roots == nil:
		return nil
	case err != nil || a.unsure || slices.Contains(strings.Split(a.path+"/"+plain, "/"), "..") || !a.isBelow(roots):
		return notAllowedError(place, roots, verb, flag)
	}
	for key := range values {
		if !slices.Contains(safeOptions, strings.ToLower(key)) {
			return param.Errorf(param.Invalid, "%s: the option %s could redirect the connection, so this node rejects it when %s is set: remove the option", redacted(place), key, flag)
		}
	}
	return nil
}

// isStore reports whether the address is that of a database.
func (a *parsedURL) isStore() bool {
	return !slices.Contains(fileSchemes, a.scheme) && a.scheme != "http" && a.scheme != "https"
}

// isBelow reports whether each host of an address is that of a root, and the path below the root's.
func (a *parsedURL) isBelow(roots []string) bool {
	for _, host := range a.hosts {
		if !slices.ContainsFunc(roots, func(root string) bool { return isURL.MatchString(root) && a.isAt(host, parseURL(root)) }) {
			return false
		}
	}
	return true
}

func (a *parsedURL) isAt(host string, root parsedURL) bool {
	folder := strings.TrimRight(root.path, "/")
	return root.scheme == a.scheme && slices.Contains(root.hosts, host) && (folder == "" || strings.HasPrefix(a.path+"/", folder+"/"))
}
