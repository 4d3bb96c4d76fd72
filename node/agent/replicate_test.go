package agent

import (
	"slices"
	"testing"

	"parley/ps/psclient"
)

// The trials of a network differ in their number of ranges: its linear baseline may have more or fewer.
func TestReplicasOfTrialWithMoreRanges(t *testing.T) {
	w := &jobRanges{jobScope: &jobScope{ctx: t.Context()}}
	first := w.routeReplica(0, "a:1", 1)
	w.replicas.client = psclient.New(psclient.Config{Servers: []string{""}})
	w.routeReplica(2, "b:1", 3)
	if first.Err() == nil || w.replicas.client != nil {
		t.Error("the replication of the earlier trial goes on")
	}
	w.routeReplica(0, "c:1", 1)
	if want := []string{"c:1", "", "b:1"}; !slices.Equal(w.replicas.servers, want) {
		t.Errorf("the servers are %q, want %q", w.replicas.servers, want)
	}
}
