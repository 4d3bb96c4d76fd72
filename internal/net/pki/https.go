package pki

import "crypto/tls"

// HTTPS returns the TLS configuration of the HTTP endpoint, whose clients authenticate with tokens. Each connection
// gets the current certificate. Only HTTP/1.1 is offered, so that a client that stops reading blocks no other request.
func (i *Identity) HTTPS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return i.presented.Load(), nil },
	}
}
