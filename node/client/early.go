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
	"parley/internal/process/panics"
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
	training bool // the job was training at its last status

	// These describe the last attempt. cancel is nil before the first one.
	cancel  context.CancelFunc
	running panics.WaitGroup
	ended   chan struct{}        // closed once files is set
	files   *artifact.EarlyFiles // of all attempts; nil if they have brought none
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
// it tries again when the job returns to training. While the model is saved, it tries at each status until it has the
// parameters, since the node may not have begun to write them.
func (d *EarlyDownload) Notice(s *parleyv1.JobStatus) {
	if d == nil {
		return
	}
	wasTraining := d.training
	d.training = s.GetPhase() == string(coordinator.Training)
	if !d.isIdle() {
		return
	}
	wantsDictionaries := d.training && !wasTraining && d.files == nil
	wantsParameters := s.GetPhase() == string(coordinator.Saving) && d.files.Hashes()[artifact.ParamsFile] == ""
	if !wantsDictionaries && !wantsParameters {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	d.ended = make(chan struct{})
	address := d.client.coordinator // Follow changes that field when a Raft group elects another leader
	d.running.Go(func() {
		defer close(d.ended)
		defer cancel()
		d.files = d.download(ctx, cancel, address)
	})
}

// isIdle reports whether no attempt is running.
func (d *EarlyDownload) isIdle() bool {
	select {
	case <-d.ended:
		return true
	default:
		return d.cancel == nil
	}
}

// download returns d.files with those that the coordinator sends now. It calls cancel if the coordinator stalls.
func (d *EarlyDownload) download(ctx context.Context, cancel func(), address string) *artifact.EarlyFiles {
	silence := time.AfterFunc(earlyIdleTimeout, cancel)
	defer silence.Stop()
	recv, closeConn, err := d.client.open(ctx, address, &parleyv1.FetchRequest{Job: d.job, Early: true}, 0)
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
	d.running.Wait()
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
