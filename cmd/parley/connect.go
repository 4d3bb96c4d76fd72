package main

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
)

// clusterFlags adds --cluster, with a default that may be empty, and --token, which storeTokenFlag passes on.
func clusterFlags(c *cobra.Command, address *string, fallback, usage string) {
	c.Flags().StringVar(address, "cluster", fallback, usage)
	completeFlag(c, "cluster", completeNodes)
	c.Flags().String("token", "", "authentication token, or preferably @FILE to read it from a file (default: $"+access.TokenVariable+", or the token saved by parley login)")
}

// clusterFlag is clusterFlags for a command that always needs a cluster.
func clusterFlag(c *cobra.Command, address *string) {
	clusterFlags(c, address, defaultCluster, "address of any agent of the cluster; $"+clusterVariable+" replaces the default")
}

// clusterCommand adds --cluster to c, and makes c call run with a connected client. c should validate its other flags
// in PreRunE, so that a usage error does not wait for the connection.
func clusterCommand(c *cobra.Command, run func(ctx context.Context, cl *client.Client, args []string) error) *cobra.Command {
	var address string
	clusterFlag(c, &address)
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := access.Connect(c.Context(), address)
		if err != nil {
			return err
		}
		defer cl.Close()
		if cl.Stray() != "" {
			printNote(cl.Stray())
		}
		return run(c.Context(), cl, args)
	}
	return c
}

// storeTokenFlag puts the value of --token into the command's context, where connect finds it.
func storeTokenFlag(c *cobra.Command) error {
	token, cluster := c.Flag("token"), c.Flag("cluster")
	if token == nil || cluster == nil || !token.Changed {
		return nil
	}
	if cluster.Value.String() == "" {
		return exit.Usagef("--token requires --cluster: the embedded cluster needs no token")
	}
	c.SetContext(access.WithToken(c.Context(), token.Value.String()))
	return nil
}

// secretFiles returns this user's files with tokens and private keys outside the data directory. Jobs must not
// read them.
func (o *agentOptions) secretFiles() (files []string) {
	if file, is := strings.CutPrefix(cmp.Or(o.token, os.Getenv(access.TokenVariable)), "@"); is {
		if file, err := job.AtHome(file); err == nil {
			files = append(files, file)
		}
	}
	if o.own.Key != "" {
		files = append(files, o.own.Key)
	}
	if logins, err := access.LoginsPath(); err == nil { // else there are none
		files = append(files, logins)
	}
	return files
}
