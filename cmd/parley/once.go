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

// submitOnce submits a job under a name of the user's, unless the cluster has it under that
// name: then the job that is there is followed. If that one has failed or was stopped, a new
// job continues from its last checkpoint, and resumed is true. Its name on the cluster has
// the number of the try behind it.
func submitOnce(ctx context.Context, cl *client.Client, j *job.Job, name string) (reply *parleyv1.SubmitReply, resumed bool, err error) {
	for try, run := 1, name; ; run = fmt.Sprintf("%s.%d", name, try) {
		resumed = try > 1
		reply, err = cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Run: run, Resume: resumed})
		if err != nil || !reply.GetKnown() {
			return reply, resumed, err
		}
		s, err := cl.Status(ctx, reply.GetJob())
		if err != nil {
			return nil, false, err
		}
		if !isBroken(s.GetJobs()[0].GetPhase()) {
			return reply, resumed, nil
		}
		try++
	}
}

// connectEvery is the time between two tries to reach a cluster that is not there yet.
const connectEvery = time.Second

// connectWithin connects to a cluster, and waits for one that does not answer yet or whose name
// cannot be looked up yet.
func connectWithin(ctx context.Context, address string, within time.Duration) (*client.Client, error) {
	for began, told := time.Now(), false; ; {
		cl, err := connect(ctx, address)
		if !errors.Is(err, client.ErrUnreachable) || time.Since(began) >= within {
			return cl, err
		}
		if !told {
			told = true
			display.Fprintf(os.Stderr, "parley: waits %v for the cluster: %v\n", within, err)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(connectEvery):
		}
	}
}
