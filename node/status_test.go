package node

import (
	"testing"

	"parley/internal/testing/fieldtest"
	parleyv1 "parley/proto/parley/v1"
)

// TestStatusArrives: the JSON of the HTTP API and of the command line has all that a
// coordinator tells.
func TestStatusArrives(t *testing.T) {
	m := fieldtest.Filled[parleyv1.StatusReply]()
	renamed := map[string]string{"Jobs.Job": "Jobs.ID", "Coordinators.Id": "Coordinators.ID"}
	for _, list := range []string{"Members.", "Lost."} {
		for from, to := range map[string]string{"Memory": "Memory.Used", "MemoryLimit": "Memory.Limit", "Resources.Cpu": "CPU.Used", "Resources.Cores": "CPU.Limit",
			"Resources.GpusTaken": "GPUs.Used", "Resources.Gpus": "GPUs.Limit",
			"Resources.Disk": "Disk.Limit", "Resources.Sent": "Network.Sent", "Resources.Received": "Network.Received"} {
			renamed[list+from] = list + to
		}
	}
	fieldtest.Copy{
		Renamed: renamed,
		Left: map[string]string{"Jobs.Timing": "parley job profile tells it, with what follows from it", "Jobs.Submitted": "it arrives as a time, see below",
			"Jobs.KeptUntil": "it arrives as a time, see below", "Jobs.Delivering": "parley wait alone asks for it",
			"Jobs.Window":   "it is JSON, and arrives decoded, see below",
			"Jobs.Activity": "only commands that follow a job show it",
			"Jobs.Store":    "the same", "Jobs.InRound": "the same",
			"Jobs.Ended": "it arrives as a time", "Members.Resources.Stored": "it arrives by job, as JobDisk", "Lost.Resources.Stored": "the same",
			"Jobs.DeliveryFailed": "the same", "Members.Resources.DiskFree": "see below", "Lost.Resources.DiskFree": "the same"},
		Other: map[string]string{"Jobs.Utilization": "see below", "Jobs.Ended": "milliseconds since 1970",
			"Jobs.Window.Key": "see below", "Jobs.Window.First": "the same", "Jobs.Window.Last": "the same",
			"Jobs.Window.Partitions": "the same",
			"Jobs.Submitted":         "milliseconds since 1970", "Jobs.KeptUntil": "milliseconds since 1970", "Members.Disk.Used": "see below", "Lost.Disk.Used": "the same"},
	}.Check(t, m, StatusOf(m))
	m.Jobs[0].Timing = []byte(`{"PerEpoch":3,"Utilization":{"summary":"busy"}}`)
	if got, want := string(StatusOf(m).Jobs[0].Utilization), `{"summary":"busy"}`; got != want {
		t.Errorf("utilization %q, want %q", got, want)
	}
	if got, want := StatusOf(m).Members[0].Disk.Free(), m.Members[0].Resources.DiskFree; got != float64(want) {
		t.Errorf("%v bytes are free, want %d", got, want)
	}
	if got := StatusOf(m).Jobs[0].Submitted.UnixMilli(); got != m.Jobs[0].Submitted {
		t.Errorf("submitted at %d, want %d", got, m.Jobs[0].Submitted)
	}
	if got := StatusOf(m).Jobs[0].KeptUntil.UnixMilli(); got != m.Jobs[0].KeptUntil {
		t.Errorf("kept until %d, want %d", got, m.Jobs[0].KeptUntil)
	}
	m.Jobs[0].Window = []byte(`{"key": "dt", "first": "1", "last": "3", "partitions": 2}`)
	if got := StatusOf(m).Jobs[0].Window; got.String() != "dt=1..3" || got.Partitions != 2 {
		t.Errorf("the window is %+v", got)
	}
}
