package launch

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/google/renameio/v2"

	"parley/internal/param"
	"parley/internal/storage/claim"
)

// SecretVariable is the environment variable that gives Secret.Text.
const SecretVariable = "PARLEY_SECRET"

// Secret says where the ranks get the secret from which they derive their credentials.
type Secret struct {
	Text string
	// Dir is used if Text is empty. Rank 0 writes a random secret into a file there, so all ranks must share it.
	Dir string
}

const secretAdvice = "give all ranks the same random text in " + SecretVariable

// check returns an error if there is no way to get a secret.
func (s Secret) check() error {
	if s.Text == "" && (s.Dir == "" || strings.Contains(s.Dir, "://")) {
		return param.Errorf(param.Invalid, "env:// needs a secret, and the ranks share no output directory to keep one in: %s", secretAdvice)
	}
	return nil
}

func (s Secret) file(r Rank) string { return filepath.Join(s.Dir, ".parley-secret-"+r.cluster()) }

// publish returns the secret of rank 0. If the file is used, it writes the secret there, with rank 0's addresses.
// remove deletes the file, and the directories that were created for it if they are empty. A secret that an earlier
// rank 0 has left is used again, since other ranks may have read it already.
func (s Secret) publish(r Rank, addresses []string) (text string, remove func(), err error) {
	if s.Text != "" {
		return s.Text, func() {}, nil
	}
	existing := claim.ExistingDir(s.Dir)
	dismiss := func() {}
	remove = func() {
		os.Remove(s.file(r))
		dismiss()
		for dir := filepath.Clean(s.Dir); dir != existing; dir = filepath.Dir(dir) {
			os.Remove(dir)
		}
	}
	if text, _, err = s.read(r); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return text, remove, err
	}
	left := text != ""
	content := cmp.Or(text, rand.Text()) + "\n" + strings.Join(addresses, " ")
	if err = os.MkdirAll(s.Dir, 0o755); err == nil {
		err = renameio.WriteFile(s.file(r), []byte(content), 0o600,
			renameio.WithTempDir(s.Dir), renameio.WithStaticPermissions(0o600))
	}
	if err != nil {
		err = param.Errorf(param.Invalid, "cannot write a secret for the other ranks: %w: %s", err, secretAdvice)
	} else if !left { // a file that was there may belong to a launch that still runs
		dismiss = startWatchdog(s.file(r))
		text, _, err = s.read(r) // some file systems ignore permissions
	}
	if err != nil {
		remove()
	}
	return text, remove, err
}

// read returns the secret and the addresses in its file. The error is fs.ErrNotExist if rank 0 has not written that.
func (s Secret) read(r Rank) (secret string, addresses []string, err error) {
	if s.Text != "" {
		return s.Text, nil, nil
	}
	if dir, err := os.Open(claim.ExistingDir(s.Dir)); err == nil {
		dir.Close() // opening a directory makes NFS forget that a file was missing from it
	}
	f, err := os.OpenFile(s.file(r), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	var info fs.FileInfo
	var text []byte
	if err == nil {
		defer f.Close() // it was only read
		info, err = f.Stat()
	}
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(f, 1<<16))
	}
	if err != nil {
		return "", nil, param.Errorf(param.Invalid, "cannot read the secret: %w: %s", err, secretAdvice)
	}
	secret, rest, _ := strings.Cut(string(text), "\n")
	if secret == "" || info.Mode() != 0o600 || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return "", nil, param.Errorf(param.Invalid, "%s is not a secret that only this user can read: remove it, or %s",
			f.Name(), secretAdvice)
	}
	return secret, strings.Fields(rest), nil
}
