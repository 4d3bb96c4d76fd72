package httpapi

import (
	"archive/tar"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"parley/internal/artifact"
)

// downloadIdleTimeout is how long a client may read nothing of a model.
const downloadIdleTimeout = time.Minute

// whyNoModel returns "" for a job that has a model.
func (j *Job) whyNoModel() string {
	switch {
	case j.Done():
		return ""
	case j.Task != "":
		return fmt.Sprintf("job %s applies a model (parley %s), and has none of its own", j.ID, j.Task)
	case j.Stream != nil:
		return fmt.Sprintf("stream job %s is %s: its published models are in its output directory", j.ID, j.Phase)
	case j.Over():
		return fmt.Sprintf("job %s is %s, and has no model: resume it to get one", j.ID, j.Phase)
	}
	return fmt.Sprintf("job %s is %s, and has no model yet: ask again when it is done", j.ID, j.Phase)
}

// model streams the model of a job as a tar archive with the directory model.
func (a *api) model(w http.ResponseWriter, q *http.Request, j *Job) {
	model, file := j.ID, j.ID+".tar"
	number := q.URL.Query().Get("version")
	if number != "" || j.Stream != nil && !j.Done() {
		v, err := j.Version(number)
		if err != nil {
			problem(w, http.StatusConflict, err.Error())
			return
		}
		model = artifact.VersionPath(j.ID, v.Version)
		file = fmt.Sprintf("%s-v%d.tar", j.ID, v.Version)
	} else if why := j.whyNoModel(); why != "" {
		problem(w, http.StatusConflict, why)
		return
	}
	out := &download{w: w, name: file}
	allowTime(w, 2*downloadIdleTimeout)
	archive := &modelArchive{tar: tar.NewWriter(out), tempDir: a.TempDir, time: j.Submitted.Truncate(time.Second)}
	defer archive.dropSpool()
	err := a.Models.FetchModel(q.Context(), model, archive.write)
	if err == nil {
		err = archive.close()
	}
	switch {
	case err != nil && out.begun:
		// Abort the connection, so that the client does not mistake a truncated archive for a complete one.
		panic(http.ErrAbortHandler)
	case err != nil:
		writeError(w, err, http.StatusServiceUnavailable)
	}
}

// allowTime lifts the time limits of short responses. Writers without deadlines need nothing.
func allowTime(w http.ResponseWriter, d time.Duration) {
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Time{})
	control.SetWriteDeadline(time.Now().Add(d))
}

// download is a response that begins with its first byte, and may take any time while the client reads.
type download struct {
	w     http.ResponseWriter
	name  string
	begun bool
}

func (d *download) Write(p []byte) (int, error) {
	if !d.begun {
		d.begun = true
		d.w.Header().Set("Content-Type", "application/x-tar")
		d.w.Header().Set("Content-Disposition", `attachment; filename="`+d.name+`"`)
	}
	allowTime(d.w, downloadIdleTimeout)
	return d.w.Write(p)
}

// modelArchive writes the pieces of a model's files as a tar. A header needs the size, so a file whose size is
// unknown is spooled to disk.
type modelArchive struct {
	tar     *tar.Writer
	tempDir string
	time    time.Time
	name    string // of the current file
	spool   *os.File
}

func (m *modelArchive) write(name string, size int64, piece []byte) (err error) {
	if name != m.name {
		if err = m.flush(); err != nil {
			return err
		}
		m.name = name
		if size > 0 {
			err = m.header(size)
		} else {
			m.spool, err = os.CreateTemp(m.tempDir, "download-")
		}
	}
	switch {
	case err != nil:
	case m.spool != nil:
		_, err = m.spool.Write(piece)
	default:
		_, err = m.tar.Write(piece)
	}
	return err
}

func (m *modelArchive) header(size int64) error {
	if !filepath.IsLocal(m.name) || filepath.Base(m.name) != m.name {
		return fmt.Errorf("the model has a file with the invalid name %.100q", m.name)
	}
	return m.tar.WriteHeader(&tar.Header{Name: artifact.ModelDir + "/" + m.name, Size: size, Mode: 0o644, ModTime: m.time})
}

func (m *modelArchive) flush() error {
	if m.spool == nil {
		return nil
	}
	defer m.dropSpool()
	size, err := m.spool.Seek(0, io.SeekCurrent)
	if err == nil {
		err = m.header(size)
	}
	if err == nil {
		_, err = io.Copy(m.tar, io.NewSectionReader(m.spool, 0, size))
	}
	return err
}

func (m *modelArchive) dropSpool() {
	if m.spool != nil {
		m.spool.Close()
		os.Remove(m.spool.Name())
		m.spool = nil
	}
}

func (m *modelArchive) close() error {
	if err := m.flush(); err != nil {
		return err
	}
	return m.tar.Close()
}
