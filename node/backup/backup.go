// Package backup saves the state of a cluster's coordinator to a tar file, and restores it into a data directory.
//
// [Write] fetches the jobs, their retained models and optionally the credentials from a running cluster.
// [Restore] unpacks them for an agent that is not running. The commands parley backup and parley restore call
// them. Checkpoints are not part of a backup.
package backup

import (
	"archive/tar"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/coordinator/coordserver"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/storage/scratch"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// A backup is a tar file. Its first entry is the header, and the others have their paths in the data directory of
// a coordinator.
const (
	headerFile   = "parley-backup.json"
	latestFormat = 2
)

type header struct {
	Format int       `json:"format"`
	Parley string    `json:"parley"` // version
	Time   time.Time `json:"time"`
	Jobs   int       `json:"jobs"`
}

// Options configure Write.
type Options struct {
	Version     string       // of Parley, recorded in the header
	Credentials bool         // include the CA with its private key, and the tokens
	Warn        func(string) // receives a warning if the cluster has credentials that the backup omits
}

// Write writes a backup of a cluster. Jobs may keep running meanwhile.
func Write(ctx context.Context, cl *client.Client, to io.Writer, o Options) error {
	s, err := cl.Status(ctx, "")
	if err != nil {
		return err
	}
	head := header{Format: latestFormat, Parley: o.Version, Time: time.Now().UTC(), Jobs: len(s.GetJobs())}
	if !o.Credentials && slices.ContainsFunc(s.GetMembers(), func(m *parleyv1.MemberStatus) bool { return m.GetCertificateEnds() != 0 }) {
		o.Warn("this backup does not include the cluster's CA and tokens: add --credentials, or back up the directory " + node.KeysDir)
	}
	text, err := json.Marshal(head)
	if err != nil {
		return err
	}
	w := tar.NewWriter(to)
	if err := addData(w, headerFile, text); err != nil {
		return err
	}
	models, err := addJobs(ctx, cl, w, o.Credentials)
	if err != nil {
		return err
	}
	delivered := map[string]bool{} // the models of these may have given way on a full disk
	for _, j := range s.GetJobs() {
		delivered[j.GetJob()] = j.GetUndelivered() == "" && j.GetEnded() != 0
	}
	for _, id := range slices.Sorted(maps.Keys(models)) {
		if err := addModel(ctx, cl, w, id, models[id]); param.KindOf(err) == param.Invalid && delivered[id] {
			o.Warn(err.Error())
		} else if err != nil {
			return fmt.Errorf("the model of job %s: %w", id, err)
		}
	}
	return w.Close()
}

// addJobs adds the coordinator's files. It returns the completed jobs, each with the node that wrote its model.
// They are taken from these files, because more jobs may have completed since the status was fetched.
func addJobs(ctx context.Context, cl *client.Client, w *tar.Writer, credentials bool) (models map[string]string, err error) {
	models = map[string]string{}
	err = cl.Backup(ctx, credentials, func(name string, data []byte) error {
		if credentials && strings.HasPrefix(name, node.KeysDir+"/") { // no job has such an id
			return addData(w, name, data)
		}
		if id, at, done := coordserver.DoneJob(name, data); done {
			models[id] = at
		}
		return addData(w, node.CoordinatorDir+"/"+name, data)
	})
	return models, err
}

// addData adds a file that only its owner may read.
func addData(w *tar.Writer, name string, data []byte) error {
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Now()}); err != nil {
		return err
	}
	_, err := w.Write(data)
	return err
}

// addModel adds the model of a job, which it downloads to a temporary directory first.
func addModel(ctx context.Context, cl *client.Client, w *tar.Writer, id, at string) error {
	dir, err := os.MkdirTemp(scratch.TempDir(), "parley-backup-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	model, err := cl.Fetch(ctx, id, at, dir, false)
	if err != nil {
		return err
	}
	for _, name := range model.FileNames() {
		if err := addFile(w, filepath.Join(model.Dir(), name), node.ModelsDir+"/"+id+"/"+artifact.ModelDir+"/"+name); err != nil {
			return err
		}
	}
	return nil
}

func addFile(w *tar.Writer, path, name string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: info.Size(), ModTime: info.ModTime()}); err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return err
}
