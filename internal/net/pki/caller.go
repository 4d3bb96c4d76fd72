package pki

import (
	"context"
	"net"
	"slices"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// Caller is an authenticated client: a node, or the holder of a token.
type Caller struct {
	Name  string   // of the token, or the node's address
	Node  bool     // it is a node
	Roles []string // of a node, or the one of the token

	host, port string // from a node's certificate; empty for an external certificate
}

// May reports whether the caller has any of the roles.
func (c *Caller) May(roles ...string) bool {
	return slices.ContainsFunc(c.Roles, func(r string) bool { return slices.Contains(roles, r) })
}

// Is returns an error unless the node's certificate covers the address and roles that it claims.
func (c *Caller) Is(address string, roles []string) error {
	for _, r := range roles {
		if !slices.Contains(c.Roles, r) {
			return param.Errorf(param.Denied, "the certificate of node %s is not valid for the role %s", c.Name, r)
		}
	}
	host, port, err := net.SplitHostPort(address)
	if c.host != "" && (err != nil || host != c.host || c.port != "0" && port != c.port) {
		return param.Errorf(param.Denied, "the certificate of node %s is not valid for the address %s", c.Name, address)
	}
	return nil
}

type callerKey struct{}

// With returns a context that carries the caller.
func With(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller of a context. It is nil in a cluster without TLS, where everybody
// may do everything.
func CallerOf(ctx context.Context) *Caller {
	c, _ := ctx.Value(callerKey{}).(*Caller)
	return c
}

// tokenConn is the connection of a token holder. It is closed when the token expires or is revoked.
type tokenConn struct {
	*secureConn
	subject  Subject
	identity *Identity
}

// Close implements net.Conn.
func (v *tokenConn) Close() error {
	v.identity.mu.Lock()
	delete(v.identity.tokenConns, v)
	v.identity.mu.Unlock()
	return v.secureConn.Close()
}

// trackTokenConn registers the connection if its peer is a token holder.
func (i *Identity) trackTokenConn(c *secureConn) net.Conn {
	who := i.subject(c)
	if who.Node != "" {
		return c
	}
	v := &tokenConn{secureConn: c, subject: who, identity: i}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.tokenConns[v] = struct{}{}
	return v
}

func (i *Identity) subject(c *secureConn) Subject {
	return subjectOf(c.ConnectionState().PeerCertificates[0])
}

// closeRevokedConns closes the connections whose tokens have expired or were revoked.
func (i *Identity) closeRevokedConns() {
	var gone []*tokenConn
	i.mu.Lock()
	for v := range i.tokenConns {
		if i.token(v.subject) == nil {
			gone = append(gone, v)
		}
	}
	i.mu.Unlock()
	for _, v := range gone {
		_ = v.Close()
	}
}

// RolesOf returns the roles of the node at the other end of a connection that Client has returned.
func RolesOf(conn net.Conn) []string {
	c, is := conn.(*secureConn)
	if !is {
		return nil
	}
	return subjectOf(c.ConnectionState().PeerCertificates[0]).Roles
}

// token returns the record of a subject's token, or nil if it has expired or was revoked.
func (i *Identity) token(s Subject) *TokenRecord {
	return i.trust.Load().ring.find(time.Now(), func(t *TokenRecord) bool { return t.Name == s.token && t.id() == s.id })
}

// Caller identifies the peer of a connection that Server has returned.
func (i *Identity) Caller(ctx context.Context, conn net.Conn) (*Caller, error) {
	if c, is := conn.(*secureConn); is {
		s := i.subject(c)
		caller := &Caller{Name: s.Node, Node: true, Roles: slices.DeleteFunc(s.Roles, func(r string) bool { return r == caRole })}
		if !s.foreign {
			caller.host, caller.port, _ = net.SplitHostPort(s.Node)
		}
		return caller, nil
	}
	v, is := conn.(*tokenConn)
	if !is {
		return nil, param.Errorf(param.Denied, "the connection is not encrypted")
	}
	find := func() *TokenRecord { return i.token(v.subject) }
	caller, err := i.authenticate(ctx, find)
	// The CA has issued a certificate for this token, so it may only be too new for a node that has refreshed a moment ago.
	if err != nil && !i.Keeps() && find() == nil && clock.Sleep(ctx, minRefreshInterval) {
		return i.authenticate(ctx, find)
	}
	return caller, err
}

// Holder authenticates a token and returns its holder.
func (i *Identity) Holder(ctx context.Context, text string) (*Caller, error) {
	t, err := ParseToken(text)
	if err != nil {
		return nil, param.Errorf(param.Unauthenticated, "%w", err)
	}
	return i.authenticate(ctx, func() *TokenRecord { return i.trust.Load().ring.ofSecret(t.secret[:], time.Now()) })
}

// authenticate looks up a token. An unknown one may be new, so it refreshes the keyring and tries again.
func (i *Identity) authenticate(ctx context.Context, find func() *TokenRecord) (*Caller, error) {
	t := find()
	if t == nil && i.refreshForUnknownToken(ctx) {
		t = find()
	}
	if t != nil && t.Role == Join {
		return nil, param.Errorf(param.Unauthenticated, "a join token is only for nodes: use the token in admin.token, or create one with parley token create")
	}
	if t == nil {
		return nil, param.Errorf(param.Unauthenticated, "the token has expired, was revoked, or belongs to another cluster: an administrator can create a new one with parley token create")
	}
	return &Caller{Name: t.Name, Roles: []string{string(t.Role)}}, nil
}
