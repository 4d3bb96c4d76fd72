package main

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"parley/node/backup"
	"parley/node/client"
	"parley/node/exit"
)

func backupCommand() *cobra.Command {
	var force bool
	o := backup.Options{Version: version, Warn: printNote}
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up a cluster's jobs and their models to a file",
		Long: `Backup saves the state that only the coordinator has: its jobs, with their settings, events and
reports, and the models that the cluster retains for them. Jobs can keep running during a backup;
their parameters are in their checkpoints, which are not included. parley restore turns the file
into a data directory.

--credentials adds the security directory of a cluster with TLS, which holds its CA and tokens. A
restored cluster needs them to accept the existing nodes and tokens. Anyone who can read such a
backup has full control of the cluster.

Exit codes: 0 success; 1 a model or the credentials could not be copied; 2 usage error, or FILE
already exists; 3 cluster unreachable.`,
		Example: `  parley backup cluster.tar --cluster 127.0.0.1:7700
  parley backup cluster.tar --credentials --cluster 10.0.0.1:7700 --token @admin.token`,
		Args: exactArgs("FILE"), ValidArgsFunction: completeArgs(anyFile),
	}
	c.Flags().BoolVar(&force, "force", false, "overwrite FILE if it exists")
	c.Flags().BoolVar(&o.Credentials, "credentials", false, "include the CA, with its private key, and the tokens")
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, args []string) error {
		d, err := newDestination(ctx, args[0], force, 0o600) // data URLs may contain passwords
		if err != nil {
			return err
		}
		defer d.end()
		if err := d.write("", func(w io.Writer) error { return backup.Write(ctx, cl, w, o) }); err != nil {
			return exit.With(exit.Failed, err)
		}
		return d.finish(nil)
	})
}
