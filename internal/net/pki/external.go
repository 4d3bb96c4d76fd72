package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"time"

	"parley/internal/param"
)

// ExternalCert names the PEM files of a certificate from an external CA (--tls-cert). A node presents it instead of the
// one that the cluster issues.
type ExternalCert struct {
	Certificate string // followed by its intermediates
	Key         string
	Authority   string // the certificates of the issuing CA

	written time.Time // modification time of the certificate last loaded
}

// load reads the certificate if its file has changed.
func (o *ExternalCert) load(i *Identity) error {
	info, err := os.Stat(o.Certificate)
	if err != nil {
		return param.Errorf(param.Invalid, "--tls-cert: %w", err)
	}
	if info.ModTime().Equal(o.written) {
		return nil
	}
	c, err := tls.LoadX509KeyPair(o.Certificate, o.Key)
	if err != nil {
		return param.Errorf(param.Invalid, "--tls-cert %s with --tls-key %s: %w", o.Certificate, o.Key, err)
	}
	if now := time.Now(); now.Before(c.Leaf.NotBefore) || now.After(c.Leaf.NotAfter) {
		return clockError("the certificate in "+o.Certificate, c.Leaf)
	}
	roots, err := o.authorities()
	if err != nil {
		return err
	}
	if err := o.check(&c, roots); err != nil {
		return err
	}
	i.presented.Store(&c)
	o.written = info.ModTime()
	return nil
}

// check verifies that other nodes will accept the certificate.
func (o *ExternalCert) check(c *tls.Certificate, authorities [][]byte) error {
	roots, between := poolOf(authorities), poolOf(c.Certificate[1:])
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if _, err := c.Leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{use}}); err != nil {
			return param.Errorf(param.Invalid, "--tls-cert %s: other nodes would reject it: %w. It must be issued by a CA in %s, for both client and server authentication", o.Certificate, err, o.Authority)
		}
	}
	return nil
}

// poolOf returns a pool of DER certificates, skipping malformed ones.
func poolOf(list [][]byte) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, der := range list {
		if c, err := x509.ParseCertificate(der); err == nil {
			pool.AddCert(c)
		}
	}
	return pool
}

// presentedIsTrusted reports whether the cluster trusts the CA of the certificate that this node presents.
func (i *Identity) presentedIsTrusted() bool {
	shown := i.presented.Load()
	chain := []*x509.Certificate{shown.Leaf}
	for _, der := range shown.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return verify(chain, i.trust.Load().roots) == nil
}

func (o *ExternalCert) authorities() (list [][]byte, err error) {
	text, err := os.ReadFile(o.Authority)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "--tls-ca: %w", err)
	}
	for b, rest := pem.Decode(text); b != nil; b, rest = pem.Decode(rest) {
		if b.Type != "CERTIFICATE" {
			continue
		}
		if _, err := x509.ParseCertificate(b.Bytes); err != nil {
			return nil, param.Errorf(param.Invalid, "--tls-ca %s: %w", o.Authority, err)
		}
		list = append(list, b.Bytes)
	}
	if len(list) == 0 {
		return nil, param.Errorf(param.Invalid, "--tls-ca %s contains no PEM certificate", o.Authority)
	}
	return list, nil
}

// trust adds an external CA to the keyring.
func (a *Authority) trust(o *ExternalCert) error {
	list, err := o.authorities()
	if err != nil {
		return err
	}
	a.mu.Lock()
	same := slices.EqualFunc(a.ring.Foreign, list, bytes.Equal)
	a.mu.Unlock()
	if same {
		return nil
	}
	return a.change(func(time.Time) (map[string]string, error) {
		a.ring.Foreign = list
		return nil, nil
	})
}
