package artifact

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

type creator = func(name string) (io.WriteCloser, error)

// copyFrom copies files of a folder, up to limit bytes of each.
func copyFrom(dir string, limit int, names ...string) func(creator) error {
	return func(create creator) error {
		for _, name := range names {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return err
			}
			file, err := create(name)
			if err != nil {
				return err
			}
			_, err = file.Write(text[:min(limit, len(text))])
			if err := errors.Join(err, file.Close()); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestReceive(t *testing.T) {
	source := mustSave(t, t.TempDir(), 0.25, false)
	fill := copyFrom(source.Dir(), 1<<20, ParamsFile, ModelFile)
	output := filepath.Join(t.TempDir(), "runs", "x")
	m, err := Receive(output, false, fill)
	if err != nil {
		t.Fatal(err)
	}
	if m.SHA256() != source.SHA256() || m.Dir() != filepath.Join(output, ModelDir) {
		t.Error(m.SHA256(), m.Dir())
	}
	if diff := cmp.Diff(tree(t, source.Dir()), tree(t, m.Dir())); diff != "" {
		t.Errorf("files (-source +copy):\n%s", diff)
	}
	if _, err := Receive(output, false, fill); param.KindOf(err) != param.Invalid {
		t.Errorf("%v, want an invalid error", err)
	}
	if _, err := Receive(output, true, fill); err != nil {
		t.Error(err)
	}
}

func TestLink(t *testing.T) {
	root := t.TempDir()
	first, second, output := filepath.Join(root, "first"), filepath.Join(root, "second"), filepath.Join(root, "runs", "x")
	source := mustSave(t, first, 0.25, false)
	mustSave(t, second, 0.5, false)
	m, err := Link(first, output, false)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(tree(t, source.Dir()), tree(t, m.Dir())); diff != "" || m.Dir() != filepath.Join(output, ModelDir) {
		t.Errorf("%s has (-source +link):\n%s", m.Dir(), diff)
	}
	if _, err := Link(second, output, false); param.KindOf(err) != param.Invalid {
		t.Errorf("%v, want an invalid error", err)
	}
	if again, err := Link(second, output, true); err != nil || again.SHA256() == m.SHA256() {
		t.Errorf("not replaced, %v", err)
	}
	for _, whole := range []string{first, second, output} {
		if _, err := Verify(whole); err != nil {
			t.Error(err)
		}
	}
}

// TestLinkFar: on another file system, all is as it was.
func TestLinkFar(t *testing.T) {
	far, err := os.MkdirTemp("/dev/shm", "parley-")
	if err != nil {
		t.Skip("no second file system: ", err)
	}
	defer os.RemoveAll(far)
	mustSave(t, far, 0.25, false)
	root := t.TempDir()
	if _, err = Link(far, filepath.Join(root, "x"), false); err == nil {
		t.Skip("/dev/shm is no other file system")
	}
	var link *os.LinkError
	if _, lost := Verify(far); !errors.As(err, &link) || lost != nil || len(tree(t, root)) != 0 {
		t.Errorf("%v, then %v and %v", err, lost, tree(t, root))
	}
}

func TestFailedReceiveLeavesNothing(t *testing.T) {
	dir, other := mustSave(t, t.TempDir(), 0.25, false).Dir(), mustSave(t, t.TempDir(), 0.5, false).Dir()
	mixed := func(create creator) error {
		return errors.Join(copyFrom(other, 1<<20, ParamsFile)(create), copyFrom(dir, 1<<20, ModelFile)(create))
	}
	for name, test := range map[string]struct {
		fill func(creator) error
		want param.ErrorKind
	}{
		"cut off":      {func(creator) error { return param.Errorf(param.Retryable, "connection lost") }, param.Retryable},
		"nothing":      {func(creator) error { return nil }, param.Invalid},
		"one file":     {copyFrom(dir, 1<<20, ModelFile), param.Corrupt},
		"half of each": {copyFrom(dir, 100, ParamsFile, ModelFile), param.Corrupt},
		"other values": {mixed, param.Corrupt},
		"a path":       {func(create creator) error { _, err := create("../x"); return err }, param.Unknown},
		"a name twice": {copyFrom(dir, 1<<20, ModelFile, ModelFile), param.Unknown},
	} {
		root := t.TempDir()
		if _, err := Receive(filepath.Join(root, "x"), false, test.fill); err == nil || param.KindOf(err) != test.want {
			t.Errorf("%s: %v (%v), want %v", name, err, param.KindOf(err), test.want)
		}
		if got := tree(t, root); len(got) != 0 {
			t.Errorf("%s: left %v", name, got)
		}
	}
}

// TestEarlyFiles: a file that has arrived early stands in only for one with the same content.
func TestEarlyFiles(t *testing.T) {
	source, other := mustSave(t, t.TempDir(), 0.25, false).Dir(), mustSave(t, t.TempDir(), 0.5, false).Dir()
	for from, valid := range map[string]bool{source: true, other: false} {
		output := t.TempDir()
		early, err := (*EarlyFiles)(nil).Add(output, copyFrom(from, 1<<20, ParamsFile))
		if err != nil {
			t.Fatal(err)
		}
		_, err = early.Receive(output, false, copyFrom(source, 1<<20, ModelFile))
		early.Discard()
		want := map[string]string{}
		if valid {
			want = tree(t, filepath.Dir(source))
		}
		if diff := cmp.Diff(want, tree(t, output)); diff != "" || (err == nil) != valid {
			t.Errorf("error %v; files (-want +got):\n%s", err, diff)
		}
	}
}
