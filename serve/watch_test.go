package serve

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/predict"
	"parley/predict/corpus"
)

// troubled is a searched whose changed corpus is read by trouble. The first reading of each version succeeds.
type troubled struct {
	searched
	trouble func(context.Context) error
}

func (c troubled) Load(ctx context.Context) (Loaded, error) {
	m, err := c.searched.Load(ctx)
	if err == nil {
		c.searched = m.Corpus.(searched)
		m.Corpus = c
	}
	return m, err
}

func (c troubled) Read(ctx context.Context, old *corpus.Snapshot) (*corpus.Snapshot, error) {
	if old == nil {
		return c.searched.Read(ctx, nil)
	}
	return old, c.trouble(ctx)
}

// republished is a Loader whose model has the published number in a variable.
type republished struct {
	Loader
	number *atomic.Int32
}

func (r republished) Stamp(context.Context) (string, error) {
	return string('0' + r.number.Load()), nil
}

func (r republished) Load(ctx context.Context) (Loaded, error) {
	m, err := r.Loader.Load(ctx)
	m.Published = int(r.number.Load())
	return m, err
}

func TestStalledCorpusHoldsUpNoVersion(t *testing.T) {
	_, path, _ := searching(t)
	stall := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	synctest.Test(t, func(t *testing.T) {
		var news, homes atomic.Int32
		s := newTested(t, func(c *Config) {
			c.Watch = time.Second
			c.Models = []Entry{
				{Loader: republished{troubled{searched{folder: testdata + "news", path: path}, stall}, &news}},
				{Loader: republished{folder(testdata + "homes"), &homes}},
			}
		})
		go s.watch(t.Context())
		time.Sleep(slowAfter + 2*time.Second)
		s.metric(`corpus_stale{model="news"} 1`)
		for name, number := range map[string]*atomic.Int32{"homes": &homes, "news": &news} {
			number.Store(7)
			time.Sleep(3 * time.Second)
			if got := s.named(name).live.current.Load().Published; got != 7 {
				t.Errorf("%s is served in version %d", name, got)
			}
		}
	})
}

func TestPanicWhileReadingLeavesTheOldCorpus(t *testing.T) {
	_, path, _ := searching(t)
	s := newTested(t, func(c *Config) {
		crash := func(context.Context) error { panic("injected") }
		c.Models = []Entry{{Loader: troubled{searched{folder: testdata + "news", path: path}, crash}}}
	})
	s.followCorpus(t.Context(), s.models[0])
	s.expect(200, `"id":"moon-1"`, "/invocations", searchFor("null"))
	s.expect(200, "internal error: injected", "/v1/models", "")
	s.metric(`corpus_stale{model="news"} 1`)
}

func TestClientsDoNotSeeTheCode(t *testing.T) {
	const traceback = "/home/ann/model.py:7: secret_formula(x)"
	s := newTested(t)
	w := s.ask("/ping", "")
	w.Body.Reset()
	s.sendError(w, newRequest(homes, oslo), httpErrorf(500, traceback))
	if body := w.Body.String(); strings.Contains(body, "secret") || !strings.Contains(body, "the server's log") {
		t.Errorf("the response is %s", body)
	}
	var log strings.Builder
	s.models[0].live.reject(predict.StartError{Err: errors.New(traceback)}, slog.New(slog.NewTextHandler(&log, nil)))
	catalog := s.ask("/v1/models", "").Body.String()
	if strings.Contains(catalog, "secret") || !strings.Contains(catalog, "does not start") || !strings.Contains(log.String(), traceback) {
		t.Errorf("the catalog is %s, and the log %s", catalog, &log)
	}
}
