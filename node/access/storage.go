// Package access opens what a user names in a command or a request: data, models and outputs ([Storage]), a cluster
// with its token ([Connect]), and the cache of parsed rows ([Cache]). It prints nothing.
package access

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
	"parley/internal/storage/partition"
	"parley/internal/storage/source"
	"parley/node"
	"parley/node/client"
	"parley/predict"
)

// Storage opens data, models and outputs, which may be at URLs. It is safe for concurrent use if Warn is.
type Storage struct {
	Warn func(message string)

	mu     sync.Mutex
	warned time.Time // of the last warning of ReportBackoff
}

// CleanupTimeout is the timeout of best-effort cleanups.
const CleanupTimeout = 10 * time.Second

// Remote returns the client with which a command opens URLs.
func (s *Storage) Remote() *node.Remote {
	return node.NewRemote(slog.New(slog.DiscardHandler), s.ReportBackoff)
}

// ReportBackoff warns that a request to an object store is being retried. It ignores short
// backoffs, and warns at most every 30 s.
func (s *Storage) ReportBackoff(why string, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if pause > time.Second && time.Since(s.warned) > 30*time.Second {
		s.warned = time.Now()
		s.Warn("waiting for the object store: " + why)
	}
}

// FormatDetector returns a function that detects the format of the data at a URL.
func (s *Storage) FormatDetector(ctx context.Context) job.Detector {
	return func(url string, selected *partition.Selector) (string, error) {
		// Give up after a while, since the data may be reachable only from the cluster.
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		remote := s.Remote()
		defer remote.Close()
		return datashard.FormatOf(ctx, url, selected, datashard.Options{Remote: remote})
	}
}

// OpenOutput opens a job's output, so that an unusable location fails before training.
func (s *Storage) OpenOutput(ctx context.Context, output string, force bool) (*client.Output, error) {
	return client.OpenOutput(ctx, output, force, source.Options{Waits: s.ReportBackoff})
}

// OpenVersions is OpenOutput for a batch job with run.publish: see client.OpenVersions.
func (s *Storage) OpenVersions(ctx context.Context, j *job.Job) (o *client.Output, adopted int, err error) {
	return client.OpenVersions(ctx, j, source.Options{Waits: s.ReportBackoff})
}

// LocalModel returns the local directory of a model. A model at a URL is downloaded to a temporary directory,
// which end removes.
func (s *Storage) LocalModel(ctx context.Context, name string) (dir string, end func(), err error) {
	remote := s.Remote()
	defer remote.Close()
	return remote.Model(ctx, name, "")
}

// OpenModel opens a local or remote model, and verifies its hashes. done releases it.
func (s *Storage) OpenModel(ctx context.Context, path string) (m *artifact.Model, done func(), err error) {
	dir, done, err := s.LocalModel(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	missing := func(file string) { s.Warn(file + " is missing from the model: copy the model again") }
	if m, err = artifact.VerifyPresent(dir, missing); err != nil {
		done()
		if info, unknown := os.Stat(path); unknown == nil && info.Mode().IsRegular() && job.FormatOf(path) != "" {
			err = fmt.Errorf("%w: this looks like data, and MODEL is the first argument", err)
		}
		return nil, nil, err
	}
	return m, done, nil
}

// OpenScorer reads a model, which may be at a URL. Its files are there until done is called, which also
// closes the scorer.
func (s *Storage) OpenScorer(ctx context.Context, path string) (scorer *predict.Scorer, done func(), err error) {
	m, release, err := s.OpenModel(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	if scorer, err = predict.NewScorer(m); err != nil {
		release()
		return nil, nil, err
	}
	return scorer, func() {
		scorer.Close()
		release()
	}, nil
}
