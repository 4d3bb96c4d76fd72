package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/tune/search"
)

// findJob sets the job file of the search from the first argument: a job file, the output directory of a drafted job, or
// data for which it drafts a job.
func (o *tuneOptions) findJob(ctx context.Context, path string, args []string) error {
	o.search.Path, o.search.Args = path, args
	fixed := slices.DeleteFunc(slices.Clone(args), search.IsSpace)
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(path, name))
		return err == nil
	}
	switch {
	case has(draftFile):
		o.search.Path = filepath.Join(path, draftFile)
	case has(artifact.JobFile) && has(artifact.ReportFile):
		return usageErrorf("%s has no %s, because it was trained from a job file elsewhere: give that file", path, draftFile)
	case o.train.draft.isData(path, fixed):
		return o.draftJob(ctx, path, fixed)
	}
	if o.train.draft != (draftFlags{}) {
		return usageErrorf("%s is a job, but --all-rows, --label, --task and --model are for data: "+
			"use data.label=COLUMN and model.kind=KIND", path)
	}
	return nil
}

// draftJob drafts the job for a dataset as parley train does, but in an output directory that has no model.
func (o *tuneOptions) draftJob(ctx context.Context, path string, overrides []string) error {
	overrides = o.train.draft.expand(overrides)
	given, err := o.train.draft.given(path, overrides)
	if err != nil {
		return err
	}
	if strings.Contains(given.Output, "://") {
		return usageErrorf("output: the drafted job needs a local directory: give the URL when you train the best job")
	}
	given.Output = tunedOutput(given.Output)
	if err := checkDraftable(path, given.Output); err != nil {
		return err
	}
	o.search.Path = filepath.Join(given.Output, draftFile)
	if err := o.checkOut(); err != nil { // before the draft of an earlier search is replaced
		return exit(exitUsage, err)
	}
	o.train.tuning = true
	j, err := o.train.draftJob(ctx, given, append(overrides, "output="+given.Output))
	if err != nil {
		return err
	}
	o.train.seen = j.draft.SampledColumns()
	// The overrides are now part of the draft, with their paths made relative to it, so they are removed from the
	// arguments. The model.* overrides stay, so that the search does not tune those keys.
	o.search.Args = slices.DeleteFunc(o.search.Args, func(arg string) bool {
		return !search.IsSpace(arg) && (!strings.HasPrefix(arg, "model.") || strings.HasPrefix(arg, "model.init="))
	})
	return saveDraft(o.search.Path, j.text)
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
func (o *tuneOptions) trainCommandLine(baseline *job.Job) string {
	line := "parley train " + quoted(o.out)
	if strings.Contains(baseline.Output, "://") { // a remote output may already hold a model
		line += " " + quoted("output="+strings.TrimRight(job.Shown(baseline.Output), "/")+"-tuned")
	} else if free := tunedOutput(baseline.Output); free != baseline.Output {
		if below, err := filepath.Rel(filepath.Dir(sharedPath(o.out)), free); err == nil { // overrides are relative to the job file
			free = below
		}
		line += " " + quoted("output="+free)
	}
	return line + o.train.arguments()
}
