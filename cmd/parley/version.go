package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"parley/internal/linalg"
	"parley/internal/net/protocol"
	"parley/internal/report/display"
)

// buildInfo is what parley version prints.
type buildInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`   // empty if not built from a Git checkout
	Time     string `json:"time"`     // of the commit
	Modified bool   `json:"modified"` // built with uncommitted changes
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Kernels  string `json:"kernels"`  // used on this CPU
	Protocol uint32 `json:"protocol"` // between nodes
}

func versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Show version and build information",
		Long: `Version shows Parley's version, the commit and Go release that it was built from, and the compute
kernels that it uses on this CPU.

Exit codes: 0 success; 2 usage error.`,
		Example: `  parley version
  parley version --json`,
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(*cobra.Command, []string) error {
		b := readBuildInfo()
		if asJSON {
			return printJSON(os.Stdout, b)
		}
		_, err := display.Println(display.Raw(b.String()))
		return err
	}
	return c
}

func readBuildInfo() buildInfo {
	b := buildInfo{Version: version, Protocol: protocol.Version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Kernels: linalg.Kernels()}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value
		case "vcs.time":
			b.Time = s.Value
		case "vcs.modified":
			b.Modified = s.Value == "true"
		}
	}
	return b
}

func (b buildInfo) String() string {
	from := "unknown"
	if b.Commit != "" {
		from = b.Commit[:min(12, len(b.Commit))] + " of " + b.Time
	}
	if b.Modified {
		from += ", with changes"
	}
	return fmt.Sprintf("parley %s\ncommit    %s\ngo        %s\nplatform  %s\nkernels   %s\nprotocol  %d", b.Version, from, b.Go, b.Platform, b.Kernels, b.Protocol)
}
