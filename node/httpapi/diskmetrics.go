package httpapi

import "github.com/prometheus/client_golang/prometheus"

var (
	diskDesc = prometheus.NewDesc("parley_node_disk_bytes", "Size of the file system that holds the data directory.", nil, nil)
	freeDesc = prometheus.NewDesc("parley_node_disk_free_bytes", "Free space available to the node on the file system of the data directory.", nil, nil)

	fallbacksDesc = prometheus.NewDesc("parley_node_row_fallbacks_total",
		"Requests for rows or categories that another trainer has declined or failed to answer.", nil, nil)
)

// collectStorage exports the metrics of the data directory, the cache of parsed rows, and the rows from other trainers.
func (c Config) collectStorage(out chan<- prometheus.Metric) {
	if c.Disk != nil {
		c.collectDisk(out)
	}
	if c.Fallbacks != nil {
		out <- prometheus.MustNewConstMetric(fallbacksDesc, prometheus.CounterValue, float64(c.Fallbacks()))
	}
	if c.Cache == nil {
		return
	}
	export := func(name, help string, kind prometheus.ValueType, value int64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("parley_cache_"+name, help, nil, nil), kind, float64(value))
	}
	s := c.Cache()
	export("bytes", "Size of the cache of parsed rows.", prometheus.GaugeValue, s.Bytes)
	export("hits_total", "Data shards found in the cache.", prometheus.CounterValue, s.Hits)
	export("misses_total", "Data shards not found in the cache, and parsed.", prometheus.CounterValue, s.Misses)
	export("evicted_total", "Data shards evicted from the cache.", prometheus.CounterValue, s.Evicted)
	export("damaged_total", "Corrupt cache files that were removed.", prometheus.CounterValue, s.Damaged)
}

func (c Config) collectDisk(out chan<- prometheus.Metric) {
	size, free, err := c.Disk()
	if err != nil {
		out <- prometheus.NewInvalidMetric(diskDesc, err)
		return
	}
	out <- prometheus.MustNewConstMetric(diskDesc, prometheus.GaugeValue, float64(size))
	out <- prometheus.MustNewConstMetric(freeDesc, prometheus.GaugeValue, float64(free))
}
