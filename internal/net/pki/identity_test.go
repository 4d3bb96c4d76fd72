package pki

import (
	"bytes"
	"path/filepath"
	"testing"
	"time"
)

// TestHTTPSTakesRenewed: connections get the certificate that the node has got last.
func TestHTTPSTakesRenewed(t *testing.T) {
	a, err := Create(filepath.Join(t.TempDir(), "security"), DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	i, err := a.Identity(t.Context(), Subject{Node: "127.0.0.1:0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	config := i.HTTPS()
	before, _ := config.GetCertificate(nil)
	if err := i.renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	if now, err := config.GetCertificate(nil); err != nil || now == before || now != i.presented.Load() {
		t.Errorf("%v, %v", now, err)
	}
}

// TestOldAuthority: after a rotation, programs still find the way from a node's certificate to the
// authority that they know. OpenSSL goes by ids, and takes a certificate without one for self-signed.
func TestOldAuthority(t *testing.T) {
	a := create(t)
	old, err := a.certificate()
	if err != nil {
		t.Fatal(err)
	}
	if _, _, _, err := a.rotate(time.Hour); err != nil {
		t.Fatal(err)
	}
	shown, err := node(t, a).HTTPS().GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	way := parse(t, shown.Certificate[1])
	if err := way.CheckSignatureFrom(old); err != nil {
		t.Error(err)
	}
	if !bytes.Equal(way.AuthorityKeyId, old.SubjectKeyId) || !bytes.Equal(way.SubjectKeyId, shown.Leaf.AuthorityKeyId) {
		t.Errorf("%x is signed by %x, not by %x for %x", way.SubjectKeyId, way.AuthorityKeyId, old.SubjectKeyId, shown.Leaf.AuthorityKeyId)
	}
}
