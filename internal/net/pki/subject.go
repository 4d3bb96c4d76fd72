package pki

import (
	"crypto/x509"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
)

// caRole is the role of nodes that hold the CA key. Tokens are sent only to them.
const caRole = "keys"

// Subject is the entity that a certificate is issued to. The zero value stands for the holder of a token.
type Subject struct {
	Node  string   `json:"node,omitempty"`  // a node's bind address
	Roles []string `json:"roles,omitempty"` // of a node
	Hosts []string `json:"hosts,omitempty"` // subject alternative names, for HTTPS

	token   string // the name of a holder's token
	id      string // of the token
	foreign bool   // the certificate is from an external CA
}

// NodeRoles are the roles that a node can have. A certificate from an external CA names no roles, and allows all.
var NodeRoles = []string{"coordinator", "ps", "trainer"}

// URIs of certificates: parley://node/ADDRESS?role=ROLE and parley://token/NAME?id=ID.
const (
	scheme    = "parley"
	nodeHost  = "node"
	tokenHost = "token"
)

func (s Subject) uri() *url.URL {
	if s.Node == "" {
		return &url.URL{Scheme: scheme, Host: tokenHost, Path: "/" + s.token, RawQuery: url.Values{"id": {s.id}}.Encode()}
	}
	return &url.URL{Scheme: scheme, Host: nodeHost, Path: "/" + s.Node, RawQuery: url.Values{"role": s.Roles}.Encode()}
}

// subjectOf returns the subject of a certificate. One without a parley:// URI is from an external CA, and belongs to a node.
func subjectOf(c *x509.Certificate) Subject {
	for _, u := range c.URIs {
		if u.Scheme != scheme {
			continue
		}
		path, query := strings.TrimPrefix(u.Path, "/"), u.Query()
		if u.Host == tokenHost {
			return Subject{token: path, id: query.Get("id")}
		}
		hosts := slices.Concat(c.DNSNames, buffer.Map(c.IPAddresses, net.IP.String))
		return Subject{Node: path, Roles: query["role"], Hosts: hosts}
	}
	return Subject{Node: "certificate " + c.Subject.String(), Roles: slices.Clone(NodeRoles), foreign: true}
}

// template is the certificate of a subject, without its key.
func (s Subject) template(now time.Time, life time.Duration) *x509.Certificate {
	c := &x509.Certificate{
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(life),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		URIs: []*url.URL{s.uri()},
	}
	if s.Node == "" {
		return c
	}
	c.ExtKeyUsage = append(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	for _, host := range slices.Compact(slices.Sorted(slices.Values(s.Hosts))) {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else if host != "" {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}
