package runner

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"parley/node/exit"
)

// draftFile is the name of a drafted job in its output.
const draftFile = "job.yaml"

// draftMark begins the last line of a drafted job file. The checksum that follows it shows whether the user has edited
// the file.
const draftMark = "# Edit this file freely. A new draft sets it aside unless it still has the checksum "

func withChecksum(text []byte) []byte {
	return fmt.Appendf(nil, "%s%s%.6x.\n", text, draftMark, sha256.Sum256(text))
}

// saveDraft writes a drafted job. It replaces an unchanged draft, and renames any other file.
func (r *run) saveDraft(file string, text []byte) error {
	old, err := os.ReadFile(file)
	body, _, _ := bytes.Cut(old, []byte(draftMark))
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	} else if err == nil && !bytes.Equal(old, withChecksum(body)) {
		err = r.setAside(file)
	}
	if err == nil {
		err = renameio.WriteFile(file, withChecksum(text), 0o644, renameio.WithTempDir(filepath.Dir(file)))
	}
	if err != nil {
		return exit.Usagef("cannot save the job (%w): choose another directory with output=DIRECTORY", err)
	}
	return nil
}

func (r *run) setAside(file string) error {
	for i := 1; ; i++ {
		kept := filepath.Join(filepath.Dir(file), fmt.Sprintf("job.edited-%d.yaml", i))
		if _, err := os.Lstat(kept); err != nil {
			r.warnf("edits_unused", "your edits of %s are not part of this run; they are kept in %s", file, kept)
			return os.Rename(file, kept)
		}
	}
}
