package launch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"parley/internal/param"
)

func TestSecretFile(t *testing.T) {
	parent := t.TempDir()
	s, r := Secret{Dir: filepath.Join(parent, "runs", "out")}, Rank{Port: "9", step: "42.0"}
	text, remove, err := s.publish(r, []string{"a"})
	must(t, err)
	same(t, "the files", entries(s.Dir), []string{".parley-secret-9-42.0"})
	again, _, err := s.publish(r, []string{"b", "c"})
	must(t, err)
	read, addresses, err := s.read(r)
	must(t, err)
	same(t, "the secret after a restart", []string{again, read}, []string{text, text})
	same(t, "the addresses", addresses, []string{"b", "c"})
	_, _, err = s.read(Rank{Port: "9", step: "42.1"})
	same(t, "another step finds none", errors.Is(err, fs.ErrNotExist), true)
	remove()
	same(t, "what is left", entries(parent), nil)
	_, err = os.Stat(parent)
	must(t, err)

	next, remove, err := s.publish(r, nil)
	must(t, err)
	remove()
	same(t, "the next secret is new and long", next != text && len(next) > 20, true)
	s.Text = "given"
	text, _, _ = s.publish(r, nil)
	same(t, "a given secret", text, "given")
	same(t, "its files", entries(parent), nil)
	wantInvalid(t, Secret{Dir: "s3://bucket"}.check(), "needs a secret")
	must(t, Secret{Text: "given", Dir: "s3://bucket"}.check())
}

func TestUnsafeSecretIsRefused(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"readable": func(path string) error { return os.Chmod(path, 0o640) },
		"empty":    func(path string) error { return os.Truncate(path, 0) },
		"foreign":  func(path string) error { return os.Chown(path, 1, 1) },
		"link": func(path string) error {
			return errors.Join(os.Rename(path, path+"2"), os.Symlink(path+"2", path))
		},
	} {
		s, r := Secret{Dir: t.TempDir()}, Rank{Port: "9"}
		must(t, os.WriteFile(s.file(r), []byte("text\n"), 0o600))
		if spoil(s.file(r)) != nil && name == "foreign" {
			continue // only root can give a file away
		}
		_, _, err := s.read(r)
		wantInvalid(t, err, SecretVariable)
		_, _, err = s.publish(r, nil)
		wantInvalid(t, err, SecretVariable)
	}
}

// A rank stops waiting for the file only when rank 0 has been listening for a while.
func TestSecretThatIsNotShared(t *testing.T) {
	first := occupy(t)
	f := &follower{rank: Rank{Port: strconv.Itoa(first.Port)}, secret: Secret{Dir: t.TempDir()}, first: first.String(),
		settings: Settings{Within: time.Hour, Ports: Ports{1, 2}}}
	same(t, "in a range of ports", param.KindOf(f.readSecret(t.Context())), param.Retryable)
	same(t, "a listener there proves nothing", f.answered.IsZero(), true)
	f.settings.Ports = Ports{}
	same(t, "at first", param.KindOf(f.readSecret(t.Context())), param.Retryable)
	same(t, "rank 0 has answered", !f.answered.IsZero(), true)
	f.answered = f.answered.Add(-sharingDelay - 1)
	wantInvalid(t, f.readSecret(t.Context()), "it has no secret")
}
