package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"parley/internal/net/dial"
	"parley/internal/param"
)

// handshakeError turns a failed TLS handshake with address into an error that says what to do.
func handshakeError(address string, err error) error {
	plain, invalid := tls.RecordHeaderError{}, x509.CertificateInvalidError{}
	switch {
	case errors.Is(err, ErrOtherCluster):
		return param.Errorf(param.Invalid, "the node at %s %w: use that cluster's token, or another address", address, ErrOtherCluster)
	case errors.As(err, &plain):
		return param.Errorf(param.Invalid, "the node at %s does not use TLS, so its cluster has no authentication: if that is intended, omit the token (parley logout removes a saved one) and start agents with --insecure. "+
			"A proxy in front of a node with TLS must forward TCP", address)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return clockError("the certificate of the node at "+address, invalid.Cert)
	}
	if _, unconnected := errors.AsType[*dial.ConnectError](err); unconnected {
		return param.Errorf(param.Retryable, "no response from %s: is an agent running there? (%w)", address, err)
	}
	// The packets that open a TCP connection are small, and those of the handshake are the first large ones.
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return param.Errorf(param.Retryable, "%s: the connection opens, but the TLS handshake gets no answer: the node is "+
			"suspended or overloaded, or the MTU of the interfaces is too large for the path (%w)", address, err)
	}
	// The node gives up on a stalled handshake too, and may be the first to do so.
	if errors.Is(err, io.EOF) {
		return param.Errorf(param.Retryable, "%s: the connection was closed during the TLS handshake: a proxy cannot reach "+
			"the node or, if that takes 2 s, the MTU of the interfaces is too large for the path (%w)", address, err)
	}
	return param.Errorf(param.Retryable, "%s: %w", address, err)
}

// clockError is for a certificate that is not valid now.
func clockError(whose string, c *x509.Certificate) error {
	return param.Errorf(param.Invalid, "%s is valid from %s to %s, but the clock of this machine says %s: synchronize the clocks of both machines",
		whose, c.NotBefore.UTC().Format(time.RFC3339), c.NotAfter.UTC().Format(time.RFC3339), time.Now().UTC().Format(time.RFC3339))
}

// rejectionLogInterval limits the rate at which rejected connections are logged.
const rejectionLogInterval = 10 * time.Second

// logRejection logs a rejected connection, at a limited rate. Port probes are not logged.
func (i *Identity) logRejection(from net.Addr, err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return
	}
	if !i.isDue(&i.lastRejectionLog, rejectionLogInterval) {
		return
	}
	why, plain, invalid := err.Error(), tls.RecordHeaderError{}, x509.CertificateInvalidError{}
	switch {
	case errors.As(err, &plain):
		why = "the peer does not use TLS, which this cluster requires: give it a token"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		why = clockError("its certificate", invalid.Cert).Error()
	}
	i.logger().Warn("rejected a connection", "from", from, "error", why)
}
