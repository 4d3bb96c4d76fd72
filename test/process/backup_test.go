package process

import (
	"strings"
	"syscall"
	"testing"
)

// TestBackup: the jobs of a cluster whose data folder is lost come back, with their models.
func TestBackup(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	lost := startNode(t)
	p.ok("train", "job.yaml", "--cluster", lost.Bind)
	id := strings.TrimSpace(p.ok("train", "job.yaml", "output=endless", "run.epochs=1000000", "--detach", "--cluster", lost.Bind))
	p.ok("backup", "cluster.tar", "--cluster", lost.Bind)
	lost.signal(t, syscall.SIGKILL)
	if out := p.ok("restore", "cluster.tar", "--data-dir", "restored"); !strings.HasPrefix(out, "2 jobs are in restored: ") {
		t.Errorf("restore said %q", out)
	}
	again := startNode(t, "--data-dir", p.path("restored"))
	jobs := p.ok("jobs", "--cluster", again.Bind)
	if !strings.Contains(jobs, id) {
		t.Errorf("job %s is not among\n%s", id, jobs)
	}
	done := ""
	for line := range strings.Lines(jobs) {
		if strings.Contains(line, " done ") {
			done, _, _ = strings.Cut(line, " ")
		}
	}
	p.ok("job", "fetch", done, "fetched", "--cluster", again.Bind)
	if got, want := p.report("fetched").ModelSHA256, p.report("out").ModelSHA256; got != want {
		t.Errorf("the model has the hash %s, want %s", got, want)
	}
}
