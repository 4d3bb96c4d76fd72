package main

import (
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/display"
	"parley/node/client"
)

func removeCommand() *cobra.Command {
	var cluster string
	var asJSON bool
	c := &cobra.Command{Use: "rm ID...", Short: "Remove finished jobs from the cluster, with the models that it keeps of them", Args: takesSome("the IDs of jobs, which parley jobs lists"), ValidArgsFunction: jobs(isEnd),
		Long: `Rm removes finished jobs from the cluster's list, and deletes the models that the cluster keeps of them.
Outputs and checkpoints stay. The cluster forgets old jobs by itself: see "Several jobs" in
docs/operations.md.

Exit codes: 0 done; 2 usage, there is no such job, or one is not over: those before it are gone;
3 cluster unreachable.`,
		Example: `  parley job rm a9a-3f07c2 b7-0c11d9 --cluster 127.0.0.1:7700
  parley job rm a9a-3f07c2 --json`}
	clusterFlag(c, &cluster)
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array of the ids of the removed jobs")
	c.RunE = do(func(c *cobra.Command, ids []string) error {
		return withCluster(c.Context(), cluster, func(ctx context.Context, cl *client.Client) error {
			removed, err := removeJobs(ctx, cl, ids)
			if asJSON {
				return errors.Join(err, printJSON(os.Stdout, removed))
			}
			for _, id := range removed {
				display.Printf("job %s is removed\n", id)
			}
			return err
		})
	})
	return c
}

// removeJobs removes one after the other, up to one that cannot be.
func removeJobs(ctx context.Context, cl *client.Client, ids []string) (removed []string, err error) {
	removed = []string{}
	for _, id := range ids {
		if err := cl.Remove(ctx, id); err != nil {
			return removed, err
		}
		removed = append(removed, id)
	}
	return removed, nil
}
