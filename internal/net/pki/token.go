package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	"parley/internal/param"
)

// Kind is the role of a token.
type Kind string

// The kinds of tokens. Those of people and programs are also called roles.
const (
	Join   Kind = "join"   // makes a process a node of the cluster
	Admin  Kind = "admin"  // lets its holder do everything that commands do
	Submit Kind = "submit" // sees what Read does, starts jobs, and changes those that it has started
	Read   Kind = "read"   // sees nodes, jobs and metrics
)

// Kinds lists all kinds of tokens.
var Kinds = []Kind{Join, Admin, Submit, Read}

// secretBytes is enough that nobody guesses a token.
const secretBytes = 16

// Token is a bearer credential that is exchanged for a certificate. It consists of the hash of the cluster's
// CA certificate and a secret. It prints as its kind only, so that it never reaches a log.
type Token struct {
	kind      Kind
	authority [sha256.Size]byte
	secret    [secretBytes]byte
}

func newToken(k Kind, authority []byte) Token {
	t := Token{kind: k, authority: sha256.Sum256(authority)}
	rand.Read(t.secret[:])
	return t
}

// Text returns the token with its secret: the kind, a dash and 64 characters.
func (t Token) Text() string {
	return string(t.kind) + "-" + base64.RawURLEncoding.EncodeToString(append(t.authority[:], t.secret[:]...))
}

// String does not show the secret.
func (t Token) String() string { return string(t.kind) + " token" }

// ParseToken is the inverse of Text. Its errors do not show the text.
func ParseToken(text string) (Token, error) {
	kind, code, _ := strings.Cut(strings.TrimSpace(text), "-")
	t := Token{kind: Kind(kind)}
	if !slices.Contains(Kinds, t.kind) {
		return Token{}, param.Errorf(param.Invalid, "invalid token: tokens begin with %s-, %s-, %s- or %s-. The initial tokens are in the directory security in the first node's --data-dir", Join, Admin, Submit, Read)
	}
	b, err := base64.RawURLEncoding.DecodeString(code)
	if err != nil || len(b) != len(t.authority)+len(t.secret) {
		return Token{}, param.Errorf(param.Invalid, "the %v is malformed: it must have 64 characters after %s-, but has %d; copy the whole token", t, t.kind, len(code))
	}
	copy(t.secret[:], b[copy(t.authority[:], b):])
	return t, nil
}
