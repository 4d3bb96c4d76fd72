package main

import (
	"archive/tar"
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// extract returns a file of a tar archive, which any user must be able to read.
func extract(t *testing.T, archive []byte, name string) []byte {
	t.Helper()
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := r.Next()
		if err != nil {
			t.Fatalf("the image has no %s: %v", name, err)
		}
		if strings.HasPrefix(name, h.Name) && h.Mode&0o004 == 0 {
			t.Errorf("%s has the mode %o, so the image's user cannot read it", h.Name, h.Mode)
		}
		if h.Name == name {
			data, _ := io.ReadAll(r) // the archive is in memory
			return data
		}
	}
}

func TestImage(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("scripts/image.sh needs GNU tar")
	}
	file := filepath.Join(t.TempDir(), "image.tar")
	build := exec.Command("../../scripts/image.sh", "parley:test", file)
	build.Env = append(os.Environ(), "PARLEY="+os.DevNull)
	output, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	image, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	layer := extract(t, image, "layer.tar")

	t.Run("trusts the public authorities", func(t *testing.T) {
		names := map[string]bool{}
		for block, rest := pem.Decode(extract(t, layer, "etc/ssl/certs/ca-certificates.crt")); block != nil; block, rest = pem.Decode(rest) {
			root, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				t.Fatal(err)
			}
			names[root.Subject.CommonName] = true
		}
		// These sign for S3, Cloud Storage, Azure and Let's Encrypt.
		for _, name := range []string{"Amazon Root CA 1", "GTS Root R1", "DigiCert Global Root G2", "ISRG Root X1"} {
			if !names[name] {
				t.Errorf("%s is not among the %d authorities", name, len(names))
			}
		}
	})
	t.Run("has the notices of code and data within modules", func(t *testing.T) {
		notices := extract(t, layer, "licenses/parley")
		for _, want := range []string{"Moshier", "Gene Diaz", "Savoy", "Lucene", "scikit-learn", "Martin Porter",
			"https://proxy.golang.org/github.com/hashicorp/memberlist/@v/", "ca-certificates.crt"} {
			if !bytes.Contains(notices, []byte(want)) {
				t.Errorf("the licenses do not mention %s", want)
			}
		}
	})
}
