package httpapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"parley/internal/diagnostics/drift"
)

func streamDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("parley_stream_"+name, help, append([]string{"parley_job"}, labels...), nil)
}

// The metrics of stream jobs. docs/guides/streams.md lists them.
var (
	lagDesc          = streamDesc("lag", "Consumer lag: what the source has beyond the segments that are cut.", "unit")
	pendingDesc      = streamDesc("pending_rows", "Rows of segments that are cut but not yet learned from.")
	unavailableDesc  = streamDesc("unavailable", "1 if the source or some of its partitions cannot be read, otherwise 0.")
	versionDesc      = streamDesc("version", "Number of the newest published model; 0 for none.")
	publishedDesc    = streamDesc("published_timestamp_seconds", "When the newest model was published, in Unix seconds.")
	unpublishedDesc  = streamDesc("unpublished_rows", "Rows learned from that are in no published model.")
	withheldDesc     = streamDesc("withheld_total", "Models that did not meet run.publish.require.")
	adaptedDesc      = streamDesc("adapted", "1 if the newest model passed run.publish.require only after adapting to rows that failed it, otherwise 0.")
	adaptedTotalDesc = streamDesc("adapted_total", "Models that passed run.publish.require only after adapting to rows that failed it.")
	failedDesc       = streamDesc("failed", "1 if the stream job has failed, otherwise 0.")
	clippedDesc      = streamDesc("clipped_rows_total", "Rows with an outlier that was clipped.")
	windowDesc       = streamDesc("window_metric", "Progressive validation metrics of the last window.", "metric")
	driftDesc        = streamDesc("drift_psi", "Population stability index of the last window against the head of the stream, for the ten columns where it is largest.", "column")
)

func collectStream(j *Job, out chan<- prometheus.Metric) {
	s := j.StreamState()
	if s == nil {
		return
	}
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		if m, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, value, append([]string{j.ID}, labels...)...); err == nil { // a label must be UTF-8
			out <- m
		}
	}
	gauge(failedDesc, boolValue(j.Failed()))
	if j.Over() {
		return
	}
	if s.LagUnit != "" {
		gauge(lagDesc, float64(s.Lag), s.LagUnit)
	}
	gauge(pendingDesc, float64(s.Pending))
	gauge(unavailableDesc, boolValue(s.Unavailable != ""))
	gauge(versionDesc, float64(s.Version))
	gauge(unpublishedDesc, float64(max(0, s.Rows-s.PublishedRows)))
	if !s.Published.IsZero() {
		gauge(publishedDesc, float64(s.Published.Unix()))
	}
	out <- prometheus.MustNewConstMetric(withheldDesc, prometheus.CounterValue, float64(s.Withheld), j.ID)
	gauge(adaptedDesc, boolValue(s.Newest().Adapted))
	out <- prometheus.MustNewConstMetric(adaptedTotalDesc, prometheus.CounterValue, float64(s.Adapted), j.ID)
	out <- prometheus.MustNewConstMetric(clippedDesc, prometheus.CounterValue, float64(s.Clipped), j.ID)
	if len(s.Windows) == 0 {
		return
	}
	last, seen := s.Windows[len(s.Windows)-1], map[string]bool{}
	for name, value := range last.Metrics {
		gauge(windowDesc, value, name)
	}
	for _, d := range last.Drift {
		if !seen[d.Column] { // a repeated series would fail the scrape
			seen[d.Column] = true
			gauge(driftDesc, drift.Score{PSI: d.PSI, Chance: d.Chance}.Shift(), d.Column)
		}
	}
}
