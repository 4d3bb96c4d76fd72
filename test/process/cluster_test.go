package process

import (
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/coordinator/coordserver"
	"parley/internal/artifact"
)

// TestSameHash: the model's hash depends on data, job and seed alone.
func TestSameHash(t *testing.T) {
	longTest(t)
	want := trainReport(t, "--servers", "1", "--trainers", "1").ModelSHA256
	check := func(name string, args ...string) {
		t.Helper()
		if got := trainReport(t, args...).ModelSHA256; got != want {
			t.Errorf("%s: hash %s, want %s", name, got, want)
		}
	}
	check("1x1 again", "--servers", "1", "--trainers", "1")
	check("3x2", "--servers", "3", "--trainers", "2")
	check("1x5", "--servers", "1", "--trainers", "5")
	check("7 ranges", "run.ranges=7")
	c := startCluster(t, "coordinator,ps,trainer")
	for _, n := range []int{1, 3, 5} {
		for len(c.nodes) < n {
			c.add(t, "coordinator,ps,trainer")
		}
		for range 2 {
			check(strconv.Itoa(n)+" agents", "--cluster", c.nodes[n-1].Bind)
		}
	}
	for _, other := range []string{"run.seed=2", "run.workers=7"} {
		if trainReport(t, other).ModelSHA256 == want {
			t.Errorf("%s has the same hash", other)
		}
	}
}

// faultTest is a run over one coordinator and server and four trainers that is
// disturbed in the middle.
type faultTest struct {
	*testCluster
	job *training
}

func startFaultTest(t *testing.T) *faultTest {
	t.Helper()
	c := startThrottledCluster(t, newThrottle(t), "coordinator,ps", "trainer", "trainer", "trainer", "trainer")
	f := &faultTest{c, startTraining(t, "--cluster", c.address(), faultEpochs(), faultBatch())}
	c.poll(t, "round 2", reached(2))
	return f
}

// check waits for the end and compares with the undisturbed run. restarts is how
// many there have to be at least; within bounds the time from the loss to the
// next round, if it is not 0. A busy machine is allowed ten times as long.
func (f *faultTest) check(t *testing.T, restarts int, within time.Duration) {
	t.Helper()
	f.throttle.release()
	r := f.job.report(t)
	if want := undisturbed(t); r.ModelSHA256 != want {
		t.Errorf("hash %s, want %s", r.ModelSHA256, want)
	}
	if r.Restarts < restarts {
		t.Errorf("%d restarts, want %d or more", r.Restarts, restarts)
	}
	kinds := map[artifact.EventKind]int{}
	for _, e := range f.job.events(t) {
		if kinds[e.Kind]++; e.Kind == artifact.EventFailure || e.Kind == artifact.EventRecovery || e.Kind == artifact.EventFenced {
			t.Logf("%s: %s", e.Kind, e.Message)
		}
		if e.Kind == artifact.EventRecovery && within > 0 && e.Metrics["seconds"] > 10*slower*within.Seconds() {
			t.Errorf("rounds advance again after %.2f s, more than %v", e.Metrics["seconds"], within)
		}
	}
	t.Logf("restarts %d, seconds %.1f, events %v", r.Restarts, r.Seconds.Total, kinds)
	if restarts > 0 && (kinds[artifact.EventFailure] == 0 || kinds[artifact.EventRecovery] == 0) {
		t.Errorf("failure and recovery were not told: %v", kinds)
	}
	why := runParley(t, "job", "why", f.jobID(t), "--cluster", f.address())
	if why.code != 0 || restarts > 0 && !strings.Contains(why.stdout, "was lost") {
		t.Errorf("job why: code %d\n%s%s", why.code, why.stdout, why.stderr)
	}
}

func (f *faultTest) jobID(t *testing.T) string {
	t.Helper()
	return f.poll(t, "the job", reached0).GetJob()
}

