package main

import (
	"io"
	"os"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/internal/display"
	"parley/ps/psbench"
)

func benchPSCommands() []*cobra.Command {
	var asJSON bool
	var config psbench.Config
	measure := &cobra.Command{Use: "ps", Short: "Measure the parameter servers, in comparison with a plain copy", Args: takes(), ValidArgsFunction: arguments(),
		Long: `Ps starts server and client processes on this machine and measures the traffic between them. It
measures pushes and pulls of 1 MB of neighbouring keys (dense), and of 100,000 of 2^26 keys (sparse):
with lists of keys that the server knows, with new lists, and with keys that have no values yet. It
also measures requests of 1 KB (small), many at a time and one by one. The server applies all pushes
to its parameters. For comparison, the same processes also copy messages of 1 MB as a simple program
does: over TCP, or over TLS with --secure. Figures are the sum over all clients.

With --replicas 2 each server process has a second one, which keeps copies of its parameters as in a
job with run.replicas: 2. The server answers when the copies have what its answer tells of.

Exit codes: 0 done; 2 usage.`,
		Example: "  parley bench ps\n  parley bench ps --servers 2 --clients 2 --seconds 5\n  parley bench ps --replicas 2\n  parley bench ps --json"}
	flags := measure.Flags()
	flags.BoolVar(&asJSON, "json", false, "print the figures as JSON")
	flags.IntVar(&config.Servers, "servers", 1, "server processes")
	flags.IntVar(&config.Replicas, "replicas", 1, "servers that have each parameter: 1, or 2 to measure with copies")
	flags.IntVar(&config.Clients, "clients", 1, "client processes")
	flags.Float64Var(&config.Seconds, "seconds", 2, "seconds for each of the eleven measurements")
	flags.BoolVar(&config.Secure, "secure", false, "encrypt all messages and the copy, as a cluster that has keys does")
	flags.IntVar(&config.Space, "space", 26, "logarithm of the number of keys of the sparse job")
	_ = flags.MarkHidden("space")
	values(measure, "replicas", oneOf("1", "2"))
	measure.RunE = do(func(c *cobra.Command, _ []string) error {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		config.Command = func(role string) []string { return []string{self, "bench", "ps-" + role} }
		r, err := psbench.Run(c.Context(), config, nil)
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, r)
		}
		return printPS(os.Stdout, r)
	})
	server := &cobra.Command{Use: "ps-server", Short: "A server process of bench ps", Hidden: true, Args: takes()}
	server.RunE = do(func(c *cobra.Command, _ []string) error { return psbench.Serve(c.Context(), os.Stdin, os.Stdout) })
	client := &cobra.Command{Use: "ps-client", Short: "A client process of bench ps", Hidden: true, Args: takes()}
	client.RunE = do(func(c *cobra.Command, _ []string) error { return psbench.Drive(c.Context(), os.Stdin, os.Stdout) })
	return []*cobra.Command{measure, server, client}
}

// printPS prints the results beside those of the plain copy.
func printPS(out io.Writer, r psbench.Results) error {
	copied, speed := "plain TCP", r.RawTCP
	if r.RawTLS > 0 {
		copied, speed = "plain TLS", r.RawTLS
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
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
	_, err := display.Fprintf(out, "\n1 KB: %.0f operations/s together; one by one %.0f us, and %.0f us or less for 99 of 100\n", r.SmallOps, r.SmallP50, r.SmallP99)
	return err
}
