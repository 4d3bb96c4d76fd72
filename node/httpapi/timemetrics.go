package httpapi

import (
	"encoding/json"

	"github.com/prometheus/client_golang/prometheus"

	"parley/internal/artifact"
)

func linkDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("parley_job_busiest_link_"+name, help, []string{"parley_job", "node", "direction"}, nil)
}

// Where the time of a job has gone, as in artifact.Utilization.
var (
	timeShareDesc = prometheus.NewDesc("parley_job_node_time_ratio",
		"Share of the node's time in the job that it has spent computing, transferring or waiting.",
		[]string{"parley_job", "node", "activity"}, nil)
	linkBytesDesc = linkDesc("bytes", "Traffic of the link and direction that has carried the most during the job.")
	linkRatioDesc = linkDesc("ratio", "Traffic of the busiest link over the mean of the job's trainers and servers.")
	linkPeakDesc  = linkDesc("peak_bytes_per_second", "Highest rate that the busiest link has reached during the job.")
)

func collectUtilization(j *Job, out chan<- prometheus.Metric) {
	var u artifact.Utilization
	if json.Unmarshal(j.Utilization, &u) != nil { // the job has none
		return
	}
	gauge := func(desc *prometheus.Desc, value float64, node, label string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, j.ID, node, label)
	}
	seen := map[string]bool{} // a duplicate series would fail the whole scrape
	for _, n := range u.ByNode {
		if s := n.TimeShares; s != nil && !seen[n.Node] {
			seen[n.Node] = true
			gauge(timeShareDesc, s.Computing, n.Node, "computing")
			gauge(timeShareDesc, s.Transferring, n.Node, "transferring")
			gauge(timeShareDesc, s.Waiting, n.Node, "waiting")
		}
	}
	if l := u.BusiestLink; l != nil {
		gauge(linkBytesDesc, float64(l.Bytes), l.Node, l.Direction)
		gauge(linkRatioDesc, l.Ratio, l.Node, l.Direction)
		gauge(linkPeakDesc, float64(l.PeakRate), l.Node, l.Direction)
	}
}
