package runner

// This file has what the command does about the code of a user's own model. It never runs that code.

import (
	"context"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/usermodel/code"
	"parley/node/access"
	"parley/node/exit"
)

// hashCode returns the hash of the files of a job's model as they are now, or "" if the job runs no code.
func hashCode(j *job.Job) (string, error) {
	if !j.Model.About().RunsCode {
		return "", nil
	}
	archive, err := code.Pack(j.Model.CodeFiles())
	if err != nil {
		return "", exit.Usagef("the model's code: %w", err)
	}
	return code.SHA256(archive), nil
}

// pinCode makes the present files of a job's model a part of the job. If a stored job has pinned them already, they must
// be the same.
func pinCode(j *job.Job) error {
	hash, err := hashCode(j)
	if err != nil {
		return err
	}
	if j.Model.CodeSHA256 != "" && j.Model.CodeSHA256 != hash {
		return exit.Usagef("the model's code has changed since the job began, so the job cannot continue: restore %s, "+
			"or start over with parley train", strings.Join(j.Model.CodeFiles(), " and "))
	}
	j.Model.CodeSHA256 = hash
	return nil
}

// codePins gives all trials that name the same files the same hash. A file that is edited during a search then fails
// the trials, which would otherwise compare different code without a sign. It is not safe for concurrent use.
type codePins map[string]string

// pin is pinCode for the job of a trial.
func (p codePins) pin(j *job.Job) error {
	files := strings.Join(j.Model.CodeFiles(), "\x00")
	if j.Model.CodeSHA256 == "" {
		j.Model.CodeSHA256 = p[files]
	}
	pinned := j.Model.CodeSHA256
	hash, err := hashCode(j)
	if err != nil {
		return err
	}
	if pinned != "" && pinned != hash {
		return exit.Failuref("the model's code has changed since the first trial, so later ones would not be " +
			"comparable: run the command again, and leave the files alone until it ends")
	}
	j.Model.CodeSHA256 = hash
	p[files] = hash
	return nil
}

// checkStoredCode refuses to continue a stored job that runs code, unless the user has agreed to that.
func (r *run) checkStoredCode(j *job.Job) error {
	if !j.Model.About().RunsCode || r.AllowExec {
		return nil
	}
	program := j.Model.Torch
	if program == "" {
		program = strings.Join(j.Model.Command, " ")
	}
	return exit.Usagef("%s: the job runs the code %s: add --allow-exec if you trust it", r.Path, access.Quoted(program))
}

// checkCurrentCode refuses a job whose gate would run other code than its own, unless the user has agreed to that. The
// gate checks this again, but only after the training.
func (s *submission) checkCurrentCode(ctx context.Context) error {
	j, current := s.job, s.job.Current()
	isCompared := current != nil && (j.Data.Test != nil || j.HoldsOut())
	if !j.Model.About().RunsCode || !isCompared || s.AllowExec {
		return nil
	}
	m, done, err := s.storage.OpenModel(ctx, artifact.VersionPath(j.Output, current.Version))
	if err != nil {
		return err
	}
	defer done()
	stored, err := m.MadeBy()
	if err != nil || !stored.Model.About().RunsCode { // a model of another kind is not compared
		return err
	}
	archive := m.Files[artifact.CodeFile]
	// Nor is one with other files compared by its loss.
	if archive != j.Model.CodeSHA256 && !j.Run.Publish.ComparesWithoutLoss(&j.Model, &stored.Model) {
		return nil
	}
	if j.Model.RunsSameCode(&stored.Model.CustomOptions, archive) {
		return nil
	}
	return exit.Usagef("%s: %w", shortOutput(j), current.OtherCode())
}
