package pki

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/pbkdf2"
	"crypto/sha256"
	"time"
)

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
