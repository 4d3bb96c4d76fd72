package process

import (
	"os"
	"strings"
	"testing"
)

// TestPublishOnCluster: attached, detached and named runs publish what one process does.
func TestPublishOnCluster(t *testing.T) {
	longTest(t)
	c := startCluster(t, "coordinator", "ps", "trainer", "trainer")
	at := "--cluster=" + c.address()
	l := newDailyLake(t, 1, 2, 3)
	detach := func() string { return strings.TrimSpace(l.train(exitDone, "", at, "--detach").stdout) }
	l.train(exitDone, "", at)
	l.add(4, "part", 2)
	if said := l.ok("wait", detach(), at, "--json"); !strings.Contains(said, `"published": true`) {
		t.Errorf("wait says %s", said)
	}
	l.train(exitDone, "", "output=local")
	if last := l.wantVersions(1, 2)[1]; last.ModelSHA256 != l.report("local").ModelSHA256 || last.Against != 1 {
		t.Errorf("version 2 is %+v", last)
	}

	l.add(5, "part", 0)
	id := detach()
	o := l.expect(exitUnmet, "were rejected", "wait", id, at, "--json")
	if again := detach(); again != id {
		t.Errorf("a repeated command prints %s instead of the job %s", again, id)
	}
	if !strings.Contains(o.stdout, `"phase": "done"`) || !strings.Contains(o.stdout, `"published": false`) || !l.exists("m/rejected") {
		t.Errorf("wait says %s", o.stdout)
	}
	l.add(5, "part", 2) // the day is repaired
	l.train(exitDone, "", at, "--once=day-5")
	l.add(5, "late", 2)
	l.train(exitDone, "the rows have changed since job", at, "--once=day-5")
	l.unchangedBy(func() { l.train(exitDone, "has this name already", at, "--once=day-5", "--force") })
	if last := l.wantVersions(2, 3, 4)[2]; last.Rows != 1600 {
		t.Errorf("version 4 is %+v", last)
	}
}

// TestOnceWithChangedRows: without run.publish, --force trains late rows, and otherwise the command is refused.
func TestOnceWithChangedRows(t *testing.T) {
	longTest(t)
	l := newDailyLake(t, 1, 2)
	once := []string{"--cluster=" + startNode(t).Bind, "--once=day-2", "run.publish=null"}
	l.train(exitDone, "", once...)
	l.add(2, "late", 2)
	succeed(t, os.RemoveAll(l.path("m")))
	l.train(exitUsage, "its model is out of date", once...)
	l.train(exitDone, "so they are trained again", append(once, "--force")...)
	l.train(exitDone, "has this name already", append(once, "--force")...)
	if rows := l.report("m").Rows; rows != 1200 {
		t.Errorf("the model has %d rows", rows)
	}
}

// TestPublishAfterKills: while one command runs, a second is refused. After that one is killed, the next finds its job,
// which outlasts a trainer and the arrival of a new day, and publishes the model of an undisturbed run.
func TestPublishAfterKills(t *testing.T) {
	longTest(t)
	th := newThrottle(t)
	c := startThrottledCluster(t, th, "coordinator,ps", "trainer", "trainer")
	l := newDailyLake(t, 1, 2, 3)
	long := []string{"run.epochs=5", "run.batch=4", "optimizer.kind=adagrad"}
	l.train(exitDone, "", long...)
	l.add(4, "part", 2)
	l.train(exitDone, "", append(long, "output=local")...)

	command := append([]string{"train", "job.yaml", "--cluster=" + c.address()}, long...)
	first := l.start(command...)
	c.poll(t, "training", reached(2))
	l.train(exitUsage, "another command is training or publishing", long...)
	l.expect(exitUsage, "another command is training or publishing", "model", "rollback", "m", "--to", "1")
	succeed(t, first.cmd.Process.Kill())
	<-first.done
	second := l.start(command...)
	says(t, second, "an earlier command has left job")
	l.add(5, "part", 0)
	c.nodes[1].kill(t)
	th.release()
	if o := l.end(second); o.code != exitDone {
		t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
	}
	got, want := l.wantVersions(1, 2)[1], l.report("local")
	if got.ModelSHA256 != want.ModelSHA256 || got.Metrics["auc"] != want.Publication.Comparison.Measures["auc"] {
		t.Errorf("version 2 is %+v", got)
	}
}
