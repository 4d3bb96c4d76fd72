package main

import (
	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/backup"
	"parley/node/exit"
)

func restoreCommand() *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup into an agent's data directory",
		Long: `Restore writes the jobs and models of a backup into the data directory of an agent that is not
running. Start the agent with the same --data-dir afterwards. Jobs that were running at the time of
the backup continue from the checkpoints that they had then. If those are gone, parley job resume
looks for newer ones.

A backup made with --credentials also restores the security subdirectory.

To restore a Raft group, restore into the data directory of one coordinator, and start all of them
with --coordinators. The others start with empty data directories, plus a copy of the security
subdirectory if there is one.

Exit codes: 0 success; 1 FILE is corrupt, or the directory could not be written; 2 usage error, FILE
is not a backup, or the directory already contains jobs or credentials.`,
		Example: `  parley restore cluster.tar --data-dir /var/lib/parley`,
		Args:    exactArgs("FILE"), ValidArgsFunction: completeArgs(anyFile),
	}
	c.Flags().StringVar(&dir, "data-dir", "", "data directory to restore into: the agent's --data-dir")
	completeFlag(c, "data-dir", directories)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if dir == "" {
			return exit.Usagef("--data-dir is required: give the agent's data directory")
		}
		jobs, err := backup.Restore(args[0], dir)
		if err != nil {
			return err
		}
		_, err = display.Printf("%d jobs are in %s: start the agent with --data-dir %s\n", jobs, dir, access.Quoted(dir))
		return err
	}
	return c
}
