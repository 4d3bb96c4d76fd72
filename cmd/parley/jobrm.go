package main

import (
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/node/client"
)

func removeCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "rm ID...", Short: "Remove finished jobs and their retained models from the cluster",
		Args: atLeastOneArg("job IDs, as listed by parley jobs"), ValidArgsFunction: completeJobs(hasEnded),
		Long: `Rm removes finished jobs from the cluster and deletes the models that it retains for them. If the
nodes hold a job's checkpoints, for lack of shared storage, those are deleted too, and the job cannot
be resumed. Output directories and checkpoints in shared storage are not touched. The cluster also
removes old jobs automatically: see --keep-for and --keep-models of parley agent.

Exit codes: 0 success; 2 usage error, or a job is unknown or still running (the jobs before it are
removed); 3 cluster unreachable.`,
		Example: `  parley job rm a9a-3f07c2 b7-0c11d9 --cluster 127.0.0.1:7700
  parley job rm a9a-3f07c2 --json`}
	c.Flags().BoolVar(&asJSON, "json", false, "print the IDs of the removed jobs as a JSON array")
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, ids []string) error {
		removed, err := removeJobs(ctx, cl, ids)
		if asJSON {
			return errors.Join(err, printJSON(os.Stdout, removed))
		}
		for _, id := range removed {
			display.Printf("job %s is removed\n", id)
		}
		if len(removed) > 0 && terminalWidth() > 0 {
			display.Printf("Outputs and checkpoints in shared storage stay.\n")
		}
		return err
	})
}

// removeJobs removes jobs in order, and stops at the first error.
func removeJobs(ctx context.Context, cl *client.Client, ids []string) (removed []string, err error) {
	for i, id := range ids {
		if err := cl.Remove(ctx, id); err != nil {
			return ids[:i], err
		}
	}
	return ids, nil
}
