package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/internal/display"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

func coordinatorsCommand() *cobra.Command {
	var cluster string
	var asJSON, check bool
	var remove string
	c := &cobra.Command{
		Use:   "coordinators",
		Short: "List the coordinators that remember the jobs together",
		Long: `Coordinators lists those of a cluster whose coordinators were started with --coordinators. One of them leads. A majority
must be there, or the cluster takes no jobs.

A coordinator that may come back can stay away for any time: it learns what it has missed. One that will not come back is
taken out by --remove. Another one that is started with --coordinators then takes its place. --remove also takes out
one that works, even the leader, while jobs run. It refuses if no majority of the others answers.

If fewer coordinators are active in the group than it should have, the command warns. With --check it fails.

Exit codes: 0 done; 1 with --check, a coordinator is missing; 2 usage, there is no such coordinator, it cannot be spared, or the cluster has one alone; 3 cluster unreachable.`,
		Example: `  parley coordinators --cluster 10.0.0.1:7700
  parley coordinators --check
  parley coordinators --remove 5d0c3a9e41b7`,
		Args:              takes(),
		ValidArgsFunction: arguments(),
	}
	clusterFlag(c, &cluster)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.Flags().StringVar(&remove, "remove", "", "take out the coordinator with this id")
	c.Flags().BoolVar(&check, "check", false, "exit with code 1 if a coordinator is missing from the group")
	c.RunE = do(func(c *cobra.Command, _ []string) error {
		if check && remove != "" {
			return exit(exitUsage, errors.New("--check and --remove exclude each other: check when the new coordinator has joined"))
		}
		return withCluster(c.Context(), cluster, func(ctx context.Context, cl *client.Client) error {
			if remove != "" {
				return cl.Dismiss(ctx, remove)
			}
			return listCoordinators(ctx, cl, asJSON, check)
		})
	})
	return c
}

// listCoordinators prints the group. That it lacks a member is a warning, or with check an error.
func listCoordinators(ctx context.Context, cl *client.Client, asJSON, check bool) error {
	list, err := cl.Coordinators(ctx)
	if err != nil {
		return err
	}
	s, err := cl.Status(ctx, "")
	if err != nil {
		return err
	}
	if asJSON {
		err = printJSON(os.Stdout, coordinatorsOf(list))
	} else {
		err = printCoordinators(os.Stdout, list)
	}
	switch short := checkGroup(s); {
	case err != nil:
		return err
	case check && s.GetCoordinatorsExpected() == 0:
		return exit(exitFailed, errors.New("the leader runs a version of Parley that does not tell the size of its group: upgrade it"))
	case check && short != nil:
		return exit(exitFailed, short)
	case short != nil:
		display.Fprintln(os.Stderr, "parley:", short)
	}
	return nil
}

// checkGroup returns an error if the Raft group lacks a member.
func checkGroup(s *parleyv1.StatusReply) error {
	if s.GetCoordinatorsActive() >= s.GetCoordinatorsExpected() {
		return nil
	}
	return fmt.Errorf("only %d of %d coordinators are active in the Raft group: start those that are missing. One that has lost its data folder joins after parley coordinators --remove has taken out its old id",
		s.GetCoordinatorsActive(), s.GetCoordinatorsExpected())
}

// aCoordinator is one of several, in JSON.
type aCoordinator struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Leader  bool   `json:"leader"`
	Alive   bool   `json:"alive"`
}

func coordinatorsOf(list []*parleyv1.CoordinatorStatus) []aCoordinator {
	all := []aCoordinator{}
	for _, m := range list {
		all = append(all, aCoordinator{m.GetId(), m.GetAddress(), m.GetLeader(), m.GetAlive()})
	}
	return all
}

func printCoordinators(out io.Writer, list []*parleyv1.CoordinatorStatus) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	display.Fprintf(w, "ID\tADDRESS\tSTATE\n")
	for _, m := range list {
		state := "is there"
		switch {
		case m.GetLeader():
			state = "leads"
		case !m.GetAlive():
			state = "is gone"
		}
		display.Fprintf(w, "%s\t%s\t%s\n", m.GetId(), cmp.Or(m.GetAddress(), "-"), state)
	}
	return w.Flush()
}

// checkCoordinators refuses numbers of coordinators that make no sense. 0 stands for one that is alone.
func checkCoordinators(n int) error {
	if n < 0 || n > 9 || n > 0 && n%2 == 0 {
		return fmt.Errorf("--coordinators is %d: give an odd number up to 9. A majority must be there, so 4 do no better than 3", n)
	}
	return nil
}
