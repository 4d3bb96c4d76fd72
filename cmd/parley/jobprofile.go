package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// jobProfile is what parley job profile --json prints.
type jobProfile struct {
	Job         string                `json:"job"`
	PerEpoch    uint64                `json:"rounds_per_epoch"`
	Workers     []workerProfile       `json:"workers"`
	Straggler   *stragglerNote        `json:"straggler"` // null: there is none
	Utilization *artifact.Utilization `json:"utilization,omitempty"`
}

type workerProfile struct {
	Worker  uint32          `json:"worker"`
	Node    string          `json:"node"`
	Rounds  uint64          `json:"rounds"`
	Seconds activitySeconds `json:"seconds"` // in all
}

type activitySeconds struct {
	Read    float64 `json:"read"`
	Compute float64 `json:"compute"`
	Push    float64 `json:"push"`
	Wait    float64 `json:"wait"`
	Pull    float64 `json:"pull"`
}

type stragglerNote struct {
	Worker  uint32  `json:"worker"`
	Node    string  `json:"node"`
	Seconds float64 `json:"seconds"` // that each other worker waits for it per round
	Share   float64 `json:"share"`   // of a round
	Excess  string  `json:"excess"`  // the activity on which it spends more time than the others
}

// profileJob prints where the time of a job's workers and nodes goes.
func profileJob(_ context.Context, _ *client.Client, s *parleyv1.StatusReply, id string, asJSON bool) error {
	var t coordinator.Timing
	json.Unmarshal(s.GetJobs()[0].GetTiming(), &t) // there is none if the coordinator could not describe the job
	if asJSON {
		return printJSON(os.Stdout, profileOf(id, t))
	}
	if err := printProfile(os.Stdout, id, t); err != nil || t.Utilization == nil {
		return err
	}
	return printUtilization(os.Stdout, t.Utilization)
}

func profileOf(id string, t coordinator.Timing) jobProfile {
	p := jobProfile{Job: id, PerEpoch: uint64(t.PerEpoch), Workers: []workerProfile{}, Utilization: t.Utilization}
	for _, w := range t.Workers {
		s := w.Spent
		p.Workers = append(p.Workers, workerProfile{uint32(w.Worker), string(w.Node), s.Rounds,
			activitySeconds{s.Read.Seconds(), s.Compute.Seconds(), s.Push.Seconds(), s.Wait.Seconds(), s.Pull.Seconds()}})
	}
	if s := t.Straggler(); s != nil {
		p.Straggler = &stragglerNote{uint32(s.Worker), string(s.Node), s.Waited.Seconds(), s.Share, s.Excess}
	}
	return p
}

// printProfile prints the milliseconds per round by worker and activity, their mean and shares, and the straggler.
func printProfile(out io.Writer, id string, t coordinator.Timing) error {
	var all param.WorkerTime
	for _, w := range t.Workers {
		all.Add(w.Spent)
	}
	if all.Rounds == 0 {
		_, err := display.Fprintf(out, "job %s: no worker has done a round yet\n", id)
		return err
	}
	display.Fprintf(out, "job %s: milliseconds of a round, by worker\n\n", id)
	w := newNumberTable(out, 3)
	display.Fprintf(w, "WORKER\tROUNDS\tREAD\tCOMPUTE\tPUSH\tWAIT\tPULL\tALL\tNODE\t\n")
	for _, x := range t.Workers {
		display.Fprintf(w, "%d\t%d\t%s\t%s\t\n", x.Worker, x.Spent.Rounds, formatPerRound(x.Spent), x.Node)
	}
	display.Fprintf(w, "mean\t\t%s\t\t\n", formatPerRound(all))
	share := func(d time.Duration) string {
		return fmt.Sprintf("%.0f%%", 100*float64(d)/float64(max(1, all.Total())))
	}
	display.Fprintf(w, "share\t\t%s\t%s\t%s\t%s\t%s\t\t\t\n", share(all.Read), share(all.Compute), share(all.Push), share(all.Wait), share(all.Pull))
	if err := w.Flush(); err != nil {
		return err
	}
	display.Fprintf(out, "\nan epoch has %d rounds and takes %.2f s\n", t.PerEpoch, float64(t.PerEpoch)*all.Total().Seconds()/float64(all.Rounds))
	_, err := display.Fprintln(out, describeStraggler(t.Straggler()))
	return err
}

// printUtilization prints how busy the nodes were in each phase, how each node's time was divided, the busiest
// link, and what limited the job.
func printUtilization(out io.Writer, u *artifact.Utilization) error {
	display.Fprintf(out, "\nprocessor use from second %.0f of the job, including other jobs on these nodes\n\n", u.From)
	w := newNumberTable(out, 3)
	display.Fprintf(w, "PHASE\tSECONDS\tBUSY CORES\tBUSY NODES\t\n")
	for _, p := range append(u.Phases, artifact.PhaseLoad{Phase: "all", Load: u.Load}) {
		display.Fprintf(w, "%s\t%.1f\t%.1f of %.1f\t%.1f of %.1f\t\n", p.Phase, p.Seconds, p.BusyCores, p.Cores, p.BusyNodes, p.Nodes)
	}
	display.Fprintf(w, "\nNODE\tCORES\tBUSY\tCOMPUTING\tTRANSFERRING\tWAITING\t\n")
	for _, n := range u.ByNode {
		shares := display.Raw("-\t-\t-") // an earlier release has measured the job
		if s := n.TimeShares; s != nil {
			shares = display.Raw(fmt.Sprintf("%.0f%%\t%.0f%%\t%.0f%%", 100*s.Computing, 100*s.Transferring, 100*s.Waiting))
		}
		display.Fprintf(w, "%s\t%g\t%.0f%%\t%s\t\n", n.Node, n.Cores, 100*n.Busy, shares)
	}
	if l := u.BusiestLink; l != nil {
		display.Fprintf(w, "\nbusiest link: node %s %s %.1f MB, %.1f times the mean, at up to %.1f MB/s\n",
			l.Node, l.Direction, float64(l.Bytes)/1e6, l.Ratio, float64(l.PeakRate)/1e6)
	}
	display.Fprintf(w, "\n%s\n", u.Summary)
	return w.Flush()
}

// formatPerRound formats the milliseconds per round, one column per activity.
func formatPerRound(s param.WorkerTime) display.Raw {
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 / float64(max(1, s.Rounds)) }
	return display.Raw(fmt.Sprintf("%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f", ms(s.Read), ms(s.Compute), ms(s.Push), ms(s.Wait), ms(s.Pull), ms(s.Total())))
}

func describeStraggler(s *coordinator.Straggler) string {
	if s == nil {
		return "no straggler: no worker is waited for more than the others"
	}
	text := fmt.Sprintf("straggler: worker %d on node %s: each of the others waits %.2f ms a round for it, %.0f%% of the time",
		s.Worker, s.Node, s.Waited.Seconds()*1000, 100*s.Share)
	if s.Excess != "" {
		text += "; it spends more than they do on " + s.Excess
	}
	return text
}
