package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/internal/storage/source"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// submit submits a detached job and prints its ID. A node with access to the output writes the results there.
func (o trainOptions) submit(ctx context.Context, cl *client.Client, j *job.Job, resume bool) error {
	options := source.Options{Waits: printBackoff}
	claim, err := client.Claim(ctx, j.Output, o.force, options)
	if err != nil {
		warnf("the results will stay on the cluster; download them with parley job fetch: output: %v", err)
		claim = &parleyv1.Claim{} // matches no node
	}
	reply, err := cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Resume: resume, Restart: o.restart, Claim: claim})
	if err != nil {
		if claim.GetFile() != "" {
			client.Unclaim(ctx, j.Output, claim, options)
		}
		return err
	}
	warnSharedOutput(reply, j)
	warnUnseen(reply, j)
	if why := reply.GetUnwritable(); why != "" {
		warnf("%s. Unless another node can write there, the results stay on the cluster; download them with parley job fetch %s DIR", why, reply.GetJob())
	}
	if _, err := artifact.Open(j.Output); err == nil && !o.force {
		warnf("%s already contains a finished model, which is kept: download the new one with parley job fetch %s DIR when the job is done, or use --force to overwrite it", j.Output, reply.GetJob())
	}
	if o.json {
		return printJSON(os.Stdout, struct {
			Job string `json:"job"`
		}{reply.GetJob()})
	}
	_, err = display.Println(reply.GetJob())
	return err
}

// warnSharedOutput warns if another job of the cluster writes to the same output.
func warnSharedOutput(reply *parleyv1.SubmitReply, j *job.Job) {
	if other := reply.GetBeside(); other != "" {
		warnf("job %s also writes to %s: the model of the job that finishes first is kept, unless the other job uses --force", other, j.Output)
	}
}

// warnUnseen warns of the paths of a detached job that the coordinator does not see.
func warnUnseen(reply *parleyv1.SubmitReply, j *job.Job) {
	for _, path := range reply.GetUnseen() {
		effect := "the job fails: it was not uploaded, so check the path, or use shared storage or a URL"
		if path == j.Output && j.IsStream() {
			effect = "models are published on a server's own disk: stop the job, and use shared storage or an s3:// URL"
		} else if path == j.Output {
			effect = "the results stay on the cluster: download them with parley job fetch " + reply.GetJob() + " DIR"
		}
		printWarning("the coordinator does not see " + path + " of this machine. Unless the other nodes do, " + effect)
	}
}

// warnResumable warns if a job that starts over could be resumed instead.
func warnResumable(j *job.Job) {
	if _, err := artifact.Open(j.Output); err == nil { // the earlier run finished
		return
	}
	if found, _ := filepath.Glob(filepath.Join(job.DefaultCheckpoints(j.Output), "*", "manifest.json")); len(found) > 0 {
		warnf("%s has checkpoints of an earlier run, but this run starts over: use parley resume %s to continue the earlier one",
			shortPath(j.Output), quoted(shortPath(j.Output)))
	}
}

// runOnce runs a job idempotently: if the cluster already has a run with the name of --once, it follows that job. If
// that job failed or was stopped, a new job resumes from its last checkpoint under the name with the attempt
// number appended.
func (o trainOptions) runOnce(ctx context.Context, cl *client.Client, j *job.Job, to *client.Output, resume bool) error {
	for try, run := 1, o.once; ; try, run, resume = try+1, fmt.Sprintf("%s.%d", o.once, try+1), true {
		reply, err := cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Run: run, Resume: resume, Restart: o.restart && !resume, Copies: true})
		if err != nil {
			return err
		}
		if reply.GetKnown() {
			s, err := cl.Status(ctx, reply.GetJob())
			if err != nil {
				return err
			}
			if isResumable(s.GetJobs()[0].GetPhase()) {
				continue
			}
		} else if !resume && !j.IsStream() {
			warnResumable(j)
		}
		warnSharedOutput(reply, j)
		err = follow(ctx, cl, o, j, reply.GetJob(), to, resume)
		// An earlier command was interrupted, and its job was still stopping when this one began to follow it.
		if !reply.GetKnown() || !errors.Is(err, errInterruptedElsewhere) {
			return err
		}
	}
}
