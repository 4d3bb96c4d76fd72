package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

func coordinatorsCommand() *cobra.Command {
	var asJSON, check bool
	var remove string
	c := &cobra.Command{
		Use:   "coordinators",
		Short: "List or remove the coordinators in the Raft group",
		Long: `Coordinators lists the members of the Raft group of a highly available cluster, whose coordinators
were started with --coordinators. One member is the leader. Without a quorum (a majority of the
members), the cluster accepts no jobs.

A coordinator can be offline for any length of time and catches up when it returns. Use --remove for
one that will not return; a new coordinator started with --coordinators then takes its place.
--remove also works on a healthy member, even the leader, while jobs are running. It is rejected
unless a majority of the remaining members responds.

If the group has fewer active members than it should, the command prints a warning. With --check it
fails instead.

Exit codes: 0 success; 1 with --check, a coordinator is missing; 2 usage error, unknown coordinator,
removal would lose the quorum, or the cluster has a single coordinator; 3 cluster unreachable.`,
		Example: `  parley coordinators --cluster 10.0.0.1:7700
  parley coordinators --check
  parley coordinators --remove 5d0c3a9e41b7`,
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.Flags().StringVar(&remove, "remove", "", "remove the coordinator with this ID from the group")
	c.Flags().BoolVar(&check, "check", false, "exit with code 1 if a coordinator is missing from the group")
	c.PreRunE = func(*cobra.Command, []string) error {
		if check && remove != "" {
			return exit.Usagef("--check and --remove are mutually exclusive: run --check after the new coordinator has joined")
		}
		return nil
	}
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		if remove != "" {
			return cl.Dismiss(ctx, remove)
		}
		return listCoordinators(ctx, cl, asJSON, check)
	})
}

// listCoordinators prints the Raft group. A missing member is a warning, or an error if check is set.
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
		err = printJSON(os.Stdout, orEmpty(buffer.Map(list, node.CoordinatorOf)))
	} else {
		err = printCoordinators(os.Stdout, list)
	}
	switch missing := checkGroup(s); {
	case err != nil:
		return err
	case check && missing != nil:
		return exit.With(exit.Failed, missing)
	case missing != nil:
		notef("%v", missing)
	}
	return nil
}

// checkGroup returns an error if the Raft group lacks a member.
func checkGroup(s *parleyv1.StatusReply) error {
	if s.GetCoordinatorsActive() >= s.GetCoordinatorsExpected() {
		return nil
	}
	return fmt.Errorf("only %d of %d coordinators are active in the Raft group: start the missing ones. A coordinator that has lost its data directory can join after parley coordinators --remove has removed its old ID",
		s.GetCoordinatorsActive(), s.GetCoordinatorsExpected())
}

func printCoordinators(out io.Writer, list []*parleyv1.CoordinatorStatus) error {
	w := newTable(out)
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

// checkCoordinators validates the size of a Raft group. 0 means a single coordinator without a group.
func checkCoordinators(n int) error {
	if n < 0 || n > 9 || n > 0 && n%2 == 0 {
		return fmt.Errorf("--coordinators is %d: give an odd number up to 9. A quorum is a majority, so 4 tolerate no more failures than 3", n)
	}
	return nil
}
