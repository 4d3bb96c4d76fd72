package versions

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"

	"parley/internal/artifact"
	"parley/internal/param"
)

// Entry is a model on this machine, with what is stored beside it in a version or in the rejected directory.
type Entry struct {
	Model  *artifact.Model
	Report *artifact.Report
	// Logs is the directory that has its logFiles, or "". A stream has none, since its log goes on after a publication.
	Logs string
}

// logFiles are the files of a job's output that describe the run of one model, apart from the report.
var logFiles = []string{artifact.JobFile, artifact.EventsFile, artifact.QuarantineFile, artifact.FoldsFile}

// logFile returns the path of one of the entry's logs, or "" if it has none of that name. A symbolic link does not count,
// since a job on a shared node could use one to have a file copied that it may not read.
func (e Entry) logFile(name string) (string, error) {
	if e.Logs == "" {
		return "", nil
	}
	file := filepath.Join(e.Logs, name)
	info, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return "", nil
	}
	const readable = 4
	if errors.Is(syscall.Access(file, readable), fs.ErrPermission) { // another user's rows do not go with the model
		return "", nil
	}
	return file, err
}

// copyTo copies the model and the logs of an entry to the directory model in a new directory, and returns the copy. It
// fails if another model has replaced that of the entry since it was opened.
func (e Entry) copyTo(dir string) (Entry, error) {
	model, err := copyModel(dir, e.Model)
	found := model
	if err != nil { // the copy may have got files of two models
		found, _ = artifact.Open(e.Model.Dir())
	}
	if found != nil && found.Identity() != e.Model.Identity() {
		return e, param.Errorf(param.Retryable, "another model has replaced %s while it was copied: run the command again",
			e.Model.Dir())
	}
	if err != nil {
		return e, err
	}
	copied := Entry{Model: model, Report: e.Report}
	for _, name := range logFiles {
		file, err := e.logFile(name)
		if err == nil && file != "" {
			copied.Logs = model.Dir()
			err = copyLog(copied.Logs, file)
		}
		if err != nil {
			return e, err
		}
	}
	return copied, nil
}

// copyLog copies one of the logFiles to a directory, atomically. Only the owner may read the copy of a quarantine, which
// has the user's rows.
func copyLog(dir, file string) error {
	name := filepath.Base(file)
	temp, err := renameio.TempFile(dir, filepath.Join(dir, name))
	if err != nil {
		return err
	}
	defer temp.Cleanup()
	if name != artifact.QuarantineFile {
		err = shareAs(temp.File, file)
	}
	if err := errors.Join(err, copyFile(temp, file)); err != nil {
		return err
	}
	return temp.CloseAtomicallyReplace()
}

// shareAs gives a copy the permissions of its original.
func shareAs(copied *os.File, original string) error {
	info, err := os.Stat(original)
	if err == nil {
		_ = copied.Chmod(info.Mode().Perm()) // some file systems have no permissions
	}
	return err
}

// copyModel replaces the model in a local output.
func copyModel(output string, model *artifact.Model) (*artifact.Model, error) {
	return artifact.Receive(output, true, func(create func(name string) (io.WriteCloser, error)) error {
		for _, name := range model.FileNames() {
			to, err := create(name)
			if err != nil {
				return err
			}
			if err := errors.Join(copyFile(to, filepath.Join(model.Dir(), name)), to.Close()); err != nil {
				return err
			}
		}
		return nil
	})
}

func copyFile(to io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	_, err = io.Copy(to, f)
	return err
}

// contentOf returns a function for Store.Write that copies a local file.
func contentOf(file string) func(io.Writer) error {
	return func(w io.Writer) error { return copyFile(w, file) }
}
