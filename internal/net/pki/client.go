package pki

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"parley/internal/net/dial"
	"parley/internal/param"
)

const (
	// requestTimeout bounds a request to one node, after the lookup of its name.
	requestTimeout = 3 * time.Second
	// probeTimeout bounds a call of Wanted in the same way.
	probeTimeout = 500 * time.Millisecond
	// tokenProbeTimeout replaces it if there are tokens to choose from, since a timeout then loses the user's login. It
	// leaves time for TCP to resend a lost SYN, which it does after a second.
	tokenProbeTimeout = 1500 * time.Millisecond
)

// credentialClient calls the credential service of a node. It authenticates with a token or a node
// certificate.
type credentialClient struct {
	token       *Token
	certificate *tls.Certificate
	roots       *x509.CertPool // of the certificate's cluster
}

// send sends a request to one node. others are the addresses that it redirects to.
func (a credentialClient) send(ctx context.Context, address string, r credentialRequest) (found *credentialResponse, others []string, err error) {
	numeric, err := dial.System.Addresses(ctx, address)
	if err != nil {
		return nil, nil, param.Errorf(param.Retryable, "%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := dialCredentialService(ctx, numeric, a.config())
	if err != nil {
		return nil, nil, handshakeError(address, err)
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() })
	defer stop()
	in := json.NewDecoder(io.LimitReader(conn, maxCredentialMessage))
	var hello serverGreeting
	if err := in.Decode(&hello); err != nil {
		return nil, nil, handshakeError(address, err)
	}
	if len(hello.Ask) > 0 && r.Version == 0 {
		return nil, hello.Ask, param.Errorf(param.Retryable, "the node at %s does not issue certificates, and the nodes that do are unreachable: %s", address, strings.Join(hello.Ask, ", "))
	}
	if a.token != nil {
		if !hasCARole(conn) {
			return nil, nil, param.Errorf(param.Invalid, "the node at %s is not authorized to verify tokens", address)
		}
		r.Secret = a.token.secret[:]
	}
	if err := json.NewEncoder(conn).Encode(r); err != nil {
		return nil, nil, handshakeError(address, err)
	}
	found = &credentialResponse{}
	if err := in.Decode(found); err != nil {
		return nil, nil, handshakeError(address, err)
	}
	if found.Refused != "" {
		return nil, nil, param.Errorf(found.Kind, "%s: %s", address, found.Refused)
	}
	return found, hello.Ask, nil
}

// hasCARole reports whether the peer's certificate says that it holds the CA key. Tokens are sent only to such
// nodes, because any other compromised node could collect them.
func hasCARole(c *tls.Conn) bool {
	return slices.Contains(subjectOf(c.ConnectionState().PeerCertificates[0]).Roles, caRole)
}

// sendToAny tries the addresses in turn, following redirects, and returns the first response and its sender.
func (a credentialClient) sendToAny(ctx context.Context, addresses []string, r credentialRequest) (*credentialResponse, string, error) {
	for _, address := range addresses {
		dial.System.Prefetch(address) // so that slow lookups overlap
	}
	var failed error
	for _, address := range addresses {
		found, others, err := a.send(ctx, address, r)
		for i := 0; i < len(others) && found == nil; i++ {
			address = others[i]
			found, _, err = a.send(ctx, address, r)
		}
		if found != nil {
			return found, address, nil
		}
		if failed == nil || param.KindOf(err) != param.Retryable {
			failed = err
		}
	}
	return nil, "", failed
}

func (a credentialClient) config() *tls.Config {
	c := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{credentialProtocol}, InsecureSkipVerify: true}
	if a.token != nil {
		c.VerifyConnection = a.token.check // the authority's certificate comes with the node's
		return c
	}
	c.VerifyConnection = func(s tls.ConnectionState) error { return verify(s.PeerCertificates, a.roots) }
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return a.certificate, nil }
	return c
}

// dialCredentialService returns a connection to the first of some IP addresses that completes the TLS handshake.
func dialCredentialService(ctx context.Context, numeric []string, config *tls.Config) (*tls.Conn, error) {
	handshake := func(ctx context.Context, address string) (*tls.Conn, error) {
		plain, err := dial.System.Connect(ctx, address, requestTimeout)
		if err != nil {
			return nil, err
		}
		conn := tls.Client(plain, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			return nil, err
		}
		return conn, nil
	}
	return dial.First(ctx, numeric, handshake, func(spare *tls.Conn) { _ = spare.NetConn().Close() })
}

// ErrOtherCluster says that a node does not have the CA of a token. Either it is a node of another cluster, or the token
// comes from a rotation that has not reached the node yet.
var ErrOtherCluster = errors.New("belongs to a different cluster than the token")

// check verifies that the peer is a node of the token's cluster.
func (t *Token) check(s tls.ConnectionState) error {
	for _, c := range s.PeerCertificates {
		if sha256.Sum256(c.Raw) == t.authority {
			roots := x509.NewCertPool()
			roots.AddCert(c)
			return verify(s.PeerCertificates, roots)
		}
	}
	return ErrOtherCluster
}

// Ask sends a Change to the cluster. It requires an admin token.
func Ask(ctx context.Context, address string, t Token, c *Change) (*ChangeResult, error) {
	a, _, err := credentialClient{token: &t}.sendToAny(ctx, []string{address}, credentialRequest{Change: c})
	if err != nil {
		return nil, err
	}
	return a.Changed, nil
}

// Wanted reports whether the node at address requires a token, and which of tokens, if any, belongs to its cluster. No
// secret is sent.
func Wanted(ctx context.Context, address string, tokens ...Token) (wanted bool, fits *Token) {
	numeric, err := dial.System.Addresses(ctx, address)
	if err != nil {
		return false, nil
	}
	timeout := probeTimeout
	if len(tokens) > 0 {
		timeout = tokenProbeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := dialCredentialService(ctx, numeric, &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{credentialProtocol}, InsecureSkipVerify: true})
	if err != nil {
		return false, nil
	}
	defer conn.Close()
	state := conn.ConnectionState()
	for i := range tokens {
		if tokens[i].check(state) == nil {
			fits = &tokens[i]
		}
	}
	return state.NegotiatedProtocol == credentialProtocol, fits
}
