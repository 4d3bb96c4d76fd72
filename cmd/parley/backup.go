package main

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/coordinator/coordserver"
	"parley/internal/artifact"
	"parley/internal/display"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// A backup is a tar file. Its first file says what it is, and the others have the names that they have
// in the data folder of a coordinator's node.
const (
	backupFile   = "parley-backup.json"
	backupFormat = 2 // with credentials; a backup without them has format 1, which older releases read
)

// backupHead is the first file of a backup.
type backupHead struct {
	Format int       `json:"format"`
	Parley string    `json:"parley"` // version
	Time   time.Time `json:"time"`
	Jobs   int       `json:"jobs"`
}

func backupCommand() *cobra.Command {
	var cluster string
	var force, credentials bool
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the jobs of a cluster and their models to a file",
		Long: `Backup saves what only the coordinator's node has: its jobs with their settings, events and reports, and
the models that the cluster keeps of them. Jobs may run meanwhile. Their parameters are in their
checkpoints, not here. parley restore makes a data folder of the file.

--credentials adds the folder security of a cluster with TLS: its certificate authority and its tokens. A
restored cluster needs them to accept the nodes and tokens of before. Whoever can read such a backup has
full control of the cluster.

Exit codes: 0 done; 1 a model or the credentials could not be copied; 2 usage, or FILE is there already; 3 cluster unreachable.`,
		Example: `  parley backup cluster.tar --cluster 127.0.0.1:7700
  parley backup cluster.tar --credentials --cluster 10.0.0.1:7700 --token @admin.token`,
		Args: takes("FILE"), ValidArgsFunction: arguments(anyFile),
	}
	clusterFlag(c, &cluster)
	c.Flags().BoolVar(&force, "force", false, "replace FILE")
	c.Flags().BoolVar(&credentials, "credentials", false, "include the certificate authority, with its private key, and the tokens")
	c.RunE = do(func(c *cobra.Command, args []string) error {
		return withCluster(c.Context(), cluster, func(ctx context.Context, cl *client.Client) error {
			d, err := newDestination(ctx, args[0], force)
			if err != nil {
				return err
			}
			defer d.end()
			if err := d.write("", func(w io.Writer) error { return backup(ctx, cl, private(w), credentials) }); err != nil {
				return exit(exitFailed, err)
			}
			return d.finish(nil)
		})
	})
	return c
}

// private has others not read a file of this machine: addresses of data may have passwords.
func private(w io.Writer) io.Writer {
	if f, ok := w.(localFile); ok {
		_ = f.Chmod(0o600) // some file systems know no rights
	}
	return w
}

// backup writes the jobs and models of a cluster as a tar file.
func backup(ctx context.Context, cl *client.Client, to io.Writer, credentials bool) error {
	s, err := cl.Status(ctx, "")
	if err != nil {
		return err
	}
	head := backupHead{Format: 1, Parley: version, Time: time.Now().UTC(), Jobs: len(s.GetJobs())}
	if credentials {
		head.Format = backupFormat
	} else if slices.ContainsFunc(s.GetMembers(), func(m *parleyv1.MemberStatus) bool { return m.GetCertificateEnds() != 0 }) {
		display.Fprintln(os.Stderr, "parley: this backup lacks the cluster's certificate authority and tokens: add --credentials, or back up the folder", node.KeysDir)
	}
	text, err := json.Marshal(head)
	if err != nil {
		return err
	}
	w := tar.NewWriter(to)
	if err := addData(w, backupFile, text); err != nil {
		return err
	}
	models, err := backupJobs(ctx, cl, w, credentials)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(models)) {
		if err := backupModel(ctx, cl, w, id, models[id]); err != nil {
			return fmt.Errorf("the model of job %s: %w", id, err)
		}
	}
	return w.Close()
}

// backupJobs adds the coordinator's files. It returns the jobs that are done according to these files,
// since more may have ended than the status has told, and for each the node that has written its model.
func backupJobs(ctx context.Context, cl *client.Client, w *tar.Writer, credentials bool) (models map[string]string, err error) {
	models = map[string]string{}
	missing := credentials
	err = cl.Backup(ctx, credentials, func(name string, data []byte) error {
		if credentials && strings.HasPrefix(name, node.KeysDir+"/") { // no job has such an id
			missing = false
			return addData(w, name, data)
		}
		if id, at, done := coordserver.DoneJob(name, data); done {
			models[id] = at
		}
		return addData(w, node.CoordinatorDir+"/"+name, data)
	})
	if err == nil && missing {
		err = errors.New("the coordinator runs a version of Parley that sends no credentials: upgrade it, or leave out --credentials and copy its folder " + node.KeysDir)
	}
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

// backupModel adds the model of a job, which it copies to a temporary folder first.
func backupModel(ctx context.Context, cl *client.Client, w *tar.Writer, id, at string) error {
	dir, err := os.MkdirTemp("", "parley-backup-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	model, err := cl.Fetch(ctx, id, at, dir, false)
	if err != nil {
		return err
	}
	for _, name := range append(slices.Sorted(maps.Keys(model.Files)), artifact.ModelFile) {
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
