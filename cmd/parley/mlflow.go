package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/report/comparison"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/exit"
	"parley/node/mlflow"
)

// mlflowHelp describes the environment of --mlflow.
const mlflowHelp = `MLFLOW_EXPERIMENT_NAME names the experiment (default: parley). MLFLOW_TRACKING_TOKEN, or
MLFLOW_TRACKING_USERNAME and MLFLOW_TRACKING_PASSWORD, are the credentials.`

// newMLflowClient returns the client for --mlflow, with the environment variables of MLflow's own client. It unsets
// the credentials, which the exec: commands of jobs must not inherit.
func newMLflowClient(address string) (*mlflow.Client, error) {
	take := func(name string) string {
		defer os.Unsetenv(name)
		return os.Getenv(name)
	}
	c, err := mlflow.New(mlflow.Config{URL: address, Experiment: os.Getenv("MLFLOW_EXPERIMENT_NAME"), ExperimentID: os.Getenv("MLFLOW_EXPERIMENT_ID"),
		Workspace: strings.TrimSpace(os.Getenv("MLFLOW_WORKSPACE")),
		Token:     take("MLFLOW_TRACKING_TOKEN"), Username: take("MLFLOW_TRACKING_USERNAME"), Password: take("MLFLOW_TRACKING_PASSWORD")})
	if err != nil {
		return nil, exit.Usagef("--mlflow: %w", err)
	}
	return c, nil
}

// tracker returns the agent's tracker, or nil without --mlflow.
func (o *agentOptions) tracker(logger *slog.Logger) (*mlflow.Tracker, error) {
	if o.mlflow == "" {
		return nil, nil
	}
	c, err := newMLflowClient(o.mlflow)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(o.roles, node.Coordinator) {
		logger.Warn("--mlflow has no effect on this node, since coordinators log the jobs: give it to them")
		return nil, nil
	}
	return mlflow.NewTracker(c, logger), nil
}

// readRecord reads the last job of an output directory, which may have failed or been stopped. A report.json beside
// such a job is that of an earlier one.
func readRecord(dir string) (*mlflow.Record, error) {
	history := readHistory(dir)
	if history.Outcome == comparison.Failed || history.Outcome == comparison.Stopped {
		run, err := readSettings(dir, nil)
		if err != nil {
			return nil, err
		}
		run.History = history
		return &mlflow.Record{Run: run, Start: history.Start}, nil
	}
	run, err := readRun(dir)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(filepath.Join(dir, artifact.ReportFile))
	if err != nil {
		return nil, err
	}
	if history.Outcome == comparison.Unfinished && !history.Start.IsZero() {
		return nil, param.Errorf(param.Invalid, "%s: not a finished run: its last job is still running, or its process was killed", dir)
	}
	history.Outcome, history.End = comparison.Done, cmp.Or(history.End, info.ModTime())
	history.AddWindows(run.Report.Stream)
	run.History = history
	return &mlflow.Record{Run: run, Start: history.End.Add(-time.Duration(run.Report.Seconds.Total * float64(time.Second)))}, nil
}

// logRuns logs runs to MLflow, and tells standard error where they are.
func logRuns(ctx context.Context, c *mlflow.Client, records []*mlflow.Record) error {
	for i, r := range records {
		logged, err := c.LogWithRetries(ctx, r)
		if err != nil {
			return fmt.Errorf("cannot log %s to MLflow at %s: %w; %d of %d runs are logged, and repeating the command duplicates none",
				r.Name, c.URL(), err, i, len(records))
		}
		verb := "logged"
		if logged.Before {
			verb = "already logged"
		}
		display.Fprintf(os.Stderr, "%s: %s: %s\n", r.Name, verb, logged.URL)
	}
	return nil
}
