// Package origin keeps web pages of other sites from using an HTTP server through the browser of a user who can reach it.
//
// Such a page can send requests to the server's address (cross-site request forgery), or have its own host name resolve
// to that address and then read the responses too (DNS rebinding). The HTTP API of nodes and parley serve test each
// request against a [Policy]. A Policy is immutable.
package origin

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Any among Policy.Proxies admits all requests.
const Any = "*"

// Policy has the host names under which a server is reached, besides localhost. Case does not matter.
type Policy struct {
	// Hosts are the server's own names.
	Hosts []string
	// Proxies are the names of the sites in front of it. A proxy may change the header Host, so their pages are trusted
	// whatever that is.
	Proxies []string
}

// HostOf returns the host name to which a request was sent.
func HostOf(q *http.Request) string { return (&url.URL{Host: q.Host}).Hostname() }

// KnowsHost prevents DNS rebinding: it accepts only IP addresses and known names. With TLS the certificate does that.
func (p Policy) KnowsHost(q *http.Request) bool {
	host := HostOf(q)
	if _, err := netip.ParseAddr(host); err == nil || q.TLS != nil {
		return true
	}
	// Browsers always send a host, but HTTP/1.0 does not need one.
	return host == "" || strings.EqualFold(host, "localhost") || contains(p.Hosts, host) || p.isProxy(host)
}

// IsCrossSite reports whether a browser says that the request comes from a page of another site. Programs that are no
// browsers say nothing.
func (p Policy) IsCrossSite(q *http.Request) bool {
	origin := q.Header.Get("Origin")
	page, err := url.Parse(origin)
	if err != nil {
		return true
	}
	followsLink := q.Method == http.MethodGet && q.Header.Get("Sec-Fetch-Mode") == "navigate"
	switch {
	case p.isProxy(page.Hostname()):
		return false
	case q.Header.Get("Sec-Fetch-Site") == "cross-site" && !followsLink:
		return true
	}
	return origin != "" && page.Host != q.Host
}

func (p Policy) isProxy(host string) bool {
	return slices.Contains(p.Proxies, Any) || contains(p.Proxies, host)
}

func contains(hosts []string, host string) bool {
	return slices.ContainsFunc(hosts, func(known string) bool { return strings.EqualFold(known, host) })
}
