package pki

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"sync"
	"time"
)

// Authority is the cluster's CA. It issues certificates and changes the Keyring. Whoever can read its
// directory controls the cluster.
type Authority struct {
	dir string // empty for an Authority from Derive

	mu      sync.Mutex // guards what follows
	key     *ecdsa.PrivateKey
	ring    *Keyring
	signed  signedKeyring
	modTime time.Time // of the keyring file when it was last read
}

func newAuthority(life time.Duration) (a *Authority, join, admin Token, err error) {
	a = &Authority{ring: &Keyring{Life: life}}
	now := time.Now()
	if err = a.addCA(now, now); err != nil {
		return nil, join, admin, err
	}
	join, admin = a.addInitialTokens(now)
	return a, join, admin, a.signKeyring(now)
}

// addCA creates a new CA key, cross-signed by the previous one, which issues certificates from now on. It also
// adds a gossip key that is used from the given time.
func (a *Authority) addCA(now, gossip time.Time) error {
	key, err := newKey()
	if err != nil {
		return err
	}
	secret := make([]byte, gossipBytes)
	rand.Read(secret)
	return a.addKeys(key, secret, now, gossip)
}

// addKeys is addCA with given keys.
func (a *Authority) addKeys(key *ecdsa.PrivateKey, secret []byte, now, gossip time.Time) (err error) {
	self := &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"Parley"}}, NotBefore: now.Add(-clockSkew), NotAfter: now.Add(authorityLife),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}
	next := trustedCA{}
	if next.Certificate, err = x509.CreateCertificate(rand.Reader, self, self, key.Public(), key); err != nil {
		return err
	}
	if a.key != nil {
		before, err := a.certificate()
		if err != nil {
			return err
		}
		// All of a cluster's CAs have the same subject name. Without this key ID, OpenSSL would take the cross-signed
		// certificate for a self-signed one.
		self.AuthorityKeyId = before.SubjectKeyId
		if next.Cross, err = x509.CreateCertificate(rand.Reader, self, before, key.Public(), a.key); err != nil {
			return err
		}
	}
	a.key = key
	a.ring.Authorities = append([]trustedCA{next}, a.ring.Authorities...)
	a.ring.Gossip = append([]gossipKey{{Key: secret, From: gossip}}, a.ring.Gossip...)
	return nil
}

// gossipBytes selects AES-256.
const gossipBytes = 32

func (a *Authority) certificate() (*x509.Certificate, error) {
	return x509.ParseCertificate(a.ring.Authorities[0].Certificate)
}

func (a *Authority) signKeyring(now time.Time) (err error) {
	a.ring.prune(now)
	a.ring.Version = max(a.ring.Version+1, now.UnixMilli())
	a.signed, err = a.ring.sign(a.key)
	return err
}

// issuedCertificate is a new certificate with its chain, the trusted roots and, for nodes, the keyring.
type issuedCertificate struct {
	Certificate []byte         `json:"certificate"` // X.509
	Chain       [][]byte       `json:"chain"`       // intermediate certificates
	Roots       [][]byte       `json:"roots"`       // trusted CA certificates
	Ring        *signedKeyring `json:"ring,omitempty"`
}

// issueCertificate issues a certificate for a public key (PKIX). Nodes also get the keyring.
func (a *Authority) issueCertificate(s Subject, public []byte, now time.Time) (*issuedCertificate, error) {
	key, err := x509.ParsePKIXPublicKey(public)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	certificate, err := a.certificate()
	if err != nil {
		return nil, err
	}
	g := &issuedCertificate{Chain: a.ring.chain(), Roots: a.ring.roots(now)}
	if s.Node != "" {
		g.Ring = new(a.signed) // a copy, since it is read without the lock
	}
	g.Certificate, err = x509.CreateCertificate(rand.Reader, s.template(now, a.ring.Life), certificate, key, a.key)
	return g, err
}

// stretchRounds makes each guess at a secret cost about a twentieth of a second. Anyone who reaches a node can get the
// CA's public key, and try guesses against it offline.
const stretchRounds = 100_000

// Derive returns a CA that exists only in memory, and whose keys follow from a secret. Processes that derive it from
// the same secret and the same cluster name trust each other without a token. Its keyring cannot be changed.
func Derive(secret, cluster string) (*Authority, error) {
	seed, err := pbkdf2.Key(sha256.New, secret, []byte("parley cluster "+cluster), stretchRounds, sha256.Size)
	if err != nil {
		return nil, err
	}
	keys, err := hkdf.Expand(sha256.New, seed, "CA, gossip and admin", 3*sha256.Size)
	if err != nil {
		return nil, err
	}
	private, gossip, admin := keys[:sha256.Size], keys[sha256.Size:2*sha256.Size], keys[2*sha256.Size:]
	private[0] &= 0x7f // a private key must be below the order of the curve, which is just under 2^256
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), private)
	if err != nil {
		return nil, err
	}
	// The record of the admin token has a hash but no secret, so only Admin can act as its holder.
	a := &Authority{ring: &Keyring{Version: 1, Life: DefaultLife, Tokens: []TokenRecord{{Name: string(Admin), Role: Admin, Hash: admin}}}}
	if err := a.addKeys(key, gossip, time.Now(), time.Time{}); err != nil {
		return nil, err
	}
	a.signed, err = a.ring.sign(key)
	return a, err
}

// Admin returns the identity of an administrator of the cluster. The CA must be from Derive.
func (a *Authority) Admin(ctx context.Context) (*Identity, error) {
	t := &a.ring.Tokens[0]
	return newIdentity(ctx, &localIssuer{a}, Subject{token: t.Name, id: t.id()}, nil)
}
