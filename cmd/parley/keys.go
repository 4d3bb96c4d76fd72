package main

import (
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/net/pki"
	"parley/internal/report/display"
)

func keysCommand() *cobra.Command {
	return commandGroup("keys", "Create and rotate a cluster's credentials",
		"  parley keys create security", keysCreateCommand(), keysRotateCommand())
}

func keysCreateCommand() *cobra.Command {
	life := durationValue(pki.DefaultLife)
	c := &cobra.Command{
		Use:   "create DIR",
		Short: "Create a cluster's credentials before its first node starts",
		Long: `Create writes the credentials of a new cluster (CA, gossip key and tokens) to a directory. Normally
the first node creates them itself. Use this command when all nodes start at the same time: copy the
directory to every machine, as the security subdirectory of the agent's --data-dir. Anyone who can
read the directory has full control of the cluster.

Exit codes: 0 success; 2 usage error, or the directory already exists.`,
		Example:           "  parley keys create security",
		Args:              exactArgs("the directory to create"),
		ValidArgsFunction: completeArgs(directories),
	}
	c.Flags().Var(&life, "life", "lifetime of node certificates; nodes renew them halfway through it")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if _, err := pki.Create(args[0], time.Duration(life)); err != nil {
			return err
		}
		// The directory is often created in a checkout, beside the manifests that deploy it.
		if err := os.WriteFile(filepath.Join(args[0], ".gitignore"), []byte("*\n"), 0o600); err != nil {
			return err
		}
		display.Println(args[0])
		return nil
	}
	return c
}

// defaultGracePeriod is the default grace period of a rotation. Nodes that were offline for less than that can rejoin.
const defaultGracePeriod = 7 * day

func keysRotateCommand() *cobra.Command {
	var k credentialsTarget
	keep := durationValue(defaultGracePeriod)
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate all credentials of a running cluster",
		Long: `Rotate creates a new CA, a new gossip encryption key and new tokens, without interrupting jobs. All
running nodes use the new credentials within a minute: they renew their certificates within seconds,
and switch to the new gossip key after 30 s. The old CA, gossip key and tokens stay valid for the
grace period of --keep, so that nodes that are currently offline can rejoin. After that, users and
programs need new tokens.

The command prints the new join token and the new admin token. Both are also stored in the
credentials directory.

Exit codes: 0 success; 2 usage error, or the token is not an admin token; 3 cluster unreachable.`,
		Example: `  parley keys rotate --cluster 10.0.0.1:7700
  parley keys rotate --keep 10m`,
	}
	k.flags(c)
	c.Flags().Var(&keep, "keep", "grace period during which the old credentials and tokens stay valid; at least 1m")
	c.RunE = func(c *cobra.Command, _ []string) error {
		changed, err := k.change(c.Context(), &pki.Change{Do: pki.RotateKeys, Time: time.Duration(keep)})
		if err != nil {
			return err
		}
		display.Fprintf(os.Stderr, "the old credentials and tokens stay valid until %s\n", dateOf(changed.Until, ""))
		for _, text := range changed.Texts {
			display.Println(text)
		}
		return nil
	}
	return c
}
