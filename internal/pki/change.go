package pki

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
)

// gossipDelay is how long nodes have a new key of gossip before they use it.
const gossipDelay = 30 * time.Second

// change does something to the keyring, and stores it with the files that do returns. An error leaves
// all as it was.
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
		a.ring, _ = signed.verify(nil) // it was open before
	}
	return err
}

// tokenName is what names of tokens look like: they are in logs and in certificates.
var tokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]*$`)

// maxTokenName is not part of the pattern, whose repetition would be expanded at every start.
const maxTokenName = 64

// createToken makes the token that a change describes.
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
		return param.Errorf(param.Invalid, "unknown token role %q: the roles are %s", c.Role, kindList())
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

func kindList() string {
	var names []string
	for _, k := range Kinds {
		names = append(names, string(k))
	}
	return strings.Join(names, ", ")
}

// addToken makes a token.
func (a *Authority) addToken(c *Change, now time.Time) (Token, TokenRecord) {
	t := newToken(c.Role, a.ring.Authorities[0].Certificate)
	hash := sha256.Sum256(t.secret[:])
	i := TokenRecord{Name: c.Name, Role: c.Role, Created: now.UTC().Truncate(time.Second), Nodes: c.Nodes, Hash: hash[:]}
	if i.Name == "" {
		i.Name = string(i.Role) + "-" + hex.EncodeToString(hash[:3])
	}
	if c.Time > 0 {
		i.Expires = now.Add(c.Time).UTC()
	}
	a.ring.Tokens = append(a.ring.Tokens, i)
	return t, i
}

// addInitialTokens makes the tokens that are in the CA's directory.
func (a *Authority) addInitialTokens(now time.Time) (join, admin Token) {
	join, _ = a.addToken(&Change{Role: Join}, now)
	admin, _ = a.addToken(&Change{Role: Admin}, now)
	return join, admin
}

// revokeToken ends a token, and with it the certificates that its holder has got.
func (a *Authority) revokeToken(name string) error {
	return a.change(func(now time.Time) (map[string]string, error) {
		if a.ring.find(now, func(i *TokenRecord) bool { return i.Name == name }) == nil {
			return nil, param.Errorf(param.Invalid, "unknown token %q: parley token list shows the names", name)
		}
		a.ring.Tokens = slices.DeleteFunc(a.ring.Tokens, func(i TokenRecord) bool { return i.Name == name })
		return nil, nil
	})
}

// tokens lists the tokens that count, without what only nodes have to know.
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

// rotate replaces all keys, and the tokens in the CA's directory. What was there before counts
// for some time longer, in which nodes take new certificates by themselves.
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

// expireAllBy has all that there is end at some time, if it does not end before.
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

// LeastKeep is the shortest time for which old keys count beside new ones.
const LeastKeep = 2 * gossipDelay
