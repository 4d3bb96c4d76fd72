package artifact

// Utilization says how busy the nodes were during a job, and what limited it. A node's processor time is that of its
// whole process, so it includes other jobs. Nodes that share a process count as one.
type Utilization struct {
	Load                  // of all phases together
	From      float64     `json:"from,omitempty"` // the second of the job at which a new coordinator began to measure
	LimitedBy string      `json:"limited_by"`     // phase, node, network, or "" if none of them
	Summary   string      `json:"summary"`        // what limited the job and what to do about it, as a sentence
	Phases    []PhaseLoad `json:"phases"`
	ByNode    []NodeUse   `json:"by_node"`
	// BusiestLink is nil if no link has been measured, as on loopback.
	BusiestLink *LinkUse `json:"busiest_link,omitempty"`
}

// Load is the average use of cores and nodes over a span of time. Nodes that are only coordinators are left out.
type Load struct {
	Seconds   float64 `json:"seconds"`
	BusyCores float64 `json:"busy_cores"`
	Cores     float64 `json:"cores"`
	BusyNodes float64 `json:"busy_nodes"` // a node that uses half of its cores counts as half
	Nodes     float64 `json:"nodes"`
}

// PhaseLoad is the Load of all the time that a job has spent in a phase.
type PhaseLoad struct {
	Phase string `json:"phase"`
	Load
}

// NodeUse is what a node has used while it was a member of a job.
type NodeUse struct {
	Node  string  `json:"node"`
	Cores float64 `json:"cores"`
	Busy  float64 `json:"busy"` // the share of its cores
	// Sent and Received are bytes of its network interface. They are 0 on loopback, which all processes share.
	Sent     int64 `json:"sent,omitempty"`
	Received int64 `json:"received,omitempty"`

	*TimeShares // nil in releases up to 0.5.0
}

// TimeShares divides a node's time into three shares, which add up to 1.
type TimeShares struct {
	Computing    float64 `json:"computing"`    // its cores were busy
	Transferring float64 `json:"transferring"` // they were idle while its link sent or received
	Waiting      float64 `json:"waiting"`      // the rest: for other nodes, for storage, or for a core
}

// LinkUse is the traffic of a node's network interface in one direction.
type LinkUse struct {
	Node      string  `json:"node"`
	Direction string  `json:"direction"` // sent or received
	Bytes     int64   `json:"bytes"`
	Ratio     float64 `json:"ratio_to_mean"` // Bytes over the mean of the trainers and servers in that direction
	PeakRate  int64   `json:"peak_bytes_per_second"`
}
