package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/storage/checkpoint"
	"parley/node/client"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// uploader sends a cluster the local files of jobs, and shows its progress. A nil uploader does nothing.
type uploader struct {
	session  *upload.Session
	progress *progress
	shown    time.Time
}

// newUploader returns nil for the embedded cluster, whose address is empty.
func newUploader(cl *client.Client, address string) *uploader {
	if address == "" {
		return nil
	}
	u := &uploader{progress: newProgress(os.Stderr), shown: time.Now()}
	u.session = upload.NewSession(cl.Uploads(), u)
	return u
}

// prepare uploads what a job needs. models are those of its task.
func (u *uploader) prepare(ctx context.Context, j *job.Job, models ...*artifact.Model) error {
	if u == nil {
		return nil
	}
	defer u.progress.erase()
	return unreachable(u.session.Prepare(ctx, j, models...))
}

// sendCheckpoints uploads the checkpoints that a prepared job may resume from, and returns the latest one, or nil.
func (u *uploader) sendCheckpoints(ctx context.Context, j *job.Job) (*checkpoint.Manifest, error) {
	if u == nil {
		return nil, nil
	}
	defer u.progress.erase()
	sent, err := u.session.SendCheckpoints(ctx, j)
	return sent, unreachable(err)
}

func (u *uploader) close(ctx context.Context) {
	if u != nil {
		u.session.Close(ctx)
	}
}

// Progress, Note and Warn implement upload.Observer.
func (u *uploader) Progress(doing, path string, done, total upload.Size) {
	const barInterval, lineInterval = 100 * time.Millisecond, 10 * time.Second
	p, since := u.progress, time.Since(u.shown)
	if since < barInterval || !p.live && since < lineInterval {
		return
	}
	u.shown = time.Now()
	text := fmt.Sprintf("%s %s, %v of %v", doing, filepath.Base(path), done, total)
	if !p.live {
		p.line("%s", text)
		return
	}
	p.show(progressBar(&parleyv1.JobStatus{Progress: new(float64(done) / float64(total))}) + text)
}

func (u *uploader) Note(message string) { u.progress.line("%s", message) }

func (u *uploader) Warn(message string) {
	u.progress.erase()
	printWarning(message)
}
