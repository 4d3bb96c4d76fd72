package main

import (
	"os"

	"github.com/spf13/cobra"

	"parley/datashard/parsebench"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/node/exit"
)

func benchCommand() *cobra.Command {
	var asJSON bool
	var dir string
	parse := &cobra.Command{Use: "parse", Short: "Benchmark the data parsers against a naive parser",
		Long: `Parse generates data in memory and measures Parley's parsing throughput, alternating with a naive
parser (Scanner, Fields and ParseFloat, or the standard library's reader) on the same data. It takes
about 20 s. The figures are for one core and use CPU time, so other load on the machine has little
effect. Only "scan" and "cores" use wall-clock time, on all cores.

Exit codes: 0 success; 2 usage error, or --dir is not writable.`,
		Example: "  parley bench parse\n  parley bench parse --json"}
	parse.Flags().BoolVar(&asJSON, "json", false, "print the results as JSON")
	parse.Flags().StringVar(&dir, "dir", "", "directory for temporary files (default: the system's temporary directory)")
	completeFlag(parse, "dir", directories)
	parse.RunE = func(c *cobra.Command, _ []string) error {
		probe, err := os.MkdirTemp(dir, "parley-bench-") // fail now: the directory is first used after 15 s
		if err != nil {
			return exit.Usagef("--dir %s: cannot write there: %w: choose another directory", dir, param.WithoutPath(err))
		}
		os.Remove(probe)
		r, err := parsebench.Run(c.Context(), dir)
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, r)
		}
		return printSpeeds(r)
	}
	return commandGroup("bench", "Run benchmarks on this machine", "  parley bench parse --json\n  parley bench ps", append(benchPSCommands(), parse)...)
}

func printSpeeds(r parsebench.Results) error {
	w := newNumberTable(os.Stdout, 2)
	display.Fprintf(w, "parse\tMB/s\tnaive MB/s\tratio\t\n")
	for _, x := range []struct {
		name  string
		speed parsebench.Speed
	}{{"libsvm", r.Libsvm}, {"vw", r.VW}, {"csv", r.CSV}, {"text", r.Text}} {
		display.Fprintf(w, "%s\t%.0f\t%.0f\t%.1f\t\n", x.name, x.speed.MB, x.speed.Naive, x.speed.MB/x.speed.Naive)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := display.Printf("\ncache: read %.1f GB/s; to build it takes %.2f times the time of parsing alone\nscan for rows, all cores: %.1f GB/s\n%d cores parse %.2f times as fast as one\n",
		r.Cache.GB, r.Build, r.Scan.GB, r.Cores.Cores, r.Cores.Ratio)
	return err
}