// undisturbedHash caches the result of undisturbed.
var undisturbedHash struct {
	sync.Mutex
	value string
}

// undisturbed is the hash of the job of the fault tests.
func undisturbed(t *testing.T) string {
	t.Helper()
	undisturbedHash.Lock()
	defer undisturbedHash.Unlock()
	if undisturbedHash.value == "" {
		undisturbedHash.value = trainReport(t, faultEpochs(), faultBatch()).ModelSHA256
	}
	return undisturbedHash.value
}

func TestTrainerKilled(t *testing.T) {
	longTest(t)
	f := startFaultTest(t)
	f.nodes[2].kill(t)
	f.check(t, 1, 2*time.Second)
}

func TestTrainerStopped(t *testing.T) {
	longTest(t)
	f := startFaultTest(t)
	f.nodes[2].signal(t, syscall.SIGSTOP)
	f.job.awaitMessage(t, f.nodes[2].Node, "was lost")
	f.awaitRounds(t, 1)
	prolongFault()
	f.nodes[2].signal(t, syscall.SIGCONT)
	f.job.awaitEvent(t, "the resumed trainer was fenced", func(e artifact.Event) bool {
		return e.Kind == artifact.EventFenced && string(e.Node) == f.nodes[2].Node
	})
	f.check(t, 1, 3*time.Second-coordserver.DefaultLease) // the lease has expired before the loss is reported
	said := f.nodes[2].errOut.String()
	if !strings.Contains(said, "session with the coordinator") || strings.Count(said, "msg=registered") < 2 {
		t.Errorf("the woken trainer has not come back; it said:\n%s", said)
	}
}

func TestTrainerAdded(t *testing.T) {
	longTest(t)
	f := startFaultTest(t)
	a := f.add(t, "trainer")
	f.job.awaitEvent(t, "the new trainer got workers", func(e artifact.Event) bool {
		return e.Kind == artifact.EventAssignment && string(e.Node) == a.Node && *e.Round > 0
	})
	f.check(t, 0, 0)
}

func TestTwoTrainersKilled(t *testing.T) {
	longTest(t)
	f := startFaultTest(t)
	f.nodes[1].kill(t)
	f.nodes[3].kill(t)
	f.check(t, 2, 2*time.Second)
}

func TestLastTrainerKilled(t *testing.T) {
	longTest(t)
	c := startThrottledCluster(t, newThrottle(t), "coordinator,ps", "trainer")
	f := &faultTest{c, startTraining(t, "--cluster", c.address(), faultEpochs(), faultBatch())}
	c.poll(t, "round 2", reached(2))
	c.nodes[1].kill(t)
	c.poll(t, "that a trainer is waited for", waitsForTrainer)
	prolongFault()
	c.add(t, "trainer")
	f.check(t, 1, 0)
}

// TestCoordinatorLost: when it does not come back the client ends and names it, the
// agents end the work with the next coordinator, and take the next job.
func TestCoordinatorLost(t *testing.T) {
	longTest(t)
	c := startThrottledCluster(t, newThrottle(t), "trainer", "coordinator", "ps", "trainer")
	job := startTraining(t, "--cluster", c.address(), faultEpochs(), faultBatch())
	c.poll(t, "round 2", reached(2))
	victim := c.nodes[1]
	victim.kill(t)
	c.add(t, "coordinator")
	o := waitFor(t, job.background, patience)
	if o.code != 1 || !strings.Contains(o.stderr, "parley resume") {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
	c.nodes[1] = c.nodes[len(c.nodes)-1] // it has no work
	c.nodes = c.nodes[:len(c.nodes)-1]
	for _, n := range c.nodes {
		if n != c.nodes[1] {
			says(t, n.background, "job ended")
		}
	}
	c.throttle.release()
	if got, want := trainReport(t, "--cluster", c.address()).ModelSHA256, trainReport(t).ModelSHA256; got != want {
		t.Errorf("the next job has the hash %s, want %s", got, want)
	}
}
