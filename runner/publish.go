package runner

// This file has what a submission does before and after a batch job with run.publish (docs/adr/0064-versions.md).

import (
	"context"
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/exit"
)

// openVersions locks the output, and tells the job which version it is compared with. It returns a result if the run
// only repeats an earlier one, with that run's error. The caller closes s.output unless that is nil.
func (s *submission) openVersions(ctx context.Context) (*Result, error) {
	j := s.job
	identity := j.Identity()
	if j.Publishing != nil { // the job is resumed from its output
		identity = j.Publishing.Identity
	}
	output, adopted, err := s.storage.OpenVersions(ctx, j)
	if err != nil {
		return nil, err
	}
	s.output = output
	if adopted > 0 {
		s.notef("the model that was in %s is kept as version %d", shortOutput(j), adopted)
	}
	if s.history, err = output.Versions.History(ctx); err != nil {
		return nil, err
	}
	j.Publishing = &job.Publishing{Identity: identity, Current: s.history.Current(), AllowExec: s.AllowExec}
	if !s.Force {
		if earlier := s.earlierRun(ctx); earlier != nil {
			if result, err := s.repeat(ctx, earlier); result != nil || err != nil {
				return result, err
			}
		}
	}
	if err := s.history.CheckWindow(s.rows.window(ctx)); err != nil {
		return nil, err
	}
	if current := j.Current(); current != nil && current.ModelSHA256 == "" {
		return nil, param.Errorf(param.Invalid, "version %d of %s, the current one, is damaged: return to another one with "+
			"parley model rollback", current.Version, shortOutput(j))
	}
	if err := s.checkCurrentCode(ctx); err != nil {
		return nil, err
	}
	return nil, output.ClearCandidate()
}

// earlierRun returns the report of the latest kept run that has had this job and these rows, or nil. If this machine
// cannot read the rows, the job runs, and versions.Output.Submit finds out whether it was a repetition.
func (s *submission) earlierRun(ctx context.Context) *artifact.Report {
	for _, report := range s.history.Runs() {
		if report.Publication.Identity != s.job.Publishing.Identity {
			continue
		}
		if s.job.Model.About().RunsCode {
			s.rows.readAs(s.output.Versions.JobOf(ctx, report))
		}
		if same, _ := s.rows.match(ctx, report); same {
			return report
		}
	}
	return nil
}

// repeat ends a run that has the job and the rows of an earlier one. If that one was rejected by other requirements, its
// model is judged again. repeat returns nil if the job has to be trained after all.
func (s *submission) repeat(ctx context.Context, earlier *artifact.Report) (_ *Result, err error) {
	p, requirements := earlier.Publication, s.job.Run.Publish.Requirements()
	if s.history.IsSuperseded(earlier) {
		s.notef("version %d has this job and these rows, but a later run has replaced it", p.Version)
		return nil, nil
	}
	if err := s.checkHasFolds(earlier); err != nil {
		return nil, err
	}
	switch {
	case p.Published:
		s.warnf("already_trained", "nothing is trained, since version %d has this job and these rows; "+
			"--force trains it again", p.Version)
		if err := s.output.Versions.FinishPruning(ctx, s.history, earlier, s.job.Run.Publish); err != nil {
			return nil, err
		}
	case p.WasJudgedBy(requirements):
		s.warnf("already_trained", "nothing is trained, since the rejected model has this job and these rows; "+
			"--force trains it again")
	case s.history.IsOutdated(p, requirements.Compares()):
		s.notef("the rejected model was not compared with the current version, so it is trained again")
		return nil, nil
	default:
		s.notef("the requirements have changed, so the rejected model is judged again")
		if earlier, err = s.output.Versions.Rejudge(ctx, s.history, s.job.Run.Publish); err != nil {
			return nil, err
		}
		if s.history, err = s.output.Versions.History(ctx); err != nil {
			return nil, err
		}
	}
	return s.repeatedResult(ctx, earlier)
}

