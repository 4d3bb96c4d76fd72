// Package pki provides TLS and authentication for a cluster. The main types are Authority, the certificate
// authority (CA) that the first node creates in its credentials directory, and Identity, the certificate and
// trust store of a process. An Identity wraps connections in mutual TLS 1.3, and is the Security of rpc.TCP.
//
// Every node holds the Keyring: the trusted CAs, the gossip encryption keys and the issued tokens. Nodes with
// the CA key change and sign it, and the others fetch the newest version from their peers (refresh.go).
// Credentials can therefore be rotated and tokens revoked while the cluster runs.
//
// A process without a certificate exchanges a Token for one, over a separate protocol on the same port
// (service.go, client.go). The token pins the cluster's CA, so the process authenticates the cluster before it
// reveals the secret. Nodes with the CA key issue certificates, and the others redirect to them.
//
// Identity and Authority are safe for concurrent use.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"time"
)

const (
	// DefaultLife is how long a certificate is valid. It is renewed halfway through, so a cluster keeps working for
	// days while no node that issues certificates is reachable.
	DefaultLife = 7 * 24 * time.Hour
	// LeastLife gives a node time to renew its certificate before it ends.
	LeastLife = time.Minute
	// clockSkew is how far behind the clock of another machine may be.
	clockSkew = time.Hour
	// authorityLife is how long the authority itself is valid.
	authorityLife = 10 * 365 * 24 * time.Hour
)

func newKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }
