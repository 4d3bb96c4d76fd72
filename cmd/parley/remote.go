package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/storage/source"
	"parley/node"
	"parley/node/client"
	"parley/predict"
)

// newRemote returns the client with which a command opens URLs.
func newRemote() *node.Remote {
	return node.NewRemote(slog.New(slog.DiscardHandler), printBackoff)
}

// lastBackoffMessage records when printBackoff last printed a message.
var lastBackoffMessage struct {
	sync.Mutex
	at time.Time
}

// printBackoff reports on standard error that a request to an object store is being retried. It ignores short
// backoffs, and prints at most every 30 s.
func printBackoff(why string, pause time.Duration) {
	lastBackoffMessage.Lock()
	defer lastBackoffMessage.Unlock()
	if pause > time.Second && time.Since(lastBackoffMessage.at) > 30*time.Second {
		lastBackoffMessage.at = time.Now()
		warnf("waiting for the object store: %v", why)
	}
}

// formatDetector returns a function that detects the format of the data at a URL. It returns "" if the data cannot
// be read; the error surfaces later, when the data is opened.
func formatDetector(ctx context.Context) func(url string) string {
	return func(url string) string {
		// Give up after a while, since the data may be reachable only from the cluster.
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		remote := newRemote()
		defer remote.Close()
		format, err := datashard.FormatOf(ctx, url, datashard.Options{Remote: remote})
		if err != nil {
			return ""
		}
		return format
	}
}

// openOutput opens a job's output, so that an unusable location fails before training.
func openOutput(ctx context.Context, output string, force bool) (*client.Output, error) {
	return client.OpenOutput(ctx, output, force, source.Options{Waits: printBackoff})
}

// localModel returns the local directory of a model. A model at a URL is downloaded to a temporary directory,
// which end removes.
func localModel(ctx context.Context, name string) (dir string, end func(), err error) {
	remote := newRemote()
	defer remote.Close()
	return remote.Model(ctx, name, "")
}

// openModel opens a local or remote model, and verifies its hashes. done releases it.
func openModel(ctx context.Context, path string) (m *artifact.Model, done func(), err error) {
	dir, done, err := localModel(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	missing := func(file string) { warnf("%s is missing from the model: copy the model again", file) }
	if m, err = artifact.VerifyPresent(dir, missing); err != nil {
		done()
		if info, unknown := os.Stat(path); unknown == nil && info.Mode().IsRegular() && job.FormatOf(path) != "" {
			err = fmt.Errorf("%w: this looks like data, and MODEL is the first argument", err)
		}
		return nil, nil, err
	}
	return m, done, nil
}

// openScorer reads a model, which may be at a URL. Its files are there until done is called.
func openScorer(ctx context.Context, path string) (s *predict.Scorer, done func(), err error) {
	m, done, err := openModel(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	if s, err = predict.NewScorer(m); err != nil {
		done()
		return nil, nil, err
	}
	return s, done, nil
}
