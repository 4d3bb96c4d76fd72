package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/display"
	"parley/node/client"
)

// scaleMost is the most nodes that can be asked for.
const scaleMost = 1 << 16

func scaleCommand() *cobra.Command {
	var cluster string
	var servers, trainers int
	var asJSON bool
	c := &cobra.Command{Use: "scale ID", Short: "Change how many servers and trainers a running job may use", Args: takes("the ID of a job, which parley status lists"), ValidArgsFunction: arguments(jobs(isRunning)),
		Long: `Scale changes how many servers and trainers a running job may use. The job does not stop or go back, and
its model is the same in the end. Nodes that already have most of the job keep their part, and take the
ranges and workers of the others.

A job begins with all nodes of the cluster, or with as many as run.max_servers and run.max_trainers
allow, and it also uses nodes that join later. A number above that of the nodes means all nodes. A flag
that is missing or 0 changes nothing.

Exit codes: 0 done; 2 usage, there is no such job, or it is over; 3 cluster unreachable.`,
		Example: `  parley job scale a9a-3f07c2 --servers 1 --trainers 4 --cluster 127.0.0.1:7700
  parley job scale a9a-3f07c2 --trainers 1000 --json`}
	clusterFlag(c, &cluster)
	c.Flags().IntVar(&servers, "servers", 0, "largest number of parameter servers for the job")
	c.Flags().IntVar(&trainers, "trainers", 0, "largest number of trainers for the job")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = do(func(c *cobra.Command, args []string) error {
		switch {
		case servers < 0 || trainers < 0 || servers > scaleMost || trainers > scaleMost:
			return exit(exitUsage, fmt.Errorf("--servers and --trainers must be 0 to %d", scaleMost))
		case servers == 0 && trainers == 0:
			return exit(exitUsage, errors.New("how many? give --servers, --trainers or both"))
		}
		return withCluster(c.Context(), cluster, func(ctx context.Context, cl *client.Client) error {
			return scaleJob(ctx, cl, args[0], servers, trainers, asJSON)
		})
	})
	return c
}

func scaleJob(ctx context.Context, cl *client.Client, id string, servers, trainers int, asJSON bool) error {
	if err := cl.Scale(ctx, id, servers, trainers); err != nil {
		return err
	}
	if asJSON {
		return printJSON(os.Stdout, struct {
			Job      string `json:"job"`
			Servers  int    `json:"servers"` // 0: as it was
			Trainers int    `json:"trainers"`
		}{id, servers, trainers})
	}
	text := ""
	for _, x := range []struct {
		n    int
		noun string
	}{{servers, "server"}, {trainers, "trainer"}} {
		switch {
		case x.n == 0:
		case x.n == 1:
			text += ", 1 " + x.noun
		default:
			text += fmt.Sprintf(", %d %ss", x.n, x.noun)
		}
	}
	display.Printf("job %s uses at most%s\n", id, text[1:])
	return nil
}
