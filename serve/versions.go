package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/diagnostics/require"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/corpus"
)

// Loader loads the versions of a model from one location. Package loader implements it.
type Loader interface {
	fmt.Stringer
	// Stamp returns a string that changes whenever the model's files do.
	Stamp(ctx context.Context) (string, error)
	// Load reads the current model and verifies its checksums. The error is require.ErrUnmet if it fails a requirement.
	// The server closes the model.
	Load(ctx context.Context) (Loaded, error)
}

// Loaded is a model in memory.
type Loaded struct {
	*predict.Model
	// Published is the model's number among the versions of its output, or 0 if it is not a published model.
	Published int
	// Corpus reads the documents that this model searches. It is nil without a corpus.
	Corpus Corpus
	// Query reads and scores the rows that search the Corpus of a user's model. It is nil for other models.
	Query *predict.Model
}

// version is one loaded version of a model. Versions are numbered from 1 in each process, regardless of
// Loaded.Published.
type version struct {
	Loaded
	number   int
	identity string // the model's artifact.Model.Identity
	sha256   string // its artifact.Model.SHA256
	since    time.Time
	calls    *sync.RWMutex // each call has a read lock; nil unless the model contains code

	documents *corpus.Snapshot // nil without a corpus
	readAt    time.Time        // when these were read
}

func (v *version) String() string { return strconv.Itoa(v.number) }

// The headers that say which model has answered. They are assigned to the map of headers directly, because
// http.Header.Set would change their case.
const (
	sha256Header    = "Parley-Model-SHA256"
	identityHeader  = "Parley-Model-Identity"
	publishedHeader = "Parley-Model-Version"
)

// identify names the version in the headers of a response.
func (v *version) identify(h http.Header) {
	h[sha256Header] = []string{v.sha256}
	h[identityHeader] = []string{v.identity}
	if v.Published > 0 {
		h[publishedHeader] = []string{strconv.Itoa(v.Published)}
	}
}

// inherit prepares a version to serve the clients of another one, or says why it cannot.
func (v *version) inherit(old *version, allowNewFields bool) error {
	if err := v.InheritContract(old.Model); err != nil {
		return err
	}
	fields := v.NewFields()
	if len(fields) == 0 || allowNewFields {
		return nil
	}
	what := fmt.Sprintf("field %q", fields[0])
	if len(fields) > 1 {
		what = fmt.Sprintf("fields %.400s", fmt.Sprintf("%q", fields))
	}
	return fmt.Errorf("it requires the %s, which the served model does not "+
		"(with --allow-new-fields, a new field is a missing value in requests that lack it)", what)
}

// servedModel is a named model with its optional shadow.
type servedModel struct {
	name    string
	live    *reloadingModel
	shadow  *reloadingModel // nil without one
	metrics modelMetrics
	corpus  corpusState
}

// reloadingModel holds the latest valid version from one location.
type reloadingModel struct {
	loader   Loader
	current  atomic.Pointer[version]
	rejected atomic.Pointer[rejection] // why the current files were rejected; nil if they are being served
	stamp    string                    // of the files that need no further check; only the model's watcher uses it
	seen     string                    // the last stamp that the files had, whatever came of them; likewise
	metrics  versionMetrics

	allowNewFields bool // as in Config
}

// load loads the first version of a model, and of its shadow. The caller closes the result, even after an error.
func (s *Server) load(ctx context.Context, e Entry) (*servedModel, error) {
	m := &servedModel{live: &reloadingModel{loader: e.Loader, allowNewFields: s.config.AllowNewFields}}
	if _, err := m.live.update(ctx); err != nil {
		return m, err
	}
	first := m.live.current.Load()
	if m.name = cmp.Or(e.Name, first.Job.Name); strings.Trim(m.name, ".") == "" || strings.ContainsAny(m.name, "/:?#%") {
		return m, param.Errorf(param.Invalid, "%q is not valid in a URL path: give the model a name, as in name=%s", m.name, e.Loader)
	}
	if err := s.keepContract(first.Model, e.ContractFile); err != nil {
		return m, err
	}
	m.metrics, m.live.metrics = s.metrics.ofModel(m.name), s.metrics.ofVersions(m.name, "live")
	if first.Corpus != nil {
		m.corpus.metrics = s.metrics.ofCorpus(m.name)
		s.reportDocuments(m, nil)
	}
	if e.Shadow == nil {
		return m, nil
	}
	m.shadow = &reloadingModel{loader: e.Shadow, metrics: s.metrics.ofVersions(m.name, "shadow"),
		allowNewFields: s.config.AllowNewFields}
	m.metrics.shadow = s.metrics.ofShadow(m.name)
	if _, err := m.shadow.update(ctx); err != nil {
		return m, err
	}
	if err := m.shadow.current.Load().inherit(first, s.config.AllowNewFields); err != nil {
		return m, param.Errorf(param.Invalid, "%s cannot be the shadow of %s: %w", e.Shadow, m.name, err)
	}
	return m, nil
}

