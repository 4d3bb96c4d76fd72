package serve

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// TestDashboardKnowsTheMetrics: those that the Grafana dashboard names exist.
func TestDashboardKnowsTheMetrics(t *testing.T) {
	descs := make(chan *prometheus.Desc, 1000)
	newMetrics(nil).registry.Describe(descs)
	close(descs)
	var described strings.Builder
	for d := range descs {
		described.WriteString(d.String())
	}
	dashboard, err := os.ReadFile("../deploy/grafana/parley.json")
	names := regexp.MustCompile(`parley_serve_\w+`).FindAllString(string(dashboard), -1)
	if len(names) == 0 {
		t.Fatalf("the dashboard has no metrics of parley serve: %v", err)
	}
	for _, name := range names {
		if !strings.Contains(described.String(), `"`+strings.TrimSuffix(name, "_bucket")+`"`) {
			t.Errorf("there is no metric %s", name)
		}
	}
}
