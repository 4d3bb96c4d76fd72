package client

// This file copies parts of a large model before its job has ended. With millions of categories, most of a model is its
// dictionaries and its vocabulary, which are final before training begins, and are copied while the job trains. Large
// parameter files are copied while the coordinator's node writes them. That only saves time: Save checks the hashes of
// these files, and copies those that are missing or differ.

import (
	"context"
	"io"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	parleyv1 "parley/proto/parley/v1"
)

// earlyIdleTimeout bounds the wait for each piece of an early download. The first one follows only when the coordinator
// has written out the dictionaries.
const earlyIdleTimeout = 30 * time.Second

// EarlyDownload copies files of a job's model while the job runs. Its methods must be called from the
// goroutine that uses the Client. A nil *EarlyDownload does nothing.
type EarlyDownload struct {
	client   *Client
	job, dir string
	asked    earlyOccasion        // the occasion of the last attempt, while that occasion lasts
	files    *artifact.EarlyFiles // of all attempts that have ended; nil if they have brought none

	// result gets the files when the current attempt ends, and cancel ends it. result is nil between attempts.
	result chan *artifact.EarlyFiles
	cancel context.CancelFunc
}

// earlyOccasion is a state of a job in which the coordinator may have files to send. Each gets one request.
type earlyOccasion int

const (
	noOccasion      earlyOccasion = iota
	whileTraining                 // the dictionaries are final
	whileEvaluating               // a long final evaluation, during which the node may write the parameters ahead
	beforeWriting                 // the model is being saved, and no written parameters have been reported yet
	whileWriting                  // some have, so a request cannot come too soon
)

// longEvaluation is the number of seconds after which an evaluation is worth a request. The order to write the
// parameters ahead has arrived by then.
const longEvaluation = 2

func occasionOf(s *parleyv1.JobStatus) earlyOccasion {
	switch phase := coordinator.Phase(s.GetPhase()); {
	case phase == coordinator.Training:
		return whileTraining
	// The activity has another name while an epoch or a trial is validated.
	case s.GetActivity().GetName() == string(coordinator.Evaluating) && s.GetActivity().GetElapsed() >= longEvaluation:
		return whileEvaluating
	case phase != coordinator.Saving:
		return noOccasion
	case s.GetActivity().GetProgress() > 0:
		return whileWriting
	}
	return beforeWriting
}

// DownloadEarly returns a download to an output, whose files Save then uses. It returns nil if the model need not be
// copied to this machine. The caller must pass the job's statuses to Notice, and call Close.
func (c *Client) DownloadEarly(to *Output, id string) *EarlyDownload {
	to.early = nil
	if c.Kept == nil {
		to.early = &EarlyDownload{client: c, job: id, dir: to.Dir}
	}
	return to.early
}

// Notice begins to download when a job begins to train. If that has brought nothing, as in the first fit of data.refit,
// it tries again when the job returns to training. It asks for the tensor files that it lacks during a long evaluation,
// and when the model is being saved. It does so once more when the node reports progress, since the request before may
// have come before the node began to write.
func (d *EarlyDownload) Notice(s *parleyv1.JobStatus) {
	if d == nil {
		return
	}
	select {
	case d.files = <-d.result:
		d.result = nil
	default:
	}
	occasion := occasionOf(s)
	if occasion == d.asked || d.result != nil {
		return
	}
	d.asked = occasion
	switch occasion {
	case whileTraining:
		if d.files == nil {
			d.start()
		}
	case whileEvaluating, beforeWriting, whileWriting:
		d.start()
	}
}

// start begins an attempt. d.files must not change until its result has been received.
func (d *EarlyDownload) start() {
	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	result := make(chan *artifact.EarlyFiles, 1) // the attempt ends without waiting for the next status
	d.result = result
	address := d.client.coordinator // Follow changes that field when a Raft group elects another leader
	go func() {
		defer cancel()
		result <- d.download(ctx, cancel, address)
	}()
}

// wait waits for the current attempt, if there is one.
func (d *EarlyDownload) wait() {
	if d.result != nil {
		d.files = <-d.result
		d.result = nil
	}
}

// download returns d.files with those that the coordinator sends now. It calls cancel if the coordinator stalls.
func (d *EarlyDownload) download(ctx context.Context, cancel func(), address string) *artifact.EarlyFiles {
	silence := time.AfterFunc(earlyIdleTimeout, cancel)
	defer silence.Stop()
	request := &parleyv1.FetchRequest{Job: d.job, Early: true, Held: d.files.Hashes()}
	recv, closeConn, err := d.client.open(ctx, address, request, 0)
	if err != nil {
		return d.files
	}
	defer closeConn()
	next := func() (*parleyv1.FetchReply, error) {
		silence.Reset(earlyIdleTimeout)
		return recv()
	}
	files, _ := d.files.Add(d.dir, func(create func(string) (io.WriteCloser, error)) error {
		return receive(next, create)
	})
	return files
}

// take waits for a running attempt, and returns the files, or nil. The caller must discard them.
func (d *EarlyDownload) take() *artifact.EarlyFiles {
	if d == nil {
		return nil
	}
	d.wait()
	files := d.files
	d.files = nil
	return files
}

// Close ends the download, and deletes the files unless Save has used them.
func (d *EarlyDownload) Close() {
	if d != nil && d.cancel != nil {
		d.cancel()
		d.take().Discard()
	}
}
