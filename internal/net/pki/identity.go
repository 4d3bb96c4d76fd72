package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Identity is the certificate that a process presents, and the CAs and tokens that it trusts.
type Identity struct {
	issuer    certIssuer
	self      Subject
	external  *ExternalCert // nil without --tls-cert
	current   atomic.Pointer[tls.Certificate]
	presented atomic.Pointer[tls.Certificate] // on all connections but those of the credential service
	trust     atomic.Pointer[trustState]
	hooks     Hooks

	mu                 sync.Mutex
	tokenConns         map[*tokenConn]struct{} // open connections of token holders
	lastKeyringRequest time.Time               // when an unknown token last caused a refresh
	lastRejectionLog   time.Time
}

// certIssuer issues certificates, or knows which nodes do.
type certIssuer interface {
	// issue returns a certificate for a public key. current is the one being renewed, or nil.
	issue(ctx context.Context, s Subject, public []byte, current *tls.Certificate) (*issuedCertificate, error)
	// issuerAddresses lists the addresses of the nodes that issue certificates. It is empty if this node does so
	// itself.
	issuerAddresses() []string
}

// trustState is an immutable snapshot of the keyring and the TLS configurations derived from it.
type trustState struct {
	ring        *Keyring // nil for token holders
	signed      signedKeyring
	roots       *x509.CertPool
	count       int // of roots
	client      *tls.Config
	server      *tls.Config
	credentials *tls.Config // for the credential service
	accept      *tls.Config // selects server or credentials by ALPN
}

func newIdentity(ctx context.Context, from certIssuer, self Subject, own *ExternalCert) (*Identity, error) {
	i := &Identity{issuer: from, self: self, external: own, tokenConns: map[*tokenConn]struct{}{}}
	if own != nil {
		if err := own.load(i); err != nil {
			return nil, err
		}
	}
	if err := i.renew(ctx); err != nil {
		return nil, err
	}
	return i, nil
}

// renew gets a new certificate, for a new key.
func (i *Identity) renew(ctx context.Context) error {
	key, err := newKey()
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return err
	}
	g, err := i.issuer.issue(ctx, i.self, public, i.current.Load())
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(g.Certificate)
	if err != nil {
		return err
	}
	if now := time.Now(); now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return clockError("the certificate for this process", leaf)
	}
	if err := i.updateTrust(g.Ring, g.Roots); err != nil {
		return err
	}
	c := &tls.Certificate{Certificate: append([][]byte{g.Certificate}, g.Chain...), PrivateKey: key, Leaf: leaf}
	i.current.Store(c)
	if i.external == nil {
		i.presented.Store(c)
	}
	return nil
}

// updateTrust installs the trusted CAs of a keyring, or roots if s is nil.
func (i *Identity) updateTrust(s *signedKeyring, roots [][]byte) error {
	k := &trustState{roots: x509.NewCertPool()}
	if s != nil {
		ring, err := s.verify(nil)
		if err != nil {
			return fmt.Errorf("the cluster's keyring: %w", err)
		}
		k.ring, k.signed, roots = ring, *s, ring.roots(time.Now())
	}
	for _, der := range roots {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		k.roots.AddCert(c)
	}
	k.count = len(roots)
	k.configure(i)
	i.mu.Lock()
	defer i.mu.Unlock()
	if old := i.trust.Load(); old == nil || old.ring == nil || old.ring.Version <= k.ring.Version {
		i.trust.Store(k)
	}
	return nil
}

func (k *trustState) configure(i *Identity) {
	shown := func() (*tls.Certificate, error) { return i.presented.Load(), nil }
	k.client = &tls.Config{
		MinVersion: tls.VersionTLS13, DynamicRecordSizingDisabled: true,
		InsecureSkipVerify: true, VerifyConnection: k.checkNode, // verifies the chain, but no host name
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return shown() },
	}
	k.server = &tls.Config{
		MinVersion: tls.VersionTLS13, DynamicRecordSizingDisabled: true, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return shown() },
		ClientAuth:     tls.RequireAndVerifyClientCert, ClientCAs: k.roots,
	}
	k.credentials = k.server.Clone()
	k.credentials.NextProtos, k.credentials.ClientAuth = []string{credentialProtocol}, tls.VerifyClientCertIfGiven
	k.credentials.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return i.current.Load(), nil }
	k.accept = k.server.Clone()
	k.accept.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, credentialProtocol) {
			return k.credentials, nil
		}
		return k.server, nil
	}
}

// checkNode verifies that the peer is a node of the cluster. Certificates of token holders are not valid for servers.
func (k *trustState) checkNode(s tls.ConnectionState) error {
	return verify(s.PeerCertificates, k.roots)
}

func verify(chain []*x509.Certificate, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("the peer presented no certificate")
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	return err
}

// Ends returns when the certificate of this process expires, and whether its renewal is overdue.
func (i *Identity) Ends() (at time.Time, late bool) {
	leaf := i.presented.Load().Leaf
	return leaf.NotAfter, time.Until(leaf.NotAfter) < leaf.NotAfter.Sub(leaf.NotBefore.Add(clockSkew))/3
}

// GossipKeys returns the valid gossip encryption keys, primary first.
func (i *Identity) GossipKeys() [][]byte { return i.trust.Load().ring.gossipKeys(time.Now()) }

// Version returns the version of the node's keyring. Higher is newer.
func (i *Identity) Version() int64 { return i.trust.Load().ring.Version }

// Client performs the client's TLS handshake, and verifies that the peer is a node of the cluster.
func (i *Identity) Client(ctx context.Context, conn net.Conn) (net.Conn, error) {
	c := tls.Client(newBatchingConn(conn), i.trust.Load().client)
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, handshakeError(conn.RemoteAddr().String(), err)
	}
	return newSecureConn(c), nil
}

// Server performs the server's TLS handshake, and verifies that the peer is a member of the cluster. It serves
// connections to the credential service itself, and returns nil for them. The caller sets a deadline, and closes conn
// after an error.
func (i *Identity) Server(conn net.Conn) (net.Conn, error) {
	c := tls.Server(newBatchingConn(conn), i.trust.Load().accept)
	if err := c.Handshake(); err != nil {
		i.logRejection(conn.RemoteAddr(), err)
		return nil, fmt.Errorf("rejected %s: %w", conn.RemoteAddr(), err)
	}
	if c.ConnectionState().NegotiatedProtocol == credentialProtocol {
		return nil, errors.Join(i.serveCredentials(c), c.Close())
	}
	return i.trackTokenConn(newSecureConn(c)), nil
}

// HTTPS returns the TLS configuration of the HTTP endpoint, whose clients authenticate with tokens. Each connection
// gets the current certificate. Only HTTP/1.1 is offered, so that a client that stops reading blocks no other request.
func (i *Identity) HTTPS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return i.presented.Load(), nil },
	}
}
