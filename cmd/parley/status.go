package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
	"parley/internal/storage/diskspace"
	"parley/node"
	"parley/node/client"
	"parley/node/httpapi"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner"
)

func statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the nodes and jobs of a cluster",
		Long: `Status lists the nodes of the cluster, followed by its running, queued and recently finished jobs.

  HEARD      time since the coordinator last heard from the node
  WORKERS    the workers that the node runs, as JOB/NUMBER
  RANGES     the parameter ranges that the node holds, and its replicas (run.replicas: 2)
  ROUND      the rounds completed on all servers
  RESTARTS   how often the loss of a node or worker moved work or caused a rollback to a checkpoint
  WHY        what the job is waiting for and its time left, or why it ended; see parley job why ID
  WINDOW     the partitions that the job reads; in a pipe they are at the end of WHY

A last table has the memory and the disk of each node, with the jobs' shares. Those of the memory are
estimates. Those of the disk are the largest models, checkpoints and uploads.

A warning names each node that gets no work because it is unreachable: who could not reach which
address, and the error.

Exit codes: 0 success; 2 usage error; 3 cluster unreachable.`,
		Example: `  parley status --cluster 127.0.0.1:7700
  parley status --json`,
	}
	var asJSON bool
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return clusterCommand(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		s, err := cl.Status(ctx, "")
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, node.StatusOf(s))
		}
		return printStatus(os.Stdout, s, terminalWidth() > 0)
	})
}

// rangesOf returns the ranges of a node, followed by its replicas.
func rangesOf(m *parleyv1.MemberStatus) []string {
	all := slices.Clone(m.GetRanges())
	for _, id := range m.GetCopies() {
		all = append(all, "copy:"+id)
	}
	return all
}

func printStatus(out io.Writer, s *parleyv1.StatusReply, terminal bool) error {
	w := newTable(out)
	display.Fprintf(w, "NODE\tBIND\tROLES\tHEARD\tWORKERS\tRANGES\n")
	for _, m := range s.GetMembers() {
		roles := strings.Join(m.GetRoles(), ",")
		if m.GetNode() == s.GetCoordinator() {
			roles += " (leads)"
		}
		if terminal && len(m.GetUnreachable()) > 0 {
			roles += " (unreachable)"
		}
		display.Fprintf(w, "%s\t%s\t%s\t%.1f s ago\t%s\t%s\n", m.GetNode(), m.GetBind(), roles, m.GetSilent(), joinOrDash(m.GetWorkers()), joinOrDash(rangesOf(m)))
	}
	display.Fprintln(w)
	jobs := s.GetJobs()
	older := max(0, len(jobs)-defaultJobLimit)
	jobs = append(slices.DeleteFunc(slices.Clone(jobs[:older]), func(j *parleyv1.JobStatus) bool { return hasEnded(j.GetPhase()) }), jobs[older:]...)
	described := node.StatusOf(&parleyv1.StatusReply{Jobs: jobs}).Jobs
	end := newLastColumns(described, terminal)
	if len(jobs) > 0 {
		display.Fprintf(w, "JOB\tPHASE\tEPOCH\tROUND\tRESTARTS\t%s\n", end.header())
	} else {
		display.Fprintln(w, "no jobs")
	}
	for i, j := range jobs {
		hideLimit := hidesTotals(terminal, j.GetConverges(), j.GetRounds())
		display.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\n",
			j.GetJob(), phaseCell(&described[i], terminal), outOf(j.GetEpoch(), j.GetEpochs(), "/", hideLimit),
			outOf(j.GetRound(), j.GetRounds(), "/", hideLimit), j.GetRestarts(),
			end.cells(&described[i], shortReason(j, terminal)))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if err := printRoom(out, node.StatusOf(&parleyv1.StatusReply{Members: s.GetMembers()}).Members); err != nil {
		return err
	}
	if err := checkGroup(s); err != nil {
		display.Fprintf(out, "\nwarning: %v\n", err)
	}
	for _, m := range s.GetMembers() {
		if m.GetCertificateLate() {
			display.Fprintf(out, "\nwarning: the certificate of node %s expires at %s and has not been renewed: see the node's log\n",
				m.GetNode(), dateOf(time.Unix(m.GetCertificateEnds(), 0), ""))
		}
	}
	printUnreachable(out, s.GetMembers())
	for _, j := range jobs {
		printJobWarning(out, j.GetJob(), j.GetWarning())
	}
	if more := len(s.GetJobs()) - len(jobs); more > 0 {
		_, err := display.Fprintf(out, "\nand %d older jobs that are over: parley jobs --limit 0 lists all\n", more)
		return err
	}
	return nil
}

// printRoom prints the memory, the disk and the GPUs of each node, with the shares of the jobs. Its lines are indented and
// come after the other tables, whose rows scripts find by their first word.
func printRoom(out io.Writer, members []httpapi.Member) error {
	w := newTable(out)
	display.Fprintf(w, "\n  ADDRESS\tRESOURCE\tUSED\tBY JOB\n")
	for _, m := range members {
		line := func(what string, u *httpapi.Usage, byJob map[string]int64) {
			if u != nil {
				shares := buffer.Map(httpapi.Uses(byJob), func(x httpapi.JobUse) string {
					return fmt.Sprintf("%s: %v", x.Job, diskspace.Size(x.Bytes))
				})
				display.Fprintf(w, "  %s\t%s\t%v of %v\t%s\n", m.Bind, what, diskspace.Size(u.Used), diskspace.Size(u.Limit),
					cmp.Or(strings.Join(shares, ", "), "-"))
			}
		}
		line("memory", m.Memory, m.JobMemory)
		line("disk", m.Disk, m.JobDisk)
		if u := m.GPUs; u != nil {
			display.Fprintf(w, "  %s\tGPUs\t%g of %g\t-\n", m.Bind, u.Used, u.Limit)
		}
	}
	return w.Flush()
}

// printUnreachable prints a warning for each broken link for which a node gets no work.
func printUnreachable(out io.Writer, members []*parleyv1.MemberStatus) {
	if sentences := client.DescribeUnreachable(members); len(sentences) > 0 {
		display.Fprintln(out)
		for _, sentence := range sentences {
			display.Fprintf(out, "warning: %s\n", sentence)
		}
		display.Fprintln(out, "Every node must reach all others at their --bind ports. Check the firewalls, and --advertise.")
	}
}

// printJobWarning prints the warning of a running job, if any.
func printJobWarning(out io.Writer, id, warning string) {
	if warning != "" {
		display.Fprintf(out, "\nwarning: job %s: %s\n", id, warning)
	}
}

func joinOrDash(items []string) string { return cmp.Or(strings.Join(items, " "), "-") }

// waitReason describes what a job is waiting for, or why it ended.
func waitReason(j *parleyv1.JobStatus) string {
	return formatWaitReason(runner.CauseOf(j), j.GetOwner(), j.GetWhy(), j.GetSince(), timeLeft(j.GetLeft()))
}

// shortReason is waitReason for a table, which a long error would fill on a terminal.
func shortReason(j *parleyv1.JobStatus, terminal bool) string {
	const most = 120
	if short := display.Shorten(j.GetCause(), most); terminal && short != j.GetCause() {
		return short + " (see parley job why " + j.GetJob() + ")"
	}
	return waitReason(j)
}

func formatWaitReason(cause, owner, why string, since float64, left string) string {
	switch {
	case cause != "":
		return cause
	case owner == "":
		return cmp.Or(left, "-")
	}
	return strings.TrimSuffix(fmt.Sprintf("%s: %s, for %.1f s; %s", owner, why, since, left), "; ")
}
