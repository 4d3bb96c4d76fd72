package main

import (
	"context"
	"encoding/json"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/process/memory"
)

// This file has the hidden command through which the Python package trains one model after another in the same process.
// Starting a process, and its first use of each type and page, take several times as long as fitting a thousand rows.
// python/parley/_process.py is the other side.

const (
	// These are written to standard error before a command, and after one that has succeeded. One that fails ends the
	// process as usual.
	commandBegun = "\x00begun\x00"
	commandDone  = "\x00done\x00"
	// maxIdleTime is how long the process waits for another command.
	maxIdleTime = 10 * time.Second
	// maxIdleBytes is the most memory that it holds meanwhile, and it holds no more than an eighth of what it may use.
	maxIdleBytes = 512 << 20
)

func repeatCommand() *cobra.Command {
	c := &cobra.Command{Use: "repeat DESCRIPTOR", Short: "Run the command lines that the Python package sends", Hidden: true,
		Args: cobra.ExactArgs(1)}
	c.RunE = func(c *cobra.Command, args []string) error {
		descriptor, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		syscall.CloseOnExec(descriptor)
		completesFlags = false
		return runEach(c.Context(), json.NewDecoder(os.NewFile(uintptr(descriptor), "the command lines")))
	}
	return c
}

// runEach runs the command lines that arrive, until it has waited for too long or holds too much memory.
func runEach(ctx context.Context, requests *json.Decoder) error {
	for {
		next := make(chan []string, 1)
		go func() { next <- readCommandLine(requests) }()
		var args []string
		select {
		case args = <-next:
		case <-ctx.Done():
		case <-time.After(maxIdleTime):
		}
		if len(args) == 0 {
			return nil
		}
		if _, err := os.Stderr.WriteString(commandBegun); err != nil {
			return err
		}
		if err := run(ctx, args); err != nil {
			return err
		}
		if _, err := os.Stderr.WriteString(commandDone); err != nil {
			return err
		}
		if m := memory.Measure(); m.Used > maxIdleBytes || m.Limit > 0 && m.Used > m.Limit/8 {
			return nil
		}
	}
}

// readCommandLine reads a list of arguments, which are in base64 since a path need not be UTF-8. It returns nil if the
// client has gone.
func readCommandLine(requests *json.Decoder) (args []string) {
	var encoded [][]byte
	if requests.Decode(&encoded) != nil {
		return nil
	}
	for _, arg := range encoded {
		args = append(args, string(arg))
	}
	return args
}
