package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/artifact"
)

// faulty is a job over a coordinator, two servers and three trainers as processes,
// with checkpoints every second.
type faulty struct {
	*testCluster
	t           *testing.T
	run         *training
	coordinator *agentProcess
	servers     []*agentProcess
	trainers    []*agentProcess
	data        string // the coordinator's data folder
	checkpoints string
	fault       string    // what was done to it
	struck      time.Time // when
	traffic     *traffic  // of the trainers
}

func startFaulty(t *testing.T, settings ...string) *faulty {
	t.Helper()
	f := &faulty{testCluster: &testCluster{throttle: newThrottle(t)}, t: t, data: t.TempDir()}
	f.coordinator = startAgentCommand(t, parley(t, "agent", "--bind", freeAddress(t), "--roles", "coordinator", "--data-dir", f.data))
	f.nodes = []*agentProcess{f.coordinator}
	for range 2 {
		f.servers = append(f.servers, f.add(t, "ps"))
	}
	for range 3 {
		f.trainers = append(f.trainers, f.add(t, "trainer"))
	}
	f.run = startTraining(t, append([]string{"--cluster", f.address(), faultEpochs(), faultBatch(), "run.checkpoint.every=1s"}, settings...)...)
	f.checkpoints = filepath.Join(f.run.output, "checkpoints")
	f.traffic = watchTraffic(t, f.trainers)
	return f
}

// middle waits until the job has a checkpoint and has gone on from it.
func (f *faulty) middle() {
	f.t.Helper()
	f.saved(1)
	f.awaitRounds(f.t, 1)
}

// strike says what is about to happen to the job.
func (f *faulty) strike(fault string) { f.fault, f.struck = fault, time.Now() }

// saved waits until there are so many checkpoints, and returns their manifests.
func (f *faulty) saved(n int) []string {
	f.t.Helper()
	var found []string
	eventually(f.t, fmt.Sprintf("%d checkpoints in %s", n, f.checkpoints), func() bool {
		found, _ = filepath.Glob(filepath.Join(f.checkpoints, "*", "manifest.json"))
		return len(found) >= n
	})
	return found
}

// same waits for the end, which has to be the undisturbed run's, and returns the
// report.
func (f *faulty) same() artifact.Report {
	f.t.Helper()
	f.throttle.release()
	report := f.run.report(f.t)
	if want := undisturbed(f.t); report.ModelSHA256 != want {
		f.t.Errorf("model %s, undisturbed %s", report.ModelSHA256, want)
	}
	events := f.run.events(f.t)
	for _, e := range events {
		if e.Kind == artifact.EventRecovery || e.Kind == artifact.EventRestore || e.Kind == artifact.EventFailure {
			f.t.Logf("%s: %s", e.Kind, e.Message)
		}
	}
	cost := costOf(events, f.struck)
	cost.still = f.traffic.still(f.struck, lastEpoch(events))
	tellFault(f.t, f.fault, cost, report)
	return report
}

func (f *faulty) sameWithoutRewind() {
	f.t.Helper()
	if r := f.same(); r.RoundsRepeated > 0 {
		f.t.Errorf("%d rounds were done again", r.RoundsRepeated)
	}
	for _, e := range f.run.events(f.t) {
		if e.Kind == artifact.EventRestore {
			f.t.Errorf("a rewind: %s", e.Message)
		}
	}
}

// skipUnderRace skips a test whose faults TestFaultLoop also has, when the race detector makes it slow.
func skipUnderRace(t *testing.T) {
	t.Helper()
	if raceDetector {
		t.Skip("slow under the race detector; TestFaultLoop has such faults there")
	}
}

func TestServerKilled(t *testing.T) {
	longTest(t)
	killServerAt(t, 1, "kill -9 of the second server")
}

// TestFirstServerKilled: this one writes manifests.
func TestFirstServerKilled(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	killServerAt(t, 0, "kill -9 of the first server")
}

func killServerAt(t *testing.T, i int, fault string) {
	f := startFaulty(t)
	f.middle()
	f.strike(fault)
	f.servers[i].kill(t)
	if r := f.same(); r.Restarts == 0 {
		t.Error("no restart was counted")
	}
}

func TestBothServersKilled(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	f := startFaulty(t)
	f.middle()
	f.strike("kill -9 of both servers, one comes")
	f.servers[0].kill(t)
	f.servers[1].kill(t)
	f.add(t, "ps")
	f.same()
}

func TestServerAndTrainerKilled(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	f := startFaulty(t)
	f.middle()
	f.strike("kill -9 of a server and a trainer")
	f.servers[0].kill(t)
	f.trainers[0].kill(t)
	f.same()
}

