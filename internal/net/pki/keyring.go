package pki

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Keyring is the security state that all nodes share: CAs, gossip keys and tokens. It is replaced as a whole
// by a higher version.
type Keyring struct {
	Version     int64         `json:"version"`     // creation time in Unix milliseconds, strictly increasing
	Life        time.Duration `json:"life"`        // of certificates
	Authorities []trustedCA   `json:"authorities"` // the newest first: it signs certificates and the keyring
	Foreign     [][]byte      `json:"foreign,omitempty"`
	Gossip      []gossipKey   `json:"gossip"` // the newest first
	Tokens      []TokenRecord `json:"tokens"`
}

// trustedCA is a CA whose certificates are accepted.
type trustedCA struct {
	Certificate []byte    `json:"certificate"`     // self-signed
	Cross       []byte    `json:"cross,omitempty"` // cross-signed by the previous CA, for peers that trust only that one
	Until       time.Time `json:"until,omitzero"`  // zero for the newest
}

// gossipKey encrypts gossip. It is distributed ahead of From, when it becomes the primary key.
type gossipKey struct {
	Key   []byte    `json:"key"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until,omitzero"`
}

// TokenRecord is a token as the nodes store it, without its secret.
type TokenRecord struct {
	Name    string    `json:"name"` // unique
	Role    Kind      `json:"role"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
	Nodes   []string  `json:"nodes,omitempty"`  // for a join token, the roles that it allows a node; nil allows all
	Hash    []byte    `json:"hash,omitempty"`   // SHA-256 of the secret
}

// id distinguishes tokens that reuse a name.
func (t *TokenRecord) id() string { return hex.EncodeToString(t.Hash[:8]) }

func (t *TokenRecord) ended(now time.Time) bool { return passed(t.Expires, now) }

func passed(until, now time.Time) bool { return !until.IsZero() && !now.Before(until) }

// find returns the first unexpired token that matches, or nil.
func (r *Keyring) find(now time.Time, is func(*TokenRecord) bool) *TokenRecord {
	for i := range r.Tokens {
		if t := &r.Tokens[i]; is(t) && !t.ended(now) {
			return t
		}
	}
	return nil
}

// ofSecret returns the token with a secret. It compares hashes, so its timing reveals nothing of the secret.
func (r *Keyring) ofSecret(secret []byte, now time.Time) *TokenRecord {
	hash := sha256.Sum256(secret)
	return r.find(now, func(t *TokenRecord) bool { return bytes.Equal(t.Hash, hash[:]) })
}

// prune removes expired CAs, keys and tokens.
func (r *Keyring) prune(now time.Time) {
	r.Authorities = slices.DeleteFunc(r.Authorities, func(a trustedCA) bool { return passed(a.Until, now) })
	r.Gossip = slices.DeleteFunc(r.Gossip, func(k gossipKey) bool { return passed(k.Until, now) })
	r.Tokens = slices.DeleteFunc(r.Tokens, func(t TokenRecord) bool { return t.ended(now) })
}

// gossipKeys returns the valid keys, primary first.
func (r *Keyring) gossipKeys(now time.Time) (list [][]byte) {
	using := slices.IndexFunc(r.Gossip, func(k gossipKey) bool { return !now.Before(k.From) })
	for i, k := range r.Gossip {
		switch {
		case i == using:
			list = slices.Insert(list, 0, k.Key)
		case !passed(k.Until, now):
			list = append(list, k.Key)
		}
	}
	return list
}

// chain returns the certificates that link the newest CA to each earlier one.
func (r *Keyring) chain() (list [][]byte) {
	for _, a := range r.Authorities {
		if a.Cross != nil {
			list = append(list, a.Cross)
		}
		list = append(list, a.Certificate)
	}
	return list
}

// roots returns the certificates of the trusted CAs.
func (r *Keyring) roots(now time.Time) (list [][]byte) {
	for _, a := range r.Authorities {
		if !passed(a.Until, now) {
			list = append(list, a.Certificate)
		}
	}
	return append(list, r.Foreign...)
}

// signedKeyring is a serialized Keyring with its signature.
type signedKeyring struct {
	Ring      []byte `json:"ring"` // JSON
	Signature []byte `json:"signature"`
}

func (r *Keyring) sign(key *ecdsa.PrivateKey) (signedKeyring, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return signedKeyring{}, err
	}
	hash := sha256.Sum256(text)
	signature, err := ecdsa.SignASN1(rand.Reader, key, hash[:])
	return signedKeyring{text, signature}, err
}

// verify checks the signature and returns the keyring. Its signer must be one of known, or cross-signed by
// one. With nil, any signer is accepted.
func (s signedKeyring) verify(known *x509.CertPool) (*Keyring, error) {
	r := &Keyring{}
	if err := json.Unmarshal(s.Ring, r); err != nil || len(r.Authorities) == 0 || len(r.Gossip) == 0 {
		return nil, errors.New("the keyring is corrupt")
	}
	signer, err := x509.ParseCertificate(r.Authorities[0].Certificate)
	if err != nil {
		return nil, err
	}
	hash, key := sha256.Sum256(s.Ring), signer.PublicKey
	if public, is := key.(*ecdsa.PublicKey); !is || !ecdsa.VerifyASN1(public, hash[:], s.Signature) {
		return nil, errors.New("the keyring's signature is invalid")
	}
	if known == nil {
		return r, nil
	}
	between := x509.NewCertPool()
	var vouched []*x509.Certificate
	for _, der := range r.chain() {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		between.AddCert(c)
		if bytes.Equal(c.RawSubjectPublicKeyInfo, signer.RawSubjectPublicKeyInfo) {
			vouched = append(vouched, c)
		}
	}
	for _, c := range vouched {
		if _, err = c.Verify(x509.VerifyOptions{Roots: known, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}); err == nil {
			return r, nil
		}
	}
	return nil, fmt.Errorf("the keyring is signed by an unknown CA: %w", err)
}
