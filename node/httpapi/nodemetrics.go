package httpapi

import "github.com/prometheus/client_golang/prometheus"

func nodeDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("parley_cluster_node_"+name, help, []string{"node"}, nil)
}

// The resources of all nodes, which the leader has from their heartbeats.
var (
	memoryDesc      = nodeDesc("memory_bytes", "Resident memory of the node's process.")
	memoryLimitDesc = nodeDesc("memory_limit_bytes", "Memory that the node's process could get.")
	cpuDesc         = nodeDesc("cpu_cores", "Cores that the node's process has kept busy in the last seconds.")
	cpuLimitDesc    = nodeDesc("cpu_limit_cores", "Cores that the node's process may use.")
	gpusDesc        = nodeDesc("gpus", "GPUs on which the node runs a PyTorch module.")
	gpuLimitDesc    = nodeDesc("gpu_limit", "GPUs that the node may use.")
	diskUsedDesc    = nodeDesc("disk_used_bytes", "Space that is not available on the file system of the node's data directory.")
	diskLimitDesc   = nodeDesc("disk_limit_bytes", "Size of the file system of the node's data directory.")
	sentDesc        = nodeDesc("sent_bytes_per_second", "Outbound traffic of the node's network interface in the last seconds.")
	receivedDesc    = nodeDesc("received_bytes_per_second", "Inbound traffic of the node's network interface in the last seconds.")
	lostDesc        = prometheus.NewDesc("parley_cluster_lost_nodes", "Nodes that were lost in the last hour, without those that left on request.", nil, nil)
	unreachableDesc = prometheus.NewDesc("parley_cluster_unreachable_nodes",
		"Registered nodes that get no work, because connections between them and other nodes fail.", nil, nil)
)

func collectNodes(s *Status, out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(lostDesc, prometheus.GaugeValue, float64(s.Failures()))
	out <- prometheus.MustNewConstMetric(unreachableDesc, prometheus.GaugeValue, float64(s.UnreachableNodes()))
	for _, m := range s.Members {
		gauge := func(desc *prometheus.Desc, value float64) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, m.Node)
		}
		usage := func(used, limit *prometheus.Desc, u *Usage) {
			if u != nil {
				gauge(used, u.Used)
				gauge(limit, u.Limit)
			}
		}
		usage(memoryDesc, memoryLimitDesc, m.Memory)
		usage(cpuDesc, cpuLimitDesc, m.CPU)
		usage(gpusDesc, gpuLimitDesc, m.GPUs)
		usage(diskUsedDesc, diskLimitDesc, m.Disk)
		if m.Network != nil {
			gauge(sentDesc, m.Network.Sent)
			gauge(receivedDesc, m.Network.Received)
		}
	}
}

// Failures returns how many of the lost nodes have not left on request.
func (s *Status) Failures() (n int) {
	for _, m := range s.Lost {
		if !m.Drained {
			n++
		}
	}
	return n
}

// UnreachableNodes returns how many members get no work because of broken links.
func (s *Status) UnreachableNodes() (n int) {
	for _, m := range s.Members {
		if m.IsUnreachable() {
			n++
		}
	}
	return n
}
