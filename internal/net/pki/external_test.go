package pki

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

// externalCA is an authority that a user has.
type externalCA struct {
	dir         string
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newCompany(t *testing.T) *externalCA {
	t.Helper()
	c := &externalCA{dir: t.TempDir()}
	var err error
	if c.key, err = newKey(); err != nil {
		t.Fatal(err)
	}
	self := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Company"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, self, self, c.key.Public(), c.key)
	if err != nil {
		t.Fatal(err)
	}
	c.certificate = parse(t, der)
	c.write(t, "ca.pem", "CERTIFICATE", der)
	return c
}

func (c *externalCA) write(t *testing.T, name, kind string, der []byte) string {
	t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// give writes a certificate for some uses, and returns its files.
func (c *externalCA) give(t *testing.T, name string, uses ...x509.ExtKeyUsage) *ExternalCert {
	t.Helper()
	key, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: uses}, c.certificate, key.Public(), c.key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return &ExternalCert{Certificate: c.write(t, name+".pem", "CERTIFICATE", der), Key: c.write(t, name+".key", "PRIVATE KEY", secret), Authority: filepath.Join(c.dir, "ca.pem")}
}

var both = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}

// TestOwnCertificates: nodes with certificates of a company speak with each other, with nodes that have
// those of the cluster, and with people. A certificate that is replaced is taken.
func TestOwnCertificates(t *testing.T) {
	t.Parallel()
	c, a := newCompany(t), create(t)
	own := c.give(t, "first", both...)
	first, err := a.Identity(t.Context(), someNode, own)
	if err != nil {
		t.Fatal(err)
	}
	address := serve(t, first)
	join := tokenOf(t, a, Join)
	second, err := JoinAt(t.Context(), []string{address}, join, someNode, c.give(t, "second", both...))
	if err != nil {
		t.Fatal(err)
	}
	third, err := JoinAt(t.Context(), []string{address}, join, someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	person, err := JoinAt(t.Context(), []string{serve(t, second)}, tokenOf(t, a, Admin), Subject{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, i := range map[string]*Identity{"first": first, "second": second, "third": third, "person": person} {
		for _, to := range []*Identity{first, second, third} {
			if err := reach(t, i, serve(t, to)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if leaf := first.presented.Load().Leaf; leaf.Subject.CommonName != "first" {
		t.Errorf("the node shows %v", leaf.Subject)
	}
	before := first.presented.Load()
	c.give(t, "first", both...)
	if first.renewalDue(); first.presented.Load() == before {
		t.Error("the new certificate is not shown")
	}
}

// TestOwnRefused: what other nodes would not take is rejected at the start.
func TestOwnRefused(t *testing.T) {
	t.Parallel()
	c, other, a := newCompany(t), newCompany(t), create(t)
	good := c.give(t, "good", both...)
	foreign := *good
	foreign.Authority = filepath.Join(other.dir, "ca.pem")
	empty := *good
	empty.Authority = good.Key
	if _, err := JoinAt(t.Context(), []string{serve(t, node(t, a))}, tokenOf(t, a, Join), someNode, good); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "does not trust the CA") {
		t.Errorf("an authority that the first node does not have: %v", err)
	}
	for says, own := range map[string]*ExternalCert{
		"other nodes would reject it":           c.give(t, "web", x509.ExtKeyUsageServerAuth),
		"unknown authority":                     &foreign,
		"--tls-ca " + good.Key + " contains no": &empty,
		"--tls-cert: ":                          {Certificate: "none", Key: good.Key, Authority: good.Authority},
		"with --tls-key ":                       {Certificate: good.Certificate, Key: good.Certificate, Authority: good.Authority},
	} {
		if _, err := a.Identity(t.Context(), someNode, own); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q: %v", says, err)
		}
	}
}