func TestServerStopped(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	f := startFaulty(t)
	f.middle()
	f.strike(fmt.Sprintf("SIGSTOP of a server for %v", stopFor()))
	f.servers[0].signal(t, syscall.SIGSTOP)
	time.Sleep(stopFor()) // the length of the fault is the subject
	f.servers[0].signal(t, syscall.SIGCONT)
	f.same()
}

// stopFor is longer than a server's lease.
func stopFor() time.Duration {
	if s, err := strconv.Atoi(os.Getenv("PARLEY_FAULT_STOP")); err == nil {
		return time.Duration(s) * time.Second
	}
	return 7 * time.Second
}

// TestCoordinatorKilled: it is started again with its data folder and takes the job
// over without a rewind.
func TestCoordinatorKilled(t *testing.T) {
	longTest(t)
	f := startFaulty(t)
	f.middle()
	f.strike(fmt.Sprintf("kill -9 of the coordinator, back after %v", stopFor()/4))
	f.coordinator.kill(t)
	time.Sleep(stopFor() / 4) // the length of the fault is the subject
	again := startAgentCommand(t, parley(t, "agent", "--bind", f.coordinator.Bind, "--roles", "coordinator", "--data-dir", f.data))
	f.nodes[0] = again
	f.sameWithoutRewind()
}

// TestCoordinatorStopped: the nodes give it up meanwhile, and come back.
func TestCoordinatorStopped(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	f := startFaulty(t)
	f.middle()
	f.strike(fmt.Sprintf("SIGSTOP of the coordinator for %v", stopFor()))
	f.coordinator.signal(t, syscall.SIGSTOP)
	time.Sleep(stopFor()) // the length of the fault is the subject
	f.coordinator.signal(t, syscall.SIGCONT)
	f.sameWithoutRewind()
}

// TestAllKilled: the job is resumed by one server and five trainers.
func TestAllKilled(t *testing.T) {
	longTest(t)
	f := startFaulty(t)
	f.middle()
	for _, n := range f.nodes {
		n.signal(t, syscall.SIGKILL)
	}
	f.run.cmd.Process.Kill()
	<-f.run.done
	f.strike("kill -9 of everything, resume with 1 server, 5 trainers")
	f.run.background = startParley(t, "resume", f.run.output, "--servers", "1", "--trainers", "5", "--json")
	f.same()
	restored := false
	for _, e := range f.run.events(t) {
		restored = restored || e.Kind == artifact.EventCheckpoint
	}
	if !restored {
		t.Error("the events of before are gone")
	}
}

// TestChangesResumed: a job that goes on from a checkpoint that has only what changed
// since an earlier one, on another number of servers, ends with the same bits. So it does
// when the earlier one is damaged, which is then named.
func TestChangesResumed(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	data := filepath.Join(t.TempDir(), "wide.svm")
	if err := os.WriteFile(data, []byte(wideRows()), 0o644); err != nil {
		t.Fatal(err)
	}
	// A penalty would change all weights in every round.
	settings := []string{"data={train: {path: " + data + "}}", "model={kind: logistic, l2: 0}", "run={epochs: 100, batch: 20, workers: 2, ranges: 2, checkpoint: {every: 1s, keep: 3}}"}
	want := trainReport(t, settings...).ModelSHA256
	for _, damage := range []bool{false, true} {
		run := startTraining(t, append(settings, "--servers", "2", "--trainers", "1", "--chaos", "slow=trainer-0:1000x")...)
		earlier := run.killOnChanges(t)
		if damage {
			if err := os.Truncate(earlier, 1000); err != nil {
				t.Fatal(err)
			}
		}
		run.background = startParley(t, "resume", run.output, "--servers", "3", "--json")
		if r := run.report(t); r.ModelSHA256 != want {
			t.Errorf("damage %v: model %s, undisturbed %s", damage, r.ModelSHA256, want)
		}
		named := false
		for _, e := range run.events(t) {
			named = named || strings.Contains(e.Message, "cannot be used") && strings.Contains(e.Message, filepath.Base(earlier))
		}
		if named != damage {
			t.Errorf("damage %v: %s is named %v", damage, earlier, named)
		}
	}
}

// wideRows is rows with ten of 400,000 columns each, most of which none has.
func wideRows() string {
	var rows strings.Builder
	for row := range 2000 {
		fmt.Fprintf(&rows, "%d", row%2)
		for column := range 10 {
			fmt.Fprintf(&rows, " %d:1", 40000*column+20*row%39999+1)
		}
		rows.WriteByte('\n')
	}
	return rows.String()
}

