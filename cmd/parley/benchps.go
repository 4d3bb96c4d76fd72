package main

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/ps/psbench"
)

func benchPSCommands() []*cobra.Command {
	var asJSON bool
	var config psbench.Config
	measure := &cobra.Command{Use: "ps", Short: "Benchmark the parameter servers against a plain network copy",
		Long: `Ps starts server and client processes on this machine and measures the throughput between them:
pushes and pulls of 1 MB of contiguous parameters (dense), and of 100,000 out of 2^26 parameters
(sparse). Sparse traffic is measured with index lists that the server has cached, with new lists,
and with parameters that have no value yet. It also measures 1 KB requests (small), both concurrent
and sequential. The server applies every push to its parameters. As a baseline, the same processes
copy 1 MB messages over plain TCP, or over TLS with --secure. Figures are summed over all clients.

With --replicas 2, each server process has a second process that holds its replicas, as in a job
with run.replicas: 2. The server responds only once the replicas have the state that the response
reflects.

Exit codes: 0 success; 2 usage error.`,
		Example: "  parley bench ps\n  parley bench ps --servers 2 --clients 2 --seconds 5\n  parley bench ps --replicas 2\n  parley bench ps --json"}
	flags := measure.Flags()
	flags.BoolVar(&asJSON, "json", false, "print the results as JSON")
	flags.IntVar(&config.Servers, "servers", 1, "number of server processes")
	flags.IntVar(&config.Replicas, "replicas", 1, "replication factor: 1, or 2 to measure with replicas")
	flags.IntVar(&config.Clients, "clients", 1, "number of client processes")
	flags.Float64Var(&config.Seconds, "seconds", 2, "duration in seconds of each of the eleven measurements")
	flags.BoolVar(&config.Secure, "secure", false, "use TLS for all messages and for the baseline copy, as a secure cluster does")
	flags.IntVar(&config.Space, "space", 26, "base-2 logarithm of the number of parameters in the sparse benchmark")
	_ = flags.MarkHidden("space")
	completeFlag(measure, "replicas", oneOf("1", "2"))
	measure.RunE = func(c *cobra.Command, _ []string) error {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		config.Command = func(role string) []string { return []string{self, "bench", "ps-" + role} }
		r, err := psbench.Run(c.Context(), config)
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, r)
		}
		return printPS(os.Stdout, r)
	}
	server := &cobra.Command{Use: "ps-server", Short: "A server process of bench ps", Hidden: true}
	server.RunE = func(c *cobra.Command, _ []string) error { return psbench.Serve(c.Context(), os.Stdin, os.Stdout) }
	client := &cobra.Command{Use: "ps-client", Short: "A client process of bench ps", Hidden: true}
	client.RunE = func(c *cobra.Command, _ []string) error { return psbench.Drive(c.Context(), os.Stdin, os.Stdout) }
	return []*cobra.Command{measure, server, client}
}

// printPS prints the results beside those of the plain copy.
func printPS(out io.Writer, r psbench.Results) error {
	copied, speed := "plain TCP", r.RawTCP
	if r.RawTLS > 0 {
		copied, speed = "plain TLS", r.RawTLS
	}
	w := newNumberTable(out, 2)
	display.Fprintf(w, "\tGB/s\tof %s\t\n", copied)
	display.Fprintf(w, "%s\t%.2f\t\t\n", copied, speed)
	display.Fprintf(w, "dense push\t%.2f\t%.2f\t\n", r.DensePush, r.DensePush/speed)
	display.Fprintf(w, "dense pull\t%.2f\t%.2f\t\n", r.DensePull, r.DensePull/speed)
	display.Fprintf(w, "\t\t\t\n\tmillion keys/s\tbytes a key\t\n")
	display.Fprintf(w, "sparse push, known lists\t%.1f\t%.2f\t\n", r.SparsePush, r.KnownBytes)
	display.Fprintf(w, "sparse pull, known lists\t%.1f\t\t\n", r.SparsePull)
	display.Fprintf(w, "sparse push, new lists\t%.1f\t%.2f\t\n", r.SparsePushNew, r.NewBytes)
	display.Fprintf(w, "sparse pull, new lists\t%.1f\t\t\n", r.SparsePullNew)
	display.Fprintf(w, "sparse push, first values\t%.1f\t\t\n", r.SparseInsert)
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := display.Fprintf(out, "\n1 KB: %.0f operations/s together; one by one %.0f us, and %.0f us or less for 99 of 100\n",
		r.SmallOps, r.SmallP50, r.SmallP99)
	return err
}
