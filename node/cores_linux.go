package node

import (
	"fmt"
	"math"
	"os"
	"path"
	"slices"
	"strings"
)

// cpuQuota returns the cores that the cgroups of this process allow it, or +Inf.
func cpuQuota() float64 {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it there are none
	return leastQuota("/sys/fs/cgroup", string(groups))
}

// leastQuota returns the lowest CPU quota among some cgroups and their ancestors. In a container their paths differ
// from the host's, and the root is the container's cgroup.
func leastQuota(root, groups string) float64 {
	least := math.Inf(1)
	for line := range strings.Lines(groups) { // NUMBER:CONTROLLERS:PATH
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		files := []string{"cpu.max"} // of cgroup v2, with the quota and its period
		if controllers != "" {
			files = []string{"cpu.cfs_quota_us", "cpu.cfs_period_us"}
		}
		more := controllers == "" || slices.Contains(strings.Split(controllers, ","), "cpu")
		for at := path.Clean("/" + group); more; at, more = path.Dir(at), at != "/" {
			var text []string
			for _, file := range files {
				content, _ := os.ReadFile(path.Join(root, controllers, at, file))
				text = append(text, strings.TrimSpace(string(content)))
			}
			var quota, period float64
			if _, err := fmt.Sscan(strings.Join(text, " "), &quota, &period); err == nil && quota > 0 && period > 0 { // not "max" or -1
				least = min(least, quota/period)
			}
		}
	}
	return least
}
