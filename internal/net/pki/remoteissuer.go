package pki

import (
	"context"
	"crypto/tls"
	"slices"
	"sync"
	"time"

	"parley/internal/param"
)

// JoinAt exchanges a token for an identity at the first address that responds. The error is param.Retryable if none does.
func JoinAt(ctx context.Context, addresses []string, t Token, s Subject, own *ExternalCert) (*Identity, error) {
	i, err := newIdentity(ctx, &remoteIssuer{token: t, addresses: addresses}, s, own)
	if err == nil && own != nil && !i.presentedIsTrusted() {
		return nil, param.Errorf(param.Invalid, "the cluster does not trust the CA of --tls-cert %s: start its first node with this --tls-ca too", own.Certificate)
	}
	return i, err
}

// remoteIssuer is a certIssuer that requests certificates from other nodes.
type remoteIssuer struct {
	token     Token
	addresses []string
	peers     func() []Peer // nil before Connect

	mu   sync.Mutex
	from string // who has issued the last certificate
}

// issuerAddresses lists the issuers known from gossip first, since the node through which this one joined may be gone.
func (g *remoteIssuer) issuerAddresses() (addresses []string) {
	if g.peers != nil {
		for _, p := range g.peers() {
			if p.Keeps {
				addresses = append(addresses, p.Address)
			}
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, address := range append([]string{g.from}, g.addresses...) {
		if address != "" && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// issue authenticates a node by its certificate while that is valid, since its token may have expired. Other clients
// always send their token.
func (g *remoteIssuer) issue(ctx context.Context, s Subject, public []byte, current *tls.Certificate) (*issuedCertificate, error) {
	r := credentialRequest{Public: public, Subject: s}
	if s.Node != "" && current != nil && time.Now().Before(current.Leaf.NotAfter) {
		if found, err := g.request(ctx, credentialClient{certificate: current, roots: poolOf(current.Certificate[1:])}, r); err == nil {
			return found, nil
		}
	}
	return g.request(ctx, credentialClient{token: &g.token}, r)
}

func (g *remoteIssuer) request(ctx context.Context, a credentialClient, r credentialRequest) (*issuedCertificate, error) {
	found, from, err := a.sendToAny(ctx, g.issuerAddresses(), r)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.from = from
	return found.Grant, nil
}