// reload switches to a new version if there is one, and logs the outcome.
func (s *Server) reload(ctx context.Context, name string, w *reloadingModel) {
	log := s.config.Logger.With("model", name, "from", w.loader.String())
	var swapped bool
	err := s.attempt(ctx, log, w.metrics.stale, func(ctx context.Context) (err error) {
		swapped, err = w.update(ctx)
		return err
	})
	v := w.current.Load()
	switch log = log.With("version", v.number); {
	case ctx.Err() != nil:
	case err != nil:
		w.reject(err, log)
	case swapped:
		w.metrics.version.Set(float64(v.number))
		if v.Published > 0 {
			log = log.With("published", v.Published)
		}
		if fields := v.NewFields(); len(fields) > 0 {
			log = log.With("new_fields", fields)
		}
		log.Info("serving a new version", "sha256", v.Stored.SHA256())
		freeMemory()
	}
	if w.rejected.Load() == nil {
		w.metrics.stale.Set(0)
	} else {
		w.metrics.stale.Set(1)
	}
}

// reject notes why the current files are not served, and logs it unless it is known.
func (w *reloadingModel) reject(err error, log *slog.Logger) {
	unmet := errors.Is(err, require.ErrUnmet)
	if unmet { // each version is evaluated once
		w.metrics.unmet.Inc()
	}
	why := &rejection{logged: err.Error(), shown: err.Error()}
	if errors.As(err, new(predict.StartError)) {
		why.shown = "its code does not start: the server's log has the cause"
	}
	if before := w.rejected.Swap(why); before == nil || *before != *why || unmet {
		w.metrics.refused.Inc()
		log.Warn("rejected the new model; still serving the old one", "error", why.logged)
	}
}

// rejection says why a model's files are not served.
type rejection struct {
	logged string
	shown  string // to clients, who must not see the model's code
}

// freeMemory frees unused versions. It takes two collections to clear their references in sync.Pool.
func freeMemory() {
	runtime.GC()
	debug.FreeOSMemory()
}

// notChecked is a stamp that no files have.
const notChecked = "not checked"

// hasChanged reports whether there are other files than at the last update.
func (w *reloadingModel) hasChanged(ctx context.Context) bool {
	stamp, err := w.loader.Stamp(ctx)
	return err == nil && stamp != w.seen
}

// update loads the current files, unless they were checked before.
func (w *reloadingModel) update(ctx context.Context) (swapped bool, err error) {
	stamp, err := w.loader.Stamp(ctx)
	w.seen = stamp
	old := w.current.Load()
	if err == nil && old != nil && stamp == w.stamp {
		return false, nil
	}
	w.stamp = notChecked
	if err != nil {
		return false, err
	}
	if old != nil {
		freeMemory() // free an earlier version that a slow request kept alive at the last reload
	}
	loaded, err := w.loader.Load(ctx)
	isFinal := param.KindOf(err) == param.Corrupt || errors.Is(err, require.ErrUnmet) || errors.Is(err, predict.ErrExecNotAllowed)
	if isFinal { // other errors may be transient
		w.stamp = stamp
	}
	if err != nil {
		return false, err
	}
	swapped, err = w.replace(ctx, old, loaded)
	if !errors.Is(err, errCorpus) { // otherwise the model may be sound, so it is tried again
		w.stamp = stamp
	}
	if now := w.current.Load(); now == nil || now.Model != loaded.Model {
		loaded.Close()
	} else if old != nil {
		old.retire()
	}
	return swapped, err
}

// errCorpus is wrapped by the error of a new version that cannot read its corpus.
var errCorpus = errors.New("--corpus")

// replace serves a model in place of old, unless it is incompatible or the same. old is nil for the first version.
func (w *reloadingModel) replace(ctx context.Context, old *version, loaded Loaded) (swapped bool, err error) {
	next := &version{Loaded: loaded, number: 1, identity: loaded.Stored.Identity(), since: time.Now(),
		sha256: loaded.Stored.SHA256()}
	if loaded.Output == predict.Named {
		next.calls = new(sync.RWMutex)
	}
	if old != nil {
		if err := next.inherit(old, w.allowNewFields); err != nil {
			return false, fmt.Errorf("it is incompatible: %w. Serve it under another name, or restart parley serve", err)
		}
		next.number += old.number
	}
	if err := warmUp(ctx, next.Model); err != nil {
		return false, err
	}
	if old != nil && old.identity == next.identity {
		w.rejected.Store(nil)
		if next.Published == old.Published {
			return false, nil
		}
		// The same model was published again, which does not count as a reload.
		next = new(*old)
		next.Published = loaded.Published
	} else if err := next.readCorpus(ctx); err != nil {
		return false, fmt.Errorf("%w: %w", errCorpus, err)
	}
	w.rejected.Store(nil)
	w.current.Store(next)
	return true, nil
}

// warmUp initializes what the first request would wait for, and checks that the model's output is finite.
func warmUp(ctx context.Context, m *predict.Model) error {
	m.Rows().Release()
	if m.Output == predict.Items { // which was prepared and checked when it was opened
		return nil
	}
	if m.Output == predict.Named { // no row is known to be valid for it
		return m.StartServing(ctx, time.Now)
	}
	var scores predict.Scores
	if err := m.Score(&scores, &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 0}}, true); err != nil {
		return err
	}
	if scores.Overflow() >= 0 {
		return param.Errorf(param.Corrupt, "%s: its prediction for an empty row is not finite: retrain it", m.Stored.Dir())
	}
	return nil
}
