package pki

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// gossipDelay is the time that a new gossip key has to reach all nodes before it becomes the primary key.
const gossipDelay = 30 * time.Second

// change lets do modify the keyring, then signs it and stores it with the files that do returns. On error it rolls back.
func (a *Authority) change(do func(now time.Time) (files map[string]string, err error)) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.reload(); err != nil {
		return err
	}
	key, signed, now := a.key, a.signed, time.Now()
	files, err := do(now)
	if err == nil {
		err = a.signKeyring(now)
	}
	if err == nil {
		err = a.store(files)
	}
	if err != nil {
		a.key, a.signed = key, signed
		a.ring, _ = signed.verify(nil) // it was verified before
	}
	return err
}

// tokenName restricts the names of tokens, which appear in logs and certificates.
var tokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]*$`)

// maxTokenName is the maximum length of a token's name. It is checked separately because a counted repetition in
// tokenName would make the regexp slower to compile at every start.
const maxTokenName = 64

func (a *Authority) createToken(c *Change) (t Token, issued TokenRecord, err error) {
	if err := c.checkToken(); err != nil {
		return t, issued, err
	}
	err = a.change(func(now time.Time) (map[string]string, error) {
		if c.Name != "" && a.ring.find(now, func(i *TokenRecord) bool { return i.Name == c.Name }) != nil {
			return nil, param.Errorf(param.Invalid, "a token named %q already exists: choose another name, or revoke the old one first", c.Name)
		}
		t, issued = a.addToken(c, now)
		return nil, nil
	})
	return t, issued, err
}

// checkToken rejects a token that nobody could use.
func (c *Change) checkToken() error {
	switch {
	case !slices.Contains(Kinds, c.Role):
		roles := strings.Join(buffer.Strings(Kinds), ", ")
		return param.Errorf(param.Invalid, "unknown token role %q: the roles are %s", c.Role, roles)
	case c.Name != "" && (len(c.Name) > maxTokenName || !tokenName.MatchString(c.Name)):
		return param.Errorf(param.Invalid, "invalid token name %.70q: use up to 64 letters, digits and . _ @ -", c.Name)
	case c.Time < 0:
		return param.Errorf(param.Invalid, "the token would have expired %v ago: give a positive lifetime", -c.Time)
	case c.Role != Join && len(c.Nodes) > 0:
		return param.Errorf(param.Invalid, "a %s token cannot have node roles: only join tokens can", c.Role)
	}
	for _, role := range c.Nodes {
		if !slices.Contains(NodeRoles, role) {
			return param.Errorf(param.Invalid, "unknown node role %q: the roles are %s", role, strings.Join(NodeRoles, ", "))
		}
	}
	return nil
}

func (a *Authority) addToken(c *Change, now time.Time) (Token, TokenRecord) {
	t := newToken(c.Role, a.ring.Authorities[0].Certificate)
	hash := sha256.Sum256(t.secret[:])
	i := TokenRecord{Name: c.Name, Role: c.Role, Created: now.UTC().Truncate(time.Second), Nodes: c.Nodes, Hash: hash[:]}
	i.Name = cmp.Or(i.Name, string(i.Role)+"-"+hex.EncodeToString(hash[:3]))
	if c.Time > 0 {
		i.Expires = now.Add(c.Time).UTC()
	}
	a.ring.Tokens = append(a.ring.Tokens, i)
	return t, i
}

// addInitialTokens creates the tokens that are stored in the CA's directory.
func (a *Authority) addInitialTokens(now time.Time) (join, admin Token) {
	join, _ = a.addToken(&Change{Role: Join}, now)
	admin, _ = a.addToken(&Change{Role: Admin}, now)
	return join, admin
}

// revokeToken revokes a token, and with it the certificates issued to its holder.
func (a *Authority) revokeToken(name string) error {
	return a.change(func(now time.Time) (map[string]string, error) {
		if a.ring.find(now, func(i *TokenRecord) bool { return i.Name == name }) == nil {
			return nil, param.Errorf(param.Invalid, "unknown token %q: parley token list shows the names", name)
		}
		a.ring.Tokens = slices.DeleteFunc(a.ring.Tokens, func(i TokenRecord) bool { return i.Name == name })
		return nil, nil
	})
}

// tokens lists the valid tokens, without their hashes.
func (a *Authority) tokens() (list []TokenRecord) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.ring.Tokens {
		if !t.ended(time.Now()) {
			t.Hash = nil
			list = append(list, t)
		}
	}
	return list
}

// rotate replaces all keys and the initial tokens. The old ones stay valid for keep, while nodes renew their certificates.
func (a *Authority) rotate(keep time.Duration) (join, admin Token, until time.Time, err error) {
	if keep < LeastKeep {
		return join, admin, until, param.Errorf(param.Invalid, "nodes need at least %v to receive the new credentials, so the old ones must stay valid that long", LeastKeep)
	}
	err = a.change(func(now time.Time) (map[string]string, error) {
		until = now.Add(keep).UTC()
		a.expireAllBy(until)
		if err := a.addCA(now, now.Add(gossipDelay)); err != nil {
			return nil, err
		}
		join, admin = a.addInitialTokens(now)
		return tokenFiles(join, admin), nil
	})
	return join, admin, until, err
}

// expireAllBy makes all CAs, gossip keys and tokens expire no later than until.
func (a *Authority) expireAllBy(until time.Time) {
	sooner := func(t *time.Time) {
		if t.IsZero() || t.After(until) {
			*t = until
		}
	}
	r := a.ring
	for i := range r.Authorities {
		sooner(&r.Authorities[i].Until)
	}
	for i := range r.Gossip {
		sooner(&r.Gossip[i].Until)
	}
	for i := range r.Tokens {
		sooner(&r.Tokens[i].Expires)
	}
}

// LeastKeep is the shortest grace period of old keys after a rotation.
const LeastKeep = 2 * gossipDelay
