package loader

import (
	"context"
	"fmt"
	"time"

	"parley/datashard"
	"parley/datashard/shardcache"
	"parley/internal/param"
	"parley/internal/report/explain"
	"parley/predict"
	"parley/predict/corpus"
	"parley/predict/offline"
	"parley/serve"
)

// follower reads the corpus of one model version whenever its files have changed. It implements serve.Corpus.
type follower struct {
	cache  *shardcache.Cache
	reader offline.Reader
	input  offline.Input
	model  *predict.Scorer

	// These describe the last reading. stamp is empty if it does not tell whether the files are still the same.
	stamp  string
	failed error
	ended  time.Time
}

// addCorpus gives a model its follower. A user's model also gets its query side.
func (l Loader) addCorpus(m *serve.Loaded) (err error) {
	if m.Output != predict.Named {
		if err := explain.RequireTopics(m.Stored); err != nil {
			return fmt.Errorf("--corpus: %w", err)
		}
		m.Corpus, err = l.follow(m.Scorer)
		return err
	}
	query, item, err := m.Towers()
	if err != nil {
		return fmt.Errorf("--corpus: %w", err)
	}
	if m.Query, err = query.WithSchema(); err != nil {
		return err
	}
	m.Corpus, err = l.follow(item)
	return err
}

// follow returns the follower for a model whose files are still in place. It does not need them afterwards.
func (l Loader) follow(m *predict.Scorer) (_ *follower, err error) {
	input := offline.Input{Path: l.Corpus, Encoding: l.Encoding, Keep: l.Keep}
	if m.Method != nil {
		if input, err = corpus.ItemsInput(input, m); err != nil {
			return nil, err
		}
	}
	if input, err = input.Detached(m.Stored); err != nil {
		return nil, err
	}
	reader := offline.Reader{Remote: l.Store, Warn: l.Warn}
	if l.Cache != nil { // Parquet files that have not changed then need neither downloading nor decoding
		reader.Decoded = l.Cache
	}
	return &follower{cache: l.Cache, reader: reader, input: input, model: m}, nil
}

// String returns the location without credentials.
func (f *follower) String() string { return f.input.Path.String() }

// retryAfter is how soon files that could not be read are tried again although they have not changed. The cause may have
// been elsewhere, such as in a network, but reading a large corpus at every check would keep the processors busy.
const retryAfter = 10 * time.Second

// Read returns the current documents. It transforms only those that old lacks.
func (f *follower) Read(ctx context.Context, old *corpus.Snapshot) (*corpus.Snapshot, error) {
	revision, err := f.revision(ctx)
	if err != nil {
		return nil, err
	}
	if old != nil && revision.Stamp != "" && revision.Stamp == f.stamp {
		if f.failed == nil {
			return old, nil
		}
		if time.Since(f.ended) < retryAfter {
			return nil, f.failed
		}
	}
	now, stamp, err := f.readChanged(ctx, old, revision)
	f.stamp = stamp
	f.failed = err
	f.ended = time.Now()
	return now, err
}

func (f *follower) revision(ctx context.Context) (datashard.Revision, error) {
	return f.reader.Revision(ctx, f.model.Stored, f.input)
}

// readChanged reads files that were found in a revision. stamp is that of the revision if they have stayed in it.
func (f *follower) readChanged(ctx context.Context, old *corpus.Snapshot,
	found datashard.Revision) (_ *corpus.Snapshot, stamp string, err error) {
	select {
	case <-time.After(timeToSettle(found.Changed)):
	case <-ctx.Done():
		return nil, "", context.Cause(ctx)
	}
	documents := corpus.Corpus{Reader: f.reader, Input: f.input, Model: f.model}
	if old == nil { // the cache holds whole corpora, so each change would write all vectors again
		documents.Cache = f.cache
	}
	defer documents.Close()
	now, err := documents.Snapshot(ctx, old)
	if err == nil && old != nil && now.Unsearchable == now.Documents() && old.Unsearchable < old.Documents() {
		now = nil
		why := "no document has a term that the model knows: check the texts and their field names"
		if f.model.Method != nil {
			why = "the vectors of all items have NaN or Inf: check them for missing values"
		}
		err = param.Errorf(param.Invalid, "%s: %s", f, why)
	}

	after, listErr := f.revision(ctx)
	if listErr == nil && after.Stamp == found.Stamp {
		return now, found.Stamp, err
	}
	// A corpus that only grows may never be at rest. But one that has shrunk is probably being rewritten in place.
	if err == nil && old != nil && now.Documents() < old.Documents() {
		return nil, "", param.Errorf(param.Retryable, "%s: is still being written, and has only %d of its %d "+
			"documents so far: write a new file and rename it, to change them all at once",
			f, now.Documents(), old.Documents())
	}
	return now, "", err
}

// timeToSettle returns how long to wait before reading files that last changed at a time. Any change after that gives
// them another time, however coarse the clock of their file system is. A writer that has not finished shows itself too.
func timeToSettle(changed time.Time) time.Duration {
	pause := 100 * time.Millisecond
	if changed.Nanosecond() == 0 { // the clock has whole seconds, or with FAT only even ones
		pause = 2 * time.Second
	}
	return pause - min(max(time.Since(changed), 0), pause)
}
