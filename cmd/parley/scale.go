package main

import (
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/node/client"
	"parley/node/exit"
)

// maxScale is the largest value of --servers and --trainers.
const maxScale = 1 << 16

func scaleCommand() *cobra.Command {
	var servers, trainers int
	var asJSON bool
	c := &cobra.Command{Use: "scale ID", Short: "Change how many servers and trainers a running job may use",
		Args: exactArgs("a job ID, as listed by parley status"), ValidArgsFunction: completeArgs(completeJobs(isRunning)),
		Long: `Scale changes how many parameter servers and trainers a running job may use. The job neither pauses
nor rolls back, and the final model is the same. The nodes that already hold the largest share of
the job keep it, and take over the ranges and workers of the others.

A job starts on all nodes of the cluster, up to run.max_servers and run.max_trainers, and also uses
nodes that join later. Without these keys, a small job that is faster on one node takes only that,
until it is scaled. A value above the number of nodes means all nodes. A flag that is omitted or 0
leaves its limit unchanged.

Exit codes: 0 success; 2 usage error, or the job is unknown or has ended; 3 cluster unreachable.`,
		Example: `  parley job scale a9a-3f07c2 --servers 1 --trainers 4 --cluster 127.0.0.1:7700
  parley job scale a9a-3f07c2 --trainers 1000 --json`}
	c.Flags().IntVar(&servers, "servers", 0, "maximum number of parameter servers for the job")
	c.Flags().IntVar(&trainers, "trainers", 0, "maximum number of trainers for the job")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.PreRunE = func(*cobra.Command, []string) error {
		switch {
		case servers < 0 || trainers < 0 || servers > maxScale || trainers > maxScale:
			return exit.Usagef("--servers and --trainers must be 0 to %d", maxScale)
		case servers == 0 && trainers == 0:
			return exit.Usagef("nothing to change: give --servers, --trainers or both")
		}
		return nil
	}
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, args []string) error {
		return scaleJob(ctx, cl, args[0], servers, trainers, asJSON)
	})
}

func scaleJob(ctx context.Context, cl *client.Client, id string, servers, trainers int, asJSON bool) error {
	if err := cl.Scale(ctx, id, servers, trainers); err != nil {
		return err
	}
	if asJSON {
		return printJSON(os.Stdout, struct {
			Job      string `json:"job"`
			Servers  int    `json:"servers"` // 0: unchanged
			Trainers int    `json:"trainers"`
		}{id, servers, trainers})
	}
	var limits []string
	if servers > 0 {
		limits = append(limits, display.Plural(servers, "server"))
	}
	if trainers > 0 {
		limits = append(limits, display.Plural(trainers, "trainer"))
	}
	display.Printf("job %s uses at most %s\n", id, strings.Join(limits, ", "))
	return nil
}
