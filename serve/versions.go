package serve

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/batch"
	"parley/internal/param"
	"parley/predict"
)

// Place is where the versions of a model appear.
type Place interface {
	fmt.Stringer
	// Stamp returns a text that changes whenever the files there do.
	Stamp(ctx context.Context) (string, error)
	// Load reads the model that is there, and checks it against its hashes.
	Load(ctx context.Context) (Loaded, error)
}

// Loaded is a model in memory.
type Loaded struct {
	*predict.Model
	// Corpus has the vectors of the documents among which similar ones are found. It is nil without such documents.
	Corpus []float64
}

// version is a model as it was at one time. Versions count from 1 in each process.
type version struct {
	Loaded
	number int
	since  time.Time
}

func (v *version) String() string { return strconv.Itoa(v.number) }

// served is a model under its name.
type served struct {
	name    string
	live    *watched
	shadow  *watched // nil without one
	metrics modelMetrics
}

// watched has the newest good version from a place.
type watched struct {
	place   Place
	current atomic.Pointer[version]
	refused atomic.Pointer[string] // why the files that are there now are not served; nil if they are
	stamp   string                 // of the files that were judged last; only watch uses it
	metrics versionMetrics
}

// load loads the first version of a model, and of its shadow.
func (s *Server) load(ctx context.Context, e Entry) (*served, error) {
	m := &served{live: &watched{place: e.Place}}
	if _, err := m.live.update(ctx); err != nil {
		return nil, err
	}
	first := m.live.current.Load()
	if m.name = cmp.Or(e.Name, first.Job.Name); strings.Trim(m.name, ".") == "" || strings.ContainsAny(m.name, "/:?#%") {
		return nil, param.Errorf(param.Invalid, "%q cannot be a part of an address: give the model a name, as in name=%s", m.name, e.Place)
	}
	m.metrics, m.live.metrics = s.metrics.ofModel(m.name), s.metrics.ofVersions(m.name, "live")
	if e.Shadow == nil {
		return m, nil
	}
	m.shadow = &watched{place: e.Shadow, metrics: s.metrics.ofVersions(m.name, "shadow")}
	m.metrics.shadow = s.metrics.ofShadow(m.name)
	if _, err := m.shadow.update(ctx); err != nil {
		return nil, err
	}
	if err := m.shadow.current.Load().Succeed(first.Model); err != nil {
		return nil, param.Errorf(param.Invalid, "%s cannot be the shadow of %s: %w", e.Shadow, m.name, err)
	}
	return m, nil
}

// watch takes new versions until ctx ends. It loads one model at a time, so there is at most one more in memory.
func (s *Server) watch(ctx context.Context) {
	for ticks := time.Tick(s.config.Watch); ; { // there are no ticks for 0
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		for _, m := range s.models {
			s.look(ctx, m.name, m.live)
			if m.shadow != nil {
				s.look(ctx, m.name, m.shadow)
			}
		}
	}
}

// loadWithin bounds one look, so that a store that does not answer holds up the other models no longer.
const loadWithin = 15 * time.Minute

// look takes a new version if there is one, and says what came of it.
func (s *Server) look(ctx context.Context, name string, w *watched) {
	bounded, cancel := context.WithTimeout(ctx, loadWithin)
	defer cancel()
	swapped, err := w.update(bounded)
	v := w.current.Load()
	switch log := s.config.Logger.With("model", name, "from", w.place.String(), "version", v.number); {
	case ctx.Err() != nil:
	case err != nil:
		why := err.Error()
		if before := w.refused.Swap(&why); before == nil || *before != why {
			w.metrics.refused.Inc()
			log.Warn("the new model is not used, and the old one stays", "error", why)
		}
	case swapped:
		w.metrics.version.Set(float64(v.number))
		log.Info("a new version is served", "sha256", v.Stored.SHA256())
		giveMemoryBack()
	}
	if w.refused.Load() == nil {
		w.metrics.stale.Set(0)
	} else {
		w.metrics.stale.Set(1)
	}
}

// giveMemoryBack frees the versions that nobody uses. What sync.Pool holds of them goes with the second collection.
func giveMemoryBack() {
	runtime.GC()
	debug.FreeOSMemory()
}

// update loads what is at the place, unless it was judged before.
func (w *watched) update(ctx context.Context) (swapped bool, err error) {
	stamp, err := w.place.Stamp(ctx)
	old := w.current.Load()
	if err == nil && old != nil && stamp == w.stamp {
		return false, nil
	}
	if w.stamp = "not judged"; err != nil {
		return false, err
	}
	if old != nil {
		giveMemoryBack() // a slow request may have held the version before the old one
	}
	loaded, err := w.place.Load(ctx)
	if err == nil || param.KindOf(err) == param.Corrupt { // other errors may go away by themselves
		w.stamp = stamp
	}
	if err != nil {
		return false, err
	}
	next := &version{Loaded: loaded, number: 1, since: time.Now()}
	if old != nil {
		if err := next.Succeed(old.Model); err != nil {
			return false, fmt.Errorf("it is incompatible: %w. Serve it under another name, or start parley serve again", err)
		}
		next.number += old.number
	}
	if err := warm(next.Model); err != nil {
		return false, err
	}
	if w.refused.Store(nil); old != nil && same(old.Model, next.Model) {
		return false, nil
	}
	w.current.Store(next)
	return true, nil
}

// warm does what the first request would wait for, and checks that the model answers with numbers.
func warm(m *predict.Model) error {
	m.Rows().Release()
	var scores predict.Scores
	if m.Score(&scores, &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 0}}, true); scores.Overflow() >= 0 {
		return param.Errorf(param.Corrupt, "%s: its answer for an empty row is not finite: train it again", m.Stored.Dir())
	}
	return nil
}

// same reports whether a model is a copy of another one.
func same(a, b *predict.Model) bool {
	return maps.Equal(a.Stored.Files, b.Stored.Files) && a.Stored.JobSHA256 == b.Stored.JobSHA256 && slices.Equal(a.Classes, b.Classes)
}
