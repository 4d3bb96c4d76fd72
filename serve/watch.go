package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"parley/internal/process/panics"
)

const (
	// slowAfter is how long a check for changes may take until what is being served counts as stale.
	slowAfter = 30 * time.Second
	// loadTimeout ends a check, so that it is tried anew if its store has stopped responding.
	loadTimeout = 15 * time.Minute
)

// watch reloads changed models and corpora until ctx is cancelled. Each model and each shadow has a goroutine, so that
// a store that stalls holds up only what is in it.
func (s *Server) watch(ctx context.Context) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	for _, m := range s.models {
		watchers.Go(func() { s.poll(ctx, func() { s.checkLive(ctx, m) }) })
		if m.shadow != nil {
			watchers.Go(func() { s.poll(ctx, func() { s.reload(ctx, m.name, m.shadow) }) })
		}
	}
}

// poll calls check at the interval of Config.Watch, until ctx is cancelled.
func (s *Server) poll(ctx context.Context, check func()) {
	for ticks := time.Tick(s.config.Watch); ; { // there are no ticks for 0
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			check()
		}
	}
}

// checkLive brings a model and its corpus up to date. A new version reads the corpus anew, so it does not wait for the
// old version's reading.
func (s *Server) checkLive(ctx context.Context, m *servedModel) {
	documents := m.live.current.Load().documents
	s.reload(ctx, m.name, m.live)
	if m.live.current.Load().documents != documents {
		s.reportDocuments(m, nil)
	}
	if documents == nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var lookout sync.WaitGroup
	defer lookout.Wait()
	defer cancel()
	lookout.Go(func() {
		s.poll(ctx, func() {
			if m.live.hasChanged(ctx) {
				cancel()
			}
		})
	})
	s.followCorpus(ctx, m)
}

// attempt runs one check for changes, within loadTimeout. If that is slow, it says so in the log and sets stale. A
// panic becomes an error, since the files may be changing while they are parsed, and what is in service is intact.
func (s *Server) attempt(ctx context.Context, log *slog.Logger, stale prometheus.Gauge,
	check func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	slow := time.AfterFunc(slowAfter, func() {
		stale.Set(1)
		log.Warn("reading the files is slow, or their store does not respond; still serving the old ones", "after", slowAfter)
	})
	defer slow.Stop()
	p := panics.Catch(func() { err = check(ctx) })
	if p == nil {
		return err
	}
	if isDueForLog(&s.panicked, time.Now()) {
		log.Error("internal error while reading the files", "panic", p.String())
	}
	return errors.Join(p.Fault(), fmt.Errorf("internal error: %v", p.Value))
}
