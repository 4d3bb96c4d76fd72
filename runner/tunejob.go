package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner/tune/search"
)

// findJob sets the job file of the search from the first argument: a job file, the output directory of a drafted job,
// or data for which it drafts a job.
func (r *tuning) findJob(ctx context.Context, path string, args []string) error {
	r.config.Path, r.config.Args = path, args
	fixed := slices.DeleteFunc(slices.Clone(args), search.IsSpace)
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(path, name))
		return err == nil
	}
	switch {
	case has(draftFile):
		r.config.Path = filepath.Join(path, draftFile)
	case has(artifact.JobFile) && has(artifact.ReportFile):
		return exit.Usagef("%s has no %s, because it was trained from a job file elsewhere: give that file", path,
			draftFile)
	case r.Draft.isData(path, fixed):
		return r.draftFor(ctx, path, fixed)
	}
	if r.Draft != (Draft{}) {
		return exit.Usagef("%s is a job, but --all-rows, --label, --task and --model are for data: "+
			"use data.label=COLUMN and model.kind=KIND", path)
	}
	return nil
}

// draftFor drafts the job for a dataset as parley train does, but in an output directory that has no model.
func (r *tuning) draftFor(ctx context.Context, path string, overrides []string) error {
	given, overrides, err := r.givenSettings(ctx, path, overrides)
	if err != nil {
		return err
	}
	if strings.Contains(given.Output, "://") {
		return exit.Usagef("output: the drafted job needs a local directory: give the URL when you train the best job")
	}
	given.Output = tunedOutput(given.Output)
	if err := checkDraftable(path, given.Output); err != nil {
		return err
	}
	r.config.Path = filepath.Join(given.Output, draftFile)
	if err := r.checkOut(); err != nil { // before the draft of an earlier search is replaced
		return exit.With(exit.Usage, err)
	}
	j, err := r.draftJob(ctx, given, append(overrides, "output="+given.Output), true)
	if err != nil {
		return err
	}
	// The overrides are now part of the draft, with their paths made relative to it, so they are removed from the
	// arguments. The model.* overrides stay, so that the search does not tune those keys.
	r.config.Args = slices.DeleteFunc(r.config.Args, func(arg string) bool {
		return !search.IsSpace(arg) && (!strings.HasPrefix(arg, "model.") || strings.HasPrefix(arg, "model.init="))
	})
	r.config.Text = j.text
	if r.DryRun {
		return nil
	}
	return r.saveDraft(r.config.Path, job.HideSecrets(j.Job, j.text))
}

// tunedOutput returns an output directory, or a new one beside it if it has a model.
func tunedOutput(output string) string {
	free := output
	for i := 1; ; i++ {
		if _, err := artifact.Open(free); err != nil {
			return free
		}
		free = strings.TrimSuffix(fmt.Sprintf("%s-tuned-%d", filepath.Clean(output), i), "-1")
	}
}

// trainCommandLine returns the command that trains the best job, without replacing the model of the baseline.
func (r *tuning) trainCommandLine(baseline *job.Job) string {
	line := "parley train " + access.Quoted(r.out)
	if strings.Contains(baseline.Output, "://") { // a remote output may already hold a model
		line += " " + access.Quoted("output="+strings.TrimRight(baseline.Output, "/")+"-tuned")
	} else if free := tunedOutput(baseline.Output); free != baseline.Output {
		// Overrides are relative to the job file.
		if below, err := filepath.Rel(filepath.Dir(access.SharedPath(r.out)), free); err == nil {
			free = below
		}
		line += " " + access.Quoted("output="+free)
	}
	for _, override := range job.RedactedOverrides(baseline) {
		line += " " + access.Quoted(override)
	}
	return line + r.Cluster.Flags
}
