package pki

import (
	"bytes"
	"context"
	"crypto/x509"
	"log/slog"
	"time"

	"parley/internal/param"
)

const (
	// checkInterval is how often Run polls. A timer set to the renewal time would stand still while the machine sleeps.
	checkInterval = time.Second
	// renewRetryInterval is the time between two tries to renew a certificate.
	renewRetryInterval = 10 * time.Second
	// minRefreshInterval limits the rate of refreshes that unknown tokens cause.
	minRefreshInterval = time.Second
	// pollInterval is how often a node asks the issuers for a newer keyring, even if gossip has announced none. After a
	// long absence its gossip keys may be outdated, so that it cannot read the announcements.
	pollInterval = 30 * time.Second
)

// Peer is another node as seen through gossip.
type Peer struct {
	Address string
	Version int64 // of the keyring that it has
	Keeps   bool  // it claims to hold the CA key; tokens are sent only if its certificate agrees
}

// Hooks connect an Identity to the rest of its node.
type Hooks struct {
	Peers   func() []Peer // may be nil
	Changed func()        // called at the start, and when the gossip keys or the keyring's version change
	Logger  *slog.Logger
}

// Connect sets the hooks. Call it before the identity is used.
func (i *Identity) Connect(l Hooks) {
	i.hooks = l
	if g, is := i.issuer.(*remoteIssuer); is {
		g.peers = l.Peers
	}
}

// Keeps reports whether the process holds the CA key, and therefore issues certificates.
func (i *Identity) Keeps() bool {
	_, is := i.issuer.(*localIssuer)
	return is
}

func (i *Identity) logger() *slog.Logger {
	if i.hooks.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return i.hooks.Logger
}

func (i *Identity) peers() []Peer {
	if i.hooks.Peers == nil {
		return nil
	}
	return i.hooks.Peers()
}

// Run renews the certificate and refreshes a node's keyring until ctx ends. Failures are logged and retried.
func (i *Identity) Run(ctx context.Context) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	var tried, asked time.Time
	var told []byte
	for {
		if i.trust.Load().ring != nil {
			alone := time.Since(asked) > pollInterval
			if alone {
				asked = time.Now()
			}
			i.refresh(ctx, alone)
			if state := i.keyringState(); !bytes.Equal(state, told) && i.hooks.Changed != nil {
				told = state
				i.hooks.Changed()
			}
			i.closeRevokedConns()
		}
		if i.renewalDue() && time.Since(tried) > renewRetryInterval {
			tried = time.Now()
			if err := i.renew(ctx); err != nil && ctx.Err() == nil {
				i.logger().Warn("cannot renew the certificate of this process; other nodes will reject the process once it expires", "ends", i.current.Load().Leaf.NotAfter, "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// keyringState returns a fingerprint of the state that Hooks.Changed reports on.
func (i *Identity) keyringState() []byte {
	r := i.trust.Load().ring
	return append(bytes.Join(r.gossipKeys(time.Now()), nil), time.UnixMilli(r.Version).String()...)
}

// renewalDue reports whether the certificate is past half of its lifetime, or was not issued by the newest CA.
func (i *Identity) renewalDue() bool {
	if i.external != nil {
		if err := i.external.load(i); err != nil {
			i.logger().Warn("cannot load the new certificate", "error", err)
		}
	}
	leaf := i.current.Load().Leaf
	if time.Until(leaf.NotAfter) < leaf.NotAfter.Sub(leaf.NotBefore.Add(clockSkew))/2 {
		return true
	}
	r := i.trust.Load().ring
	if r == nil {
		return false
	}
	newest, err := x509.ParseCertificate(r.Authorities[0].Certificate)
	return err == nil && !bytes.Equal(newest.SubjectKeyId, leaf.AuthorityKeyId)
}

// refreshForUnknownToken reports whether it has fetched a newer keyring. It is rate-limited, since unauthenticated
// clients trigger it.
func (i *Identity) refreshForUnknownToken(ctx context.Context) bool {
	before := i.Version()
	if i.isDue(&i.lastKeyringRequest, minRefreshInterval) {
		i.refresh(ctx, true)
	}
	return i.Version() != before
}

// refresh looks for a newer keyring in the CA's directory, on peers that have announced one and, if all is set, on the
// issuers. It also stops trusting expired CAs.
func (i *Identity) refresh(ctx context.Context, all bool) {
	i.reread()
	if all {
		for _, address := range i.issuer.issuerAddresses() {
			if err := i.fetchKeyring(ctx, address); err == nil {
				break
			}
		}
	}
	for _, p := range i.peers() {
		if p.Version > i.Version() {
			if err := i.fetchKeyring(ctx, p.Address); err != nil {
				i.logger().Debug("cannot fetch the newer keyring yet", "peer", p.Address, "error", err)
			}
		}
	}
	if k := i.trust.Load(); k.count != len(k.ring.roots(time.Now())) {
		i.adopt(&k.signed)
	}
}

// reread adopts changes in the CA's directory, if the node has it.
func (i *Identity) reread() {
	o, is := i.issuer.(*localIssuer)
	if !is {
		return
	}
	signed, version, err := o.refresh()
	if err != nil {
		i.logger().Warn("cannot read the credentials directory", "error", err)
	} else if version > i.Version() {
		i.adopt(&signed)
	}
}

func (i *Identity) adopt(s *signedKeyring) {
	if err := i.updateTrust(s, nil); err != nil {
		i.logger().Warn("cannot use the newer keyring", "error", err)
	}
}

// fetchKeyring asks a node for a newer keyring, which must be signed by a trusted CA.
func (i *Identity) fetchKeyring(ctx context.Context, address string) error {
	k := i.trust.Load()
	a := credentialClient{certificate: i.current.Load(), roots: k.roots}
	found, _, err := a.send(ctx, address, credentialRequest{Version: k.ring.Version})
	if err != nil || found.Newer == nil {
		return err
	}
	ring, err := found.Newer.verify(k.roots)
	if err != nil {
		return param.Errorf(param.Invalid, "keyring from %s: %w", address, err)
	}
	if ring.Version <= i.Version() {
		return nil
	}
	if o, is := i.issuer.(*localIssuer); is && found.Newer.Key != nil {
		if err := o.adopt(*found.Newer, i.logger()); err != nil {
			return err
		}
	}
	i.adopt(&found.Newer.signedKeyring)
	return nil
}

// isDue reports whether an interval has passed since the time in last, and if so, sets that to now.
func (i *Identity) isDue(last *time.Time, interval time.Duration) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if time.Since(*last) < interval {
		return false
	}
	*last = time.Now()
	return true
}