// killOnChanges kills a run whose newest checkpoint stands on an earlier one, and returns
// a file of that.
func (r *training) killOnChanges(t *testing.T) (earlier string) {
	t.Helper()
	place := filepath.Join(r.output, "checkpoints")
	newest := ""
	stands := func() bool {
		found, _ := filepath.Glob(filepath.Join(place, "*", "manifest.json"))
		if len(found) == 0 {
			return false
		}
		newest = slices.Max(found)
		text, _ := os.ReadFile(newest)
		at := regexp.MustCompile(`"on":{"dir":"([^"]+)","range":0,"file":"([^"]+)"`).FindSubmatch(text)
		if at == nil {
			return false
		}
		earlier = filepath.Join(place, string(at[1]), string(at[2]))
		return true
	}
	for !stands() {
		select {
		case <-r.done:
			t.Fatalf("no checkpoint stood on another: %s", r.errOut.String())
		case <-time.After(time.Millisecond): // another process writes it
		}
	}
	r.cmd.Process.Kill()
	<-r.done
	for !stands() { // it went on before it died: take what was there a moment earlier
		if err := os.Remove(newest); err != nil {
			t.Fatal(err)
		}
	}
	return earlier
}

// TestServerDrained: SIGTERM moves its ranges, without a rewind.
func TestServerDrained(t *testing.T) {
	longTest(t)
	f := startFaulty(t)
	f.middle()
	f.strike("SIGTERM of a server")
	f.servers[0].signal(t, syscall.SIGTERM)
	if o := waitFor(t, f.servers[0].background, patience); o.code != 0 {
		t.Errorf("the server that drained: exit code %d\n%s", o.code, f.servers[0].errOut.String())
	}
	if r := f.same(); r.Restarts != 0 {
		t.Errorf("%d restarts", r.Restarts)
	}
}

func TestServerAdded(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	f := startFaulty(t)
	f.middle()
	f.strike("a server is added")
	f.add(t, "ps")
	f.run.awaitMessage(t, "moved from node")
	if r := f.same(); r.Restarts != 0 {
		t.Errorf("%d restarts", r.Restarts)
	}
}

// smallDisk makes a folder a file system of its own.
func smallDisk(t *testing.T, dir, size string) {
	t.Helper()
	if err := exec.Command("mount", "-t", "tmpfs", "-o", "size="+size, "none", dir).Run(); err != nil {
		t.Skip("no file system can be mounted by this user: none can be full")
	}
	t.Cleanup(func() { exec.Command("umount", "-l", dir).Run() })
}

// fill leaves no room in the file system of a folder, until empty is called.
func fill(t *testing.T, dir string) (empty func()) {
	t.Helper()
	filler, err := os.Create(filepath.Join(dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = filler.Write(make([]byte, 4096))
	}
	filler.Close()
	return func() { os.Remove(filler.Name()) }
}

// TestDiskFull: the job goes on and says so.
func TestDiskFull(t *testing.T) {
	longTest(t)
	small := t.TempDir()
	smallDisk(t, small, "1m")
	f := startFaulty(t, "run.checkpoint.to="+filepath.Join(small, "c"))
	f.checkpoints = filepath.Join(small, "c")
	f.middle()
	f.strike("the disk of checkpoints is full")
	fill(t, small)
	f.run.awaitMessage(t, "no space left on device", "; the job continues, the last good one is from round")
	f.same()
}

// TestDamagedPart: a part that is cut short, and one with a flipped byte, are
// refused with their file named, and an earlier checkpoint is used.
func TestDamagedPart(t *testing.T) {
	longTest(t)
	f := startFaulty(t, "run.checkpoint.keep=100")
	f.saved(3)
	for _, n := range f.nodes {
		n.signal(t, syscall.SIGKILL)
	}
	f.run.cmd.Process.Kill()
	<-f.run.done
	dirs := f.saved(3)
	var damaged []string
	for i, dir := range dirs[len(dirs)-2:] {
		parts, _ := filepath.Glob(filepath.Join(filepath.Dir(dir), "*.part"))
		damaged = append(damaged, filepath.Base(parts[0]))
		text, err := os.ReadFile(parts[0])
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			text = text[:len(text)/2]
		} else {
			text[len(text)/2] ^= 1
		}
		if err := os.WriteFile(parts[0], text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	f.strike("kill -9 of everything, newest parts cut and flipped, resume")
	f.run.background = startParley(t, "resume", f.run.output, "--json")
	f.same()
	for _, name := range damaged {
		named := false
		for _, e := range f.run.events(t) {
			named = named || strings.Contains(e.Message, "cannot be used") && strings.Contains(e.Message, name)
		}
		if !named {
			t.Errorf("no event names %s", name)
		}
	}
}
