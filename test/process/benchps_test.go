package process

import (
	"bytes"
	"encoding/json"
	"testing"
)

// figuresPS are those that bench ps gives with and without --secure.
var figuresPS = []string{"dense_push_gb_per_s", "dense_pull_gb_per_s", "sparse_push_mkeys_per_s", "sparse_pull_mkeys_per_s",
	"sparse_push_new_mkeys_per_s", "sparse_pull_new_mkeys_per_s", "sparse_insert_mkeys_per_s", "sparse_bytes_per_key", "sparse_new_bytes_per_key", "small_ops_per_s", "small_p50_us", "small_p99_us"}

// TestBenchPS runs the measurement for a moment: every figure is there, and the
// processes have ended.
func TestBenchPS(t *testing.T) {
	longTest(t)
	got := benchPS(t)
	hasFigures(t, got, "raw_tcp_gb_per_s")
	if k := got["sparse_bytes_per_key"]; k > 4.3 {
		t.Errorf("%v bytes for a known key", k)
	}
}

// TestBenchPSSecure: the plain copy is over TLS, and beside it is what requests reach of it.
func TestBenchPSSecure(t *testing.T) {
	longTest(t)
	got := benchPS(t, "--secure")
	hasFigures(t, got, "raw_tls_gb_per_s", "dense_push_of_raw_tls", "dense_pull_of_raw_tls")
	if part, want := got["dense_push_of_raw_tls"], got["dense_push_gb_per_s"]/got["raw_tls_gb_per_s"]; part != want {
		t.Errorf("pushes reach %v of the copy, want %v", part, want)
	}
}

// TestBenchPSReplicas: with copies there are the same figures, also when all is encrypted.
func TestBenchPSReplicas(t *testing.T) {
	longTest(t)
	hasFigures(t, benchPS(t, "--replicas", "2"), "raw_tcp_gb_per_s")
	hasFigures(t, benchPS(t, "--replicas", "2", "--secure"), "raw_tls_gb_per_s", "dense_push_of_raw_tls", "dense_pull_of_raw_tls")
}

// benchPS measures for a moment.
func benchPS(t *testing.T, flags ...string) (figures map[string]float64) {
	t.Helper()
	c := parley(t, append([]string{"bench", "ps", "--json", "--seconds", "0.05", "--space", "20", "--servers", "2", "--clients", "2"}, flags...)...)
	var out, complaints bytes.Buffer
	c.Stdout, c.Stderr = &out, &complaints
	if err := c.Run(); err != nil || complaints.Len() > 0 {
		t.Fatalf("%v: it says %s", err, complaints.Bytes())
	}
	if err := json.Unmarshal(out.Bytes(), &figures); err != nil {
		t.Fatalf("%v: %s", err, out.Bytes())
	}
	return figures
}

// hasFigures wants the usual figures and those of one kind of copy, and no others.
func hasFigures(t *testing.T, got map[string]float64, ofCopy ...string) {
	t.Helper()
	want := append(ofCopy, figuresPS...)
	for _, name := range want {
		if !(got[name] > 0) {
			t.Errorf("%s is %v", name, got[name])
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d figures, want %d: %v", len(got), len(want), got)
	}
}

// TestBenchPSRefuses what it cannot measure.
func TestBenchPSRefuses(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--servers=0", "--clients=-1", "--seconds=0", "--space=99", "--replicas=0", "--replicas=3"} {
		c := parley(t, "bench", "ps", flag)
		if err := c.Run(); err == nil || c.ProcessState.ExitCode() != exitUsage {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
