package httpapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"parley/datashard/shardcache"
)

// diskCollector exports the metrics of the data directory, the cache of parsed rows, and the rows from other trainers.
type diskCollector struct{ Config }

var (
	diskDesc = prometheus.NewDesc("parley_node_disk_bytes", "Size of the file system that holds the data directory.", nil, nil)
	freeDesc = prometheus.NewDesc("parley_node_disk_free_bytes", "Free space available to the node on the file system of the data directory.", nil, nil)

	fallbacksDesc = prometheus.NewDesc("parley_node_row_fallbacks_total",
		"Requests for rows or categories that another trainer has declined or failed to answer.", nil, nil)
)

type cacheMetric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*shardcache.Stats) int64
}

func ofCache(name, help string, kind prometheus.ValueType, value func(*shardcache.Stats) int64) cacheMetric {
	return cacheMetric{prometheus.NewDesc("parley_cache_"+name, help, nil, nil), kind, value}
}

var cacheMetrics = []cacheMetric{
	ofCache("bytes", "Size of the cache of parsed rows.", prometheus.GaugeValue, func(s *shardcache.Stats) int64 { return s.Bytes }),
	ofCache("hits_total", "Data shards found in the cache.", prometheus.CounterValue, func(s *shardcache.Stats) int64 { return s.Hits }),
	ofCache("misses_total", "Data shards not found in the cache, and parsed.", prometheus.CounterValue, func(s *shardcache.Stats) int64 { return s.Misses }),
	ofCache("evicted_total", "Data shards evicted from the cache.", prometheus.CounterValue, func(s *shardcache.Stats) int64 { return s.Evicted }),
	ofCache("damaged_total", "Corrupt cache files that were removed.", prometheus.CounterValue, func(s *shardcache.Stats) int64 { return s.Damaged }),
}

// Describe implements prometheus.Collector.
func (c diskCollector) Describe(out chan<- *prometheus.Desc) {
	out <- diskDesc
	out <- freeDesc
	out <- fallbacksDesc
	for _, m := range cacheMetrics {
		out <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (c diskCollector) Collect(out chan<- prometheus.Metric) {
	if c.Disk != nil {
		c.collectDisk(out)
	}
	if c.Fallbacks != nil {
		out <- prometheus.MustNewConstMetric(fallbacksDesc, prometheus.CounterValue, float64(c.Fallbacks()))
	}
	if c.Cache == nil {
		return
	}
	s := c.Cache()
	for _, m := range cacheMetrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, float64(m.value(&s)))
	}
}

func (c diskCollector) collectDisk(out chan<- prometheus.Metric) {
	size, free, err := c.Disk()
	if err != nil {
		out <- prometheus.NewInvalidMetric(diskDesc, err)
		return
	}
	out <- prometheus.MustNewConstMetric(diskDesc, prometheus.GaugeValue, float64(size))
	out <- prometheus.MustNewConstMetric(freeDesc, prometheus.GaugeValue, float64(free))
}
