package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"parley/internal/display"
	"parley/internal/job"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// submitOnce submits a job idempotently: if the cluster already has a run with this name, it returns that job. If
// that job failed or was stopped, a new job resumes from its last checkpoint under the name with the attempt
// number appended, and resumed is true.
func submitOnce(ctx context.Context, cl *client.Client, j *job.Job, name string, restart bool) (reply *parleyv1.SubmitReply, resumed bool, err error) {
	for try, run := 1, name; ; run = fmt.Sprintf("%s.%d", name, try) {
		resumed = try > 1
		reply, err = cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Run: run, Resume: resumed, Restart: restart && !resumed, Copies: true})
		if err != nil || !reply.GetKnown() {
			return reply, resumed, err
		}
		s, err := cl.Status(ctx, reply.GetJob())
		if err != nil {
			return nil, false, err
		}
		if !isResumable(s.GetJobs()[0].GetPhase()) {
			return reply, resumed, nil
		}
		try++
	}
}

// connectRetryInterval is the retry interval of connectWithin.
const connectRetryInterval = time.Second

// connectWithin connects to a cluster, and retries while it does not respond or its name does not resolve.
func connectWithin(ctx context.Context, address string, within time.Duration) (*client.Client, error) {
	for began, warned := time.Now(), false; ; {
		cl, err := connect(ctx, address)
		if !errors.Is(err, client.ErrUnreachable) || time.Since(began) >= within {
			return cl, err
		}
		if !warned {
			warned = true
			display.Fprintf(os.Stderr, "parley: waiting up to %v for the cluster: %v\n", within, err)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(connectRetryInterval):
		}
	}
}
