package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"time"
)

// localIssuer is the certIssuer of a node that holds the CA key.
type localIssuer struct{ *Authority }

// Identity makes the identity of a node that has the CA's directory.
func (a *Authority) Identity(ctx context.Context, s Subject, own *ExternalCert) (*Identity, error) {
	s.Roles = append([]string{caRole}, s.Roles...)
	i, err := newIdentity(ctx, &localIssuer{a}, s, own)
	if err != nil || own == nil {
		return i, err
	}
	if err := a.trust(own); err != nil {
		return nil, err
	}
	i.reread()
	return i, nil
}

func (o *localIssuer) issuerAddresses() []string { return nil }

func (o *localIssuer) issue(_ context.Context, s Subject, public []byte, _ *tls.Certificate) (*issuedCertificate, error) {
	return o.issueCertificate(s, public, time.Now())
}

// refresh reloads the directory if it has changed, and returns the keyring.
func (a *Authority) refresh() (signedKeyring, int64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.reload()
	return a.signed, a.ring.Version, err
}

// ofSecret returns a copy of the token with a secret, nil if none has it.
func (a *Authority) ofSecret(secret []byte) *TokenRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.ring.ofSecret(secret, time.Now())
	if t == nil {
		return nil
	}
	return new(*t)
}

// export returns the CA key and the keyring, for another node that issues certificates.
func (a *Authority) export() (storedAuthority, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	return storedAuthority{key, a.signed}, err
}

// adopt installs the changes of another node with the CA key. If they cannot be saved, they last until the process ends.
func (a *Authority) adopt(s storedAuthority, logger *slog.Logger) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.install(s); err != nil {
		return err
	}
	if err := a.store(nil); err != nil {
		logger.Warn("the cluster's credentials have changed, but cannot be saved on this node", "error", err)
	}
	return nil
}

// Change is an administrative request: list, create or revoke tokens, or rotate the credentials.
type Change struct {
	Do    string        `json:"do"`
	Role  Kind          `json:"role,omitempty"`  // of a new token
	Name  string        `json:"name,omitempty"`  // of the token
	Time  time.Duration `json:"time,omitempty"`  // lifetime of the new token, or grace period of the old keys
	Nodes []string      `json:"nodes,omitempty"` // of a new join token: the roles that nodes may have; none: all
}

// The values of Change.Do.
const (
	ListTokens  = "list"
	CreateToken = "create"
	RevokeToken = "revoke"
	RotateKeys  = "rotate"
)

// ChangeResult is the result of a Change.
type ChangeResult struct {
	Tokens []TokenRecord `json:"tokens,omitempty"` // the new one, or all
	Texts  []string      `json:"texts,omitempty"`  // of new tokens
	Until  time.Time     `json:"until,omitzero"`   // when the old keys expire
}

// Apply executes a change.
func (a *Authority) Apply(c *Change) (*ChangeResult, error) {
	switch c.Do {
	case CreateToken:
		t, issued, err := a.createToken(c)
		issued.Hash = nil
		return &ChangeResult{Tokens: []TokenRecord{issued}, Texts: []string{t.Text()}}, err
	case RevokeToken:
		return &ChangeResult{}, a.revokeToken(c.Name)
	case RotateKeys:
		join, admin, until, err := a.rotate(c.Time)
		return &ChangeResult{Texts: []string{join.Text(), admin.Text()}, Until: until}, err
	}
	return &ChangeResult{Tokens: a.tokens()}, nil
}

// apply is Apply for the holder of a token, whose name is logged.
func (o *localIssuer) apply(c *Change, by string, logger *slog.Logger) credentialResponse {
	changed, err := o.Apply(c)
	if err != nil {
		return errorResponse(err)
	}
	if c.Do != ListTokens {
		logger.Info("credentials changed", "do", c.Do, "token", c.Name, "role", c.Role, "by", by)
	}
	return credentialResponse{Changed: changed}
}
