package serve

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"parley/datashard/format/jsonl"
	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/corpus"
)

// Corpus reads the documents that one version of a model searches. Package loader implements it. The server makes one
// call at a time.
type Corpus interface {
	fmt.Stringer
	// Read returns the documents as they are now. old is the result of the last successful call, or nil. The result is old
	// itself if the files have not changed.
	Read(ctx context.Context, old *corpus.Snapshot) (*corpus.Snapshot, error)
}

// corpusState says how well a model follows its corpus, through all its versions.
type corpusState struct {
	refused atomic.Pointer[string] // why the current files cannot be served; nil if they are being served
	metrics corpusMetrics
}

// readCorpus brings the documents of a version up to date, if it has a corpus. The version must not be in service yet.
func (v *version) readCorpus(ctx context.Context) error {
	if v.Corpus == nil {
		return nil
	}
	began := time.Now()
	documents, err := v.Corpus.Read(ctx, v.documents)
	if err == nil && documents != v.documents {
		v.documents = documents
		v.readAt = began
	}
	return err
}

// reportDocuments sets the metrics of the documents that a model has begun to search. It warns if more of them than
// before are of no use, as when a new file has other field names. before is nil if they were read by a new version.
func (s *Server) reportDocuments(m *servedModel, before *corpus.Snapshot) {
	v := m.live.current.Load()
	now := v.documents
	if now == nil {
		return
	}
	m.corpus.metrics.documents.Set(float64(now.Documents()))
	m.corpus.metrics.unsearchable.Set(float64(now.Unsearchable))
	if before == nil {
		before = &corpus.Snapshot{Missing: make([]int, len(now.Columns))}
	}
	log := s.config.Logger.With("model", m.name, "corpus", v.Corpus.String(), "of", now.Documents())
	if now.Unsearchable > before.Unsearchable {
		why := "they are empty or have no term that the model knows: check their field names, or retrain"
		if v.Query != nil {
			why = "their vectors have NaN or Inf: check them for missing values"
		}
		log.Warn("some documents cannot be found, since "+why, "documents", now.Unsearchable,
			"before", before.Unsearchable)
	}
	for i, missing := range now.Missing[:min(len(now.Missing), len(before.Missing))] {
		if missing > before.Missing[i] {
			log.Warn("some documents lack a kept column, so it is null in their hits and fails every comparison",
				"column", now.Columns[i], "documents", missing, "before", before.Missing[i])
		}
	}
}

// followCorpus switches to the current documents if they have changed, and logs the outcome. The version keeps its number.
func (s *Server) followCorpus(ctx context.Context, m *servedModel) {
	next := new(*m.live.current.Load())
	if next.Corpus == nil {
		return
	}
	old := next.documents
	log := s.config.Logger.With("model", m.name, "corpus", next.Corpus.String())
	err := s.attempt(ctx, log, m.corpus.metrics.stale, next.readCorpus)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		why := err.Error()
		if before := m.corpus.refused.Swap(&why); before == nil || *before != why {
			log.Warn("cannot read the changed corpus; still serving the old documents", "error", why)
		}
		m.corpus.metrics.stale.Set(1)
		return
	}
	m.live.current.Store(next)
	m.corpus.refused.Store(nil)
	m.corpus.metrics.stale.Set(0)
	if now := next.documents; now != old {
		if now.Transformed+now.Removed > 0 {
			log.Info("serving the changed corpus", "documents", now.Documents(), "transformed", now.Transformed,
				"removed", now.Removed, "seconds", time.Since(next.readAt).Round(time.Millisecond).Seconds())
		}
		s.reportDocuments(m, old)
		freeMemory()
	}
}

// corpusInfo is the description of a corpus in /v1/models.
type corpusInfo struct {
	Path         string    `json:"path"`
	Documents    int       `json:"documents"`
	Unsearchable int       `json:"unsearchable"`
	Columns      []string  `json:"columns"`
	ReadAt       time.Time `json:"read_at"`
	Refused      *string   `json:"refused,omitempty"`
}

// corpusInfo returns nil for a model without a corpus.
func (m *servedModel) corpusInfo() *corpusInfo {
	v := m.live.current.Load()
	if v.Corpus == nil {
		return nil
	}
	return &corpusInfo{
		Path:         v.Corpus.String(),
		Documents:    v.documents.Documents(),
		Unsearchable: v.documents.Unsearchable,
		Columns:      append([]string{}, v.documents.Columns...),
		ReadAt:       v.readAt,
		Refused:      m.corpus.refused.Load(),
	}
}

// whereParameter is the condition that similar documents must meet.
const whereParameter = "where"

// errWhereUnused refuses a filter that would have no effect, since the client would take the answer for a filtered one.
var errWhereUnused = errors.New("where filters only the output similar, of a model with --corpus: request that output, " +
	`as with "params": {"similar": true}, ` +
	"or remove where. To limit recommendations, give a row candidates or exclude")

// readWhere reads the filter of a request, if it has one.
func (c *call) readWhere(parameters jsonl.Cursor) (err error) {
	switch value := parameters.Member(whereParameter); {
	case value.Peek() == 0, value.Peek() == 'n', value.Peek() == '"' && value.String() == "": // these are like no value
	case c.version.Corpus == nil:
		err = errWhereUnused
	case value.Peek() != '"':
		err = errors.New(`where is not a string: give a condition, as in "where": "year >= 2020"`)
	default:
		c.where, err = c.version.documents.Filter(value.String())
	}
	return err
}

// refuseFilterField refuses a search whose rows have the filter as a field, which the model does not read.
func (c *call) refuseFilterField(name []byte) {
	if string(name) == whereParameter {
		c.sink.Rows.Reject(`%q is not a field of a row: put it among the parameters, beside "top"`, whereParameter)
	}
	if exclude := predict.ExcludeField.String(); c.retrieves() && job.Distance(string(name), exclude) <= 2 {
		c.sink.Rows.Reject("unknown field %.40q: did you mean %q?", name, exclude)
	}
	if c.retrieves() && string(name) == predict.CandidatesField.String() {
		c.sink.Rows.Reject(`%q is only for an als model: limit the items with the parameter "where"`, name)
	}
}

// search returns the documents that are most similar to a row, as JSON.
func (c *call) search(features *batch.CSR, row int) ([]byte, error) {
	ctx, cancel := context.WithDeadline(c.ctx, c.deadline)
	defer cancel()
	find := c.searchDocuments
	if c.retrieves() {
		find = c.searchItems
	}
	hits, err := find(ctx, features, row)
	if ctx.Err() != nil {
		return nil, c.timeoutError()
	}
	if err != nil {
		return nil, err
	}
	text, err := c.version.documents.AppendHits(nil, hits, c.server.config.Limits.Body)
	if errors.Is(err, corpus.ErrTooLong) {
		return nil, c.responseTooLarge()
	}
	return text, err
}

func (c *call) searchDocuments(ctx context.Context, features *batch.CSR, row int) ([]corpus.Hit, error) {
	// Without known terms a row is like no document, although lda gives it a vector.
	if terms, _, _ := features.Known(row, int(c.version.Stored.Columns)); len(terms) == 0 {
		return nil, nil
	}
	return c.version.documents.Search(ctx, c.scores.Vector(row), c.top, c.where)
}
