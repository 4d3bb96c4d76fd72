package pki

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"parley/internal/param"
)

// The files in the CA's directory. authorityFile holds the whole state, and the others are extracts for users.
const (
	authorityFile   = "authority.json"
	certificateFile = "ca.crt"
)

// storedAuthority is the content of authorityFile.
type storedAuthority struct {
	Key []byte `json:"key"` // PKCS #8
	signedKeyring
}

// TokenFile is the file in an authority's directory that has the token of a kind.
func TokenFile(k Kind) string { return string(k) + ".token" }

// FirstToken reads the token of a kind that is in an authority's directory.
func FirstToken(dir string, k Kind) (Token, error) {
	text, err := os.ReadFile(filepath.Join(dir, TokenFile(k)))
	if err != nil {
		return Token{}, param.Errorf(param.Invalid, "credentials in %s: %w", dir, err)
	}
	return ParseToken(string(text))
}

func tokenFiles(tokens ...Token) map[string]string {
	files := map[string]string{}
	for _, t := range tokens {
		files[TokenFile(t.kind)] = t.Text() + "\n"
	}
	return files
}

// Create creates a CA in a new directory that only the user can read. life is the lifetime of the certificates that it issues.
func Create(dir string, life time.Duration) (*Authority, error) {
	if _, err := os.Lstat(dir); err == nil {
		return nil, param.Errorf(param.Invalid, "%s already exists: credentials are never overwritten. Choose another directory", dir)
	}
	if life < LeastLife {
		return nil, param.Errorf(param.Invalid, "certificates must be valid for at least %v, so that nodes can renew them in time", LeastLife)
	}
	a, join, admin, err := newAuthority(life)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return nil, param.Errorf(param.Invalid, "credentials directory: %w", err)
	}
	// The directory is renamed into place, so that it appears atomically.
	a.dir, err = os.MkdirTemp(filepath.Dir(dir), ".keys-")
	if err != nil {
		return nil, param.Errorf(param.Invalid, "credentials directory: %w", err)
	}
	defer os.RemoveAll(a.dir)
	if err := a.store(tokenFiles(join, admin)); err != nil {
		return nil, err
	}
	if err := os.Rename(a.dir, dir); err != nil {
		return nil, err
	}
	return Open(dir)
}

// store writes the authority to its directory, and some files beside it.
func (a *Authority) store(files map[string]string) error {
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(storedAuthority{key, a.signed}, "", " ")
	if err != nil {
		return err
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.ring.Authorities[0].Certificate})
	if err = a.write(certificateFile, certificate); err != nil {
		return err
	}
	for name, text := range files {
		if err := a.write(name, []byte(text)); err != nil {
			return err
		}
	}
	if err := a.write(authorityFile, text); err != nil {
		return err
	}
	info, err := os.Stat(filepath.Join(a.dir, authorityFile))
	if err == nil {
		a.modTime = info.ModTime() // so that reload does not read what was just written
	}
	return err
}

// write replaces a file atomically.
func (a *Authority) write(name string, text []byte) error {
	begun := filepath.Join(a.dir, name+".new")
	err := writeSynced(begun, text)
	if err == nil {
		err = os.Rename(begun, filepath.Join(a.dir, name))
	}
	if err != nil {
		return param.Errorf(param.Invalid, "cannot change the credentials here: %w. Change them where their directory is writable, and copy it to every node that has one", err)
	}
	return nil
}

// writeSynced writes and syncs a private file, so that a power cut after its rename cannot lose the keys.
func writeSynced(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close())
}

// Files returns the files of the CA's directory by name, as a consistent snapshot. The node must have that directory:
// see [Identity.Keeps].
func (i *Identity) Files() (map[string][]byte, error) {
	a := i.issuer.(*localIssuer)
	a.mu.Lock()
	defer a.mu.Unlock()
	files := map[string][]byte{}
	for _, name := range []string{authorityFile, certificateFile, TokenFile(Join), TokenFile(Admin)} {
		data, err := os.ReadFile(filepath.Join(a.dir, name))
		switch {
		case err == nil:
			files[name] = data
		case name == authorityFile || !errors.Is(err, fs.ErrNotExist): // users may have moved the others
			return nil, fmt.Errorf("credentials in %s: %w", a.dir, err)
		}
	}
	return files, nil
}

// Open reads the authority of a directory. The error is fs.ErrNotExist when there is no directory.
func Open(dir string) (*Authority, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	a := &Authority{dir: dir}
	return a, a.reload()
}

// reload reads the directory, if somebody else has changed it.
func (a *Authority) reload() error {
	if a.dir == "" {
		return nil
	}
	info, err := os.Stat(filepath.Join(a.dir, authorityFile))
	if err == nil && info.ModTime().Equal(a.modTime) {
		return nil
	}
	if err == nil {
		err = a.load()
	}
	if err != nil {
		return param.Errorf(param.Invalid, "credentials in %s: %w", a.dir, err)
	}
	a.modTime = info.ModTime()
	return nil
}

func (a *Authority) load() error {
	text, err := os.ReadFile(filepath.Join(a.dir, authorityFile))
	if err != nil {
		return err
	}
	var s storedAuthority
	if err := json.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("%s is corrupt: %w", authorityFile, err)
	}
	return a.install(s)
}

// install makes a key and a keyring the authority's own, unless it has newer ones.
func (a *Authority) install(s storedAuthority) error {
	ring, err := s.verify(nil)
	if err != nil {
		return fmt.Errorf("%s: %w", authorityFile, err)
	}
	key, err := x509.ParsePKCS8PrivateKey(s.Key)
	if err != nil {
		return fmt.Errorf("%s: %w", authorityFile, err)
	}
	signer, is := key.(*ecdsa.PrivateKey)
	certificate, err := x509.ParseCertificate(ring.Authorities[0].Certificate)
	if err != nil || !is || !signer.PublicKey.Equal(certificate.PublicKey) {
		return fmt.Errorf("%s is corrupt: its private key does not match its certificate", authorityFile)
	}
	if a.ring == nil || ring.Version > a.ring.Version {
		a.key, a.ring, a.signed = signer, ring, s.signedKeyring
	}
	return nil
}