// checkHasNoVersions refuses a job without run.publish if its output has versions. Its model would not be the current one.
func (s *submission) checkHasNoVersions(ctx context.Context) error {
	if strings.Contains(s.job.Output, "://") && !s.Force { // the job is refused anyway if there is a model
		return nil
	}
	remote := s.storage.Remote()
	defer remote.Close()
	output, err := versions.Open(s.job.Output, remote.Checkpoints)
	if err != nil {
		return nil // opening the output reports it
	}
	if list, _ := output.List(ctx); list.Current() == 0 { // a job without versions needs no permission to list
		return nil
	}
	return param.Errorf(param.Invalid, "%s has published versions, which a job without run.publish cannot replace: add "+
		"run.publish, or choose another output. parley model promote can publish the model from there", shortOutput(s.job))
}

// repeatedResult is the result of a run that has trained nothing.
func (s *submission) repeatedResult(ctx context.Context, earlier *artifact.Report) (*Result, error) {
	_ = s.output.ClearCandidate()                                          // of a command that was killed after its publication; the next run tries again
	if p := earlier.Publication; s.Detach && s.clusterHasVerdict(ctx, p) { // the caller waits for the job that it is given
		return &Result{Job: s.job, ID: p.JobID}, nil
	}
	result := &Result{Job: s.job, Report: earlier}
	result.Trained = trainedJob(result.ModelPath()) // Current is not set yet, so this is the directory of the version
	return s.withVerdict(result)
}

// clusterHasVerdict reports whether the cluster still has the job of a publication, and says the same about its model.
func (s *submission) clusterHasVerdict(ctx context.Context, p *artifact.Publication) bool {
	cl, err := s.remoteClient(ctx)
	if err != nil {
		return false
	}
	status, err := cl.Status(ctx, p.JobID)
	return err == nil && p.JobID != "" && (status.GetJobs()[0].GetRefusal() == "") == p.Published
}

// withVerdict returns a result with the error of a rejected model, if it has one. It notes the current version.
func (s *submission) withVerdict(result *Result) (*Result, error) {
	p := result.Report.Publication
	if p == nil {
		return result, nil
	}
	if s.history != nil && s.history.Current() != nil {
		result.Current = s.history.Current().Version
	} else if stream := result.Report.Stream; stream != nil {
		result.Current = stream.Version
	}
	if p.Published {
		result.Current = max(result.Current, p.Version)
		return result, nil
	}
	stays := "no version is published yet"
	if result.Current > 0 {
		stays = fmt.Sprintf("version %d stays the current one", result.Current)
	}
	output := shortOutput(s.job)
	return result, exit.With(exit.Unmet, fmt.Errorf("the model is rejected, and %s: %w. To publish it anyway, run parley "+
		"model promote %s %s", stays, p.Err(), access.Quoted(artifact.RejectedPath(output)), access.Quoted(output)))
}

func shortOutput(j *job.Job) string { return access.ShortPath(j.Output) }

// ModelPath returns the directory or URL of the model that the result describes. It has a report.json unless it is the
// output's own model, whose report is beside it.
func (r *Result) ModelPath() string {
	switch p := r.Report.Publication; {
	case p.Rejected():
		return artifact.RejectedPath(r.Job.Output)
	case p != nil && p.Version != r.Current:
		return artifact.VersionPath(r.Job.Output, p.Version)
	}
	return strings.TrimRight(r.Job.Output, "/") + "/" + artifact.ModelDir
}

// isOutdated reports whether a finished job of a cluster cannot give the output its model any more. It was compared with
// another version than the current one, or a later job has replaced its version.
func isOutdated(h *versions.History, j *job.Job, report *artifact.Report) bool {
	p := report.Publication
	if p == nil {
		return false
	}
	if run := h.RunOfJob(p.JobID); run != nil {
		return h.IsSuperseded(run)
	}
	return h.IsOutdated(p, j.Run.Publish.Requirements().Compares())
}
