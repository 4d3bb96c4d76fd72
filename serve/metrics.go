package serve

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"parley/internal/feature"
)

// metrics are those of a Server. docs/guides/serving.md lists them.
type metrics struct {
	registry                                 *prometheus.Registry
	connections                              prometheus.Gauge
	displaced                                prometheus.Counter
	rows, refusals, refused, skipped, failed *prometheus.CounterVec
	unseen, outOfRange, unmet, lacking       *prometheus.CounterVec
	version, stale                           *prometheus.GaugeVec
	documents, unsearchable, staleCorpus     *prometheus.GaugeVec
	seconds, difference                      *prometheus.HistogramVec
}

func newMetrics(memory *memoryBudget) *metrics {
	const prefix = "parley_serve_"
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	auto := promauto.With(registry)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return auto.NewCounterVec(prometheus.CounterOpts{Name: prefix + name, Help: help}, labels)
	}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return auto.NewGaugeVec(prometheus.GaugeOpts{Name: prefix + name, Help: help}, labels)
	}
	histogram := func(name, help string, buckets ...float64) *prometheus.HistogramVec {
		return auto.NewHistogramVec(prometheus.HistogramOpts{Name: prefix + name, Help: help, Buckets: buckets}, []string{"model"})
	}
	auto.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + "buffer_bytes", Help: "Memory used by the request and response bodies of larger requests."},
		func() float64 { return float64(memory.used.Load()) })
	return &metrics{
		registry:    registry,
		connections: gauge("connections", "Open connections.").WithLabelValues(),
		displaced:   counter("displaced_connections_total", "Idle connections evicted to admit new ones.").WithLabelValues(),
		rows:        counter("rows_total", "Rows predicted.", "model"),
		unseen:      counter("unseen_categories_total", "Categories that were absent or too rare in the training data.", "model", "column"),
		outOfRange:  counter("out_of_range_values_total", "Numbers and datetimes far outside the range of the training data.", "model", "column"),
		lacking: counter("absent_new_fields_total", "Rows that lacked a field which --allow-new-fields has admitted.",
			"model", "role", "column"),
		refusals:     counter("refusals_total", "Rejected requests, by HTTP status.", "code"),
		refused:      counter("refused_versions_total", "New model versions that were rejected.", "model", "role"),
		unmet:        counter("failed_requirements_total", "New model versions that were rejected because they failed --require.", "model", "role"),
		skipped:      counter("shadow_skipped_rows_total", "Rows that the shadow model skipped because it was behind.", "model"),
		failed:       counter("shadow_failures_total", "Requests that succeeded on the live model and failed on its shadow.", "model"),
		version:      gauge("model_version", "Number of the model version being served.", "model", "role"),
		stale:        gauge("model_stale", "1 while the model's files differ from the version being served.", "model", "role"),
		documents:    gauge("corpus_documents", "Documents of the corpus being searched.", "model"),
		unsearchable: gauge("corpus_unsearchable_documents", "Documents without a term that the model knows.", "model"),
		staleCorpus:  gauge("corpus_stale", "1 while the files of the corpus have changed and cannot be read.", "model"),
		seconds: histogram("request_seconds", "Time from receiving a request's header until its predictions were ready.",
			1e-5, 3e-5, 1e-4, 3e-4, 1e-3, 3e-3, 0.01, 0.03, 0.1, 0.3, 1, 3, 10),
		difference: histogram("shadow_difference", "Difference between the predictions of a model and its shadow for a row; 1 for a different class.",
			0, 1e-4, 1e-3, 0.01, 0.03, 0.1, 0.3, 1, 10, 100, 1e3, 1e4),
	}
}

type modelMetrics struct {
	rows               prometheus.Counter
	seconds            prometheus.Observer
	unseen, outOfRange *prometheus.CounterVec // by column
	shadow             shadowMetrics
}

func (m *metrics) ofModel(name string) modelMetrics {
	model := prometheus.Labels{"model": name}
	return modelMetrics{rows: m.rows.WithLabelValues(name), seconds: m.seconds.WithLabelValues(name),
		unseen: m.unseen.MustCurryWith(model), outOfRange: m.outOfRange.MustCurryWith(model)}
}

func (m *modelMetrics) countUnseen(u *feature.UnseenCounter) {
	for i, n := range u.Counts {
		if c := &u.Columns[i]; n > 0 && c.Numeric {
			m.outOfRange.WithLabelValues(strings.ToValidUTF8(c.Name, "?")).Add(float64(n))
		} else if n > 0 {
			m.unseen.WithLabelValues(strings.ToValidUTF8(c.Name, "?")).Add(float64(n))
		}
	}
}

type shadowMetrics struct {
	skipped, failed prometheus.Counter
	difference      prometheus.Observer
}

func (m *metrics) ofShadow(name string) shadowMetrics {
	return shadowMetrics{m.skipped.WithLabelValues(name), m.failed.WithLabelValues(name), m.difference.WithLabelValues(name)}
}

type corpusMetrics struct {
	documents, unsearchable, stale prometheus.Gauge
}

func (m *metrics) ofCorpus(name string) corpusMetrics {
	return corpusMetrics{
		documents:    m.documents.WithLabelValues(name),
		unsearchable: m.unsearchable.WithLabelValues(name),
		stale:        m.staleCorpus.WithLabelValues(name),
	}
}

type versionMetrics struct {
	version, stale prometheus.Gauge
	refused, unmet prometheus.Counter
	lacking        *prometheus.CounterVec // by column
}

func (m *versionMetrics) countLacking(column string, rows int) {
	m.lacking.WithLabelValues(strings.ToValidUTF8(column, "?")).Add(float64(rows))
}

// ofVersions returns the metrics of a model whose first version is served.
func (m *metrics) ofVersions(name, role string) versionMetrics {
	v := versionMetrics{
		version: m.version.WithLabelValues(name, role),
		stale:   m.stale.WithLabelValues(name, role),
		refused: m.refused.WithLabelValues(name, role),
		unmet:   m.unmet.WithLabelValues(name, role),
		lacking: m.lacking.MustCurryWith(prometheus.Labels{"model": name, "role": role}),
	}
	v.version.Set(1)
	return v
}
