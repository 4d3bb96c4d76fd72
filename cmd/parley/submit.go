package main

import (
	"context"
	"os"
	"path/filepath"

	"parley/internal/artifact"
	"parley/internal/display"
	"parley/internal/job"
	"parley/internal/source"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// submit submits a job that nobody follows, and prints its id. A node that sees the output writes
// the results there.
func (o trainOptions) submit(ctx context.Context, cl *client.Client, j *job.Job, resume bool) error {
	options := source.Options{Waits: tellWait}
	claim, err := client.Claim(ctx, j.Output, o.force, options)
	if err != nil {
		display.Fprintf(os.Stderr, "parley: the results will stay on the cluster, and parley job fetch copies them: output: %v\n", err)
		claim = &parleyv1.Claim{} // nobody will find it
	}
	reply, err := cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Resume: resume, Claim: claim})
	if err != nil {
		if claim.GetFile() != "" {
			client.Unclaim(ctx, j.Output, claim, options)
		}
		return err
	}
	warnOfOutput(reply, j)
	if why := reply.GetUnwritable(); why != "" {
		display.Fprintf(os.Stderr, "parley: %s. Unless another node may write there, the results stay on the cluster, and parley job fetch %s DIR copies them\n", why, reply.GetJob())
	}
	if _, err := artifact.Open(j.Output); err == nil && !o.force {
		display.Fprintf(os.Stderr, "parley: %s already holds a finished model, which stays: parley job fetch %s DIR copies the new one when the job is done; --force replaces it\n", j.Output, reply.GetJob())
	}
	if o.json {
		return printJSON(os.Stdout, struct {
			Job string `json:"job"`
		}{reply.GetJob()})
	}
	_, err = display.Println(reply.GetJob())
	return err
}

// warnOfOutput says that another job of the cluster writes to the same output.
func warnOfOutput(reply *parleyv1.SubmitReply, j *job.Job) {
	if other := reply.GetBeside(); other != "" {
		display.Fprintf(os.Stderr, "parley: job %s also writes to %s: the model of the job that ends first stays there, unless the other one has --force\n", other, j.Output)
	}
}

// warnOfEarlier says that a job which begins anew could be continued instead.
func warnOfEarlier(j *job.Job) {
	if _, err := artifact.Open(j.Output); err == nil { // it came to its end
		return
	}
	if found, _ := filepath.Glob(filepath.Join(job.DefaultCheckpoints(j.Output), "*", "manifest.json")); len(found) > 0 {
		display.Fprintf(os.Stderr, "parley: %s has checkpoints of an earlier run, and this one begins anew: parley resume %s continues that\n", shortPath(j.Output), quoted(shortPath(j.Output)))
	}
}
