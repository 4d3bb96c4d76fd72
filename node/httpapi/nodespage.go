package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// nodeTable is the part of a page that shows the nodes.
type nodeTable struct {
	Status       *Status
	Nodes        []nodeRow
	Unlisted     int
	Alerts       []string
	Memory, Disk *Member // the fullest, or nil
}

type nodeRow struct {
	*Member
	Leads bool
	Lost  bool
}

const (
	// lateAfter is when a node is shown as late, in seconds. One without work is heard only every second.
	lateAfter = 2.5
	// fullShare is the usage from which memory and disk count as full.
	fullShare = 0.9
)

// newNodeTable returns a table of up to most nodes, sorted by key. Lost nodes come first, but take at most half of the
// rows.
func newNodeTable(s *Status, key string, most int) nodeTable {
	t := nodeTable{Status: s}
	for i := range s.Members {
		m := &s.Members[i]
		t.Nodes = append(t.Nodes, nodeRow{Member: m, Leads: m.Node == s.Coordinator})
		if m.Memory != nil && (t.Memory == nil || m.Memory.Share() > t.Memory.Memory.Share()) {
			t.Memory = m
		}
		if m.Disk != nil && (t.Disk == nil || m.Disk.Share() > t.Disk.Disk.Share()) {
			t.Disk = m
		}
	}
	if key != "load" || len(t.Nodes) > most {
		slices.SortStableFunc(t.Nodes, func(a, b nodeRow) int { return cmp.Compare(b.measure(key), a.measure(key)) })
	}
	var lost []nodeRow
	for i := range min(len(s.Lost), most/2) {
		lost = append(lost, nodeRow{Member: &s.Lost[i], Lost: true})
	}
	t.Nodes = append(lost, t.Nodes[:min(len(t.Nodes), most-len(lost))]...)
	t.Unlisted, t.Alerts = len(s.Members)+len(s.Lost)-len(t.Nodes), alertsOf(s)
	return t
}

// measure returns the node's value for a sort key. The value for "load" is coarse, so that rows do not swap places with
// every refresh.
func (m *Member) measure(key string) float64 {
	switch {
	case key == "memory":
		return m.Memory.Share()
	case key == "cpu":
		return m.CPU.Share()
	case key == "disk":
		return m.Disk.Share()
	case key == "network" && m.Network != nil:
		return m.Network.Sent + m.Network.Received
	case key == "load":
		return float64(int(10*m.Memory.Share())) + 10*boolValue(m.Late() || m.IsUnreachable() || m.Memory.Full() || m.Disk.Full()) + boolValue(len(m.Workers)+len(m.Ranges) > 0)/2
	}
	return 0
}

// alertsOf says what is wrong with a cluster.
func alertsOf(s *Status) (alerts []string) {
	if s.CoordinatorsActive < s.CoordinatorsExpected {
		alerts = append(alerts, fmt.Sprintf("Only %d of %d coordinators are active in the Raft group: start the missing ones.", s.CoordinatorsActive, s.CoordinatorsExpected))
	}
	for _, check := range []struct {
		text string
		of   func(*Member) bool
	}{
		{"No work goes to %s, because connections between the nodes fail.", (*Member).IsUnreachable},
		{"Memory is nearly full on %s.", func(m *Member) bool { return m.Memory.Full() }},
		{"The disk is nearly full on %s.", func(m *Member) bool { return m.Disk.Full() }},
		{"The certificate has not been renewed on %s: see the log there.", func(m *Member) bool { return m.CertificateLate }},
	} {
		var nodes []string
		for i := range s.Members {
			if check.of(&s.Members[i]) {
				nodes = append(nodes, s.Members[i].Node)
			}
		}
		if len(nodes) > 0 {
			alerts = append(alerts, fmt.Sprintf(check.text, fewNodes(nodes)))
		}
	}
	return alerts
}

// fewNodes lists the first names, and counts the others.
func fewNodes(names []string) string {
	const most = 3
	if len(names) <= most+1 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more nodes", strings.Join(names[:most], ", "), len(names)-most)
}

// Share returns the share that is used, and 0 for nil.
func (u *Usage) Share() float64 {
	if u == nil {
		return 0
	}
	return u.Used / u.Limit
}

// Full reports whether little is left.
func (u *Usage) Full() bool { return u.Share() >= fullShare }

// Free returns what is left.
func (u *Usage) Free() float64 { return u.Limit - u.Used }

// Late reports whether the node's heartbeats are overdue.
func (m *Member) Late() bool { return m.Silent > lateAfter }

// IsUnreachable reports whether the node gets no work because of a broken link.
func (m *Member) IsUnreachable() bool { return len(m.Unreachable) > 0 }

// Jobs returns the jobs that the node works on.
func (m *Member) Jobs() (ids []string) {
	for _, held := range slices.Concat(m.Workers, m.Ranges, m.Copies) {
		id, _, _ := strings.Cut(held, "/")
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// JobUse is what a job has of a node's memory or disk.
type JobUse struct {
	Job   string
	Bytes float64
}

// Uses sorts Member.JobMemory or Member.JobDisk, the largest first. It leaves out the jobs with less than 0.1 MB.
func Uses(byJob map[string]int64) (uses []JobUse) {
	for _, id := range slices.Sorted(maps.Keys(byJob)) {
		if byJob[id] >= 1e5 {
			uses = append(uses, JobUse{id, float64(byJob[id])})
		}
	}
	slices.SortStableFunc(uses, func(a, b JobUse) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return uses
}

// Largest returns the first few of Uses, for a row of the table.
func (nodeRow) Largest(byJob map[string]int64) []JobUse {
	uses := Uses(byJob)
	return uses[:min(len(uses), 3)]
}

// Spare returns how many more coordinators may fail before the Raft group loses its quorum.
func (s *Status) Spare() int { return max(0, s.CoordinatorsActive-len(s.Coordinators)/2-1) }

func (a *api) nodesPage(w http.ResponseWriter, q *http.Request) {
	s, err := a.status(q)
	if err != nil {
		a.showProblem(w, q, "nodes.html", err)
		return
	}
	query := listQuery{"/nodes", q.URL.Query()}
	show(w, http.StatusOK, "nodes.html", struct {
		pageData
		nodeTable
		listQuery
	}{a.page(q), newNodeTable(s, query.Query("sort"), 2*(len(s.Members)+len(s.Lost))), query})
}
