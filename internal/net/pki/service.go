package pki

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
)

// credentialProtocol is the ALPN name of the credential service. A connection carries a greeting, a request and a
// response, all in JSON.
const credentialProtocol = "parley-keys/1"

// maxCredentialMessage bounds the size of a message, in either direction.
const maxCredentialMessage = 1 << 20

// serverGreeting is the first message of the credential service.
type serverGreeting struct {
	Ask []string `json:"ask,omitempty"` // addresses of the issuers, unless this node is one
}

// credentialRequest asks for a certificate, the newest keyring, or a Change.
type credentialRequest struct {
	Secret []byte `json:"secret,omitempty"` // of a token; nodes that have a certificate need none

	Public []byte `json:"public,omitempty"` // the key that a certificate is wanted for
	Subject

	Version int64   `json:"version,omitempty"` // if set, asks for a keyring newer than this version
	Change  *Change `json:"change,omitempty"`
}

// credentialResponse has the result of a credentialRequest, or the reason for its rejection.
type credentialResponse struct {
	Refused string             `json:"refused,omitempty"`
	Kind    param.ErrorKind    `json:"kind,omitempty"` // of the refusal
	Grant   *issuedCertificate `json:"grant,omitempty"`
	// Newer is the keyring, if it is newer than the request's Version. It includes the CA's private key only if both
	// this node and the client hold the CA key.
	Newer   *storedAuthority `json:"newer,omitempty"`
	Changed *ChangeResult    `json:"changed,omitempty"`
}

func errorResponse(err error) credentialResponse {
	kind := param.KindOf(err)
	if kind == param.Unknown {
		kind = param.Invalid
	}
	return credentialResponse{Refused: err.Error(), Kind: kind}
}

func (i *Identity) serveCredentials(c *tls.Conn) error {
	var node *Subject // the client, if it is a node
	if shown := c.ConnectionState().PeerCertificates; len(shown) > 0 {
		if s := subjectOf(shown[0]); s.Node != "" {
			node = &s
		}
	}
	return i.exchange(c, node)
}

func (i *Identity) exchange(c io.ReadWriter, node *Subject) error {
	if err := json.NewEncoder(c).Encode(serverGreeting{Ask: i.issuer.issuerAddresses()}); err != nil {
		return err
	}
	var r credentialRequest
	if err := json.NewDecoder(io.LimitReader(c, maxCredentialMessage)).Decode(&r); err != nil {
		return err
	}
	return json.NewEncoder(c).Encode(i.handleRequest(&r, node))
}

func (i *Identity) handleRequest(r *credentialRequest, node *Subject) credentialResponse {
	if r.Version != 0 {
		return i.newerKeyring(r.Version, node)
	}
	o, is := i.issuer.(*localIssuer)
	if !is {
		return errorResponse(param.Errorf(param.Retryable, "this node does not issue certificates"))
	}
	if node != nil && r.Secret == nil {
		r.Subject = *node // a renewal cannot change the subject
		return o.respondWithCertificate(r)
	}
	o.refresh()
	t := o.ofSecret(r.Secret)
	switch {
	case t == nil:
		return errorResponse(param.Errorf(param.Unauthenticated, "unknown token: it has expired, was revoked, or predates a rotation; ask for a new one. The initial tokens are in the directory security in the first node's --data-dir"))
	case r.Change != nil && t.Role != Admin:
		return errorResponse(param.Errorf(param.Denied, "permission denied for the %s token %q: managing credentials and tokens requires an admin token", t.Role, t.Name))
	case r.Change != nil:
		defer i.reread() // so that this node accepts a new token at once
		return o.apply(r.Change, t.Name, i.logger())
	case t.Role == Join && r.Node == "":
		return errorResponse(param.Errorf(param.Invalid, "a join token is only for nodes: commands need the token in admin.token, or one from parley token create"))
	case t.Role != Join && r.Node != "":
		return errorResponse(param.Errorf(param.Invalid, "a node cannot join with the %s token: use the token in join.token", t.Role))
	}
	r.token, r.id = t.Name, t.id()
	if t.Nodes == nil {
		t.Nodes = NodeRoles
	}
	for _, role := range r.Roles {
		if !slices.Contains(t.Nodes, role) {
			return errorResponse(param.Errorf(param.Denied, "the token %q does not allow the node role %s: start this node with --roles %s", t.Name, role, strings.Join(t.Nodes, ",")))
		}
	}
	return o.respondWithCertificate(r)
}

func (o *localIssuer) respondWithCertificate(r *credentialRequest) credentialResponse {
	g, err := o.issueCertificate(r.Subject, r.Public, time.Now())
	if err != nil {
		return errorResponse(err)
	}
	return credentialResponse{Grant: g}
}

// newerKeyring answers a node with the keyring, if it is newer than that of the node.
func (i *Identity) newerKeyring(than int64, node *Subject) credentialResponse {
	if node == nil {
		return errorResponse(param.Errorf(param.Denied, "only nodes may fetch the cluster's keyring"))
	}
	i.reread()
	k := i.trust.Load()
	if k.ring.Version <= than {
		return credentialResponse{}
	}
	n := &storedAuthority{signedKeyring: k.signed}
	if o, is := i.issuer.(*localIssuer); is && slices.Contains(node.Roles, caRole) {
		var err error
		if *n, err = o.export(); err != nil {
			return errorResponse(err)
		}
	}
	return credentialResponse{Newer: n}
}
