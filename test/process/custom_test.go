package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/testing/testmodel"
	parleyv1 "parley/proto/parley/v1"
)

// torchVariable names a Python interpreter that has PyTorch. Without it, the tests of PyTorch modules are skipped.
const torchVariable = "PARLEY_TEST_PYTHON"

// customPlace is a folder with a job of the kind custom, whose output is "run".
type customPlace struct {
	*place
	t *testing.T
}

// newCustomPlace writes a job for the model of package testmodel, which gets the arguments.
func newCustomPlace(t *testing.T, arguments ...string) customPlace {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("finds the model processes in /proc")
	}
	p := customPlace{newPlace(t), t}
	testmodel.Write(t, p.dir, 4000, testmodel.Command(arguments...))
	return p
}

// newTorchPlace writes a job for a PyTorch module with dropout and BatchNorm, on the same data.
func newTorchPlace(t *testing.T) customPlace {
	t.Helper()
	python := os.Getenv(torchVariable)
	if python == "" {
		t.Skipf("needs PyTorch: set %s to a Python that has it", torchVariable)
	}
	p := newCustomPlace(t)
	p.write("model.py", readFile(t, "testdata/custom/model.py"))
	p.write("job.yaml", strings.Replace(readFile(t, "testdata/custom/job.yaml"), "python3", strconv.Quote(python), 1))
	return p
}

// train runs the job to its end, into the given output.
func (p customPlace) train(output string, args ...string) *artifact.Report {
	p.t.Helper()
	p.ok(slices.Concat([]string{"train", "job.yaml", "output=" + output}, args)...)
	return p.report(output)
}

// addNode starts an agent that may run code, with further environment variables.
func (p customPlace) addNode(c *testCluster, roles string, environment ...string) *agentProcess {
	p.t.Helper()
	args := []string{"agent", "--bind", "127.0.0.1:0", "--data-dir", p.t.TempDir(), "--roles", roles, "--allow-exec"}
	if len(c.nodes) > 0 {
		args = append(args, "--join", c.address())
	}
	cmd := parley(p.t, args...)
	cmd.Env = append(cmd.Env, environment...)
	c.nodes = append(c.nodes, startAgentCommand(p.t, cmd))
	return c.nodes[len(c.nodes)-1]
}

// childrenOf returns the ids of the processes that a command has started. For a node these are its model processes.
func childrenOf(b *background) (children []int) {
	lists, _ := filepath.Glob("/proc/" + strconv.Itoa(b.cmd.Process.Pid) + "/task/*/children")
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		for field := range strings.FieldsSeq(string(text)) {
			pid, _ := strconv.Atoi(field)
			children = append(children, pid)
		}
	}
	return children
}

// awaitEnd waits until none of the processes runs. A zombie counts as ended, since a container may have nobody to reap it.
func awaitEnd(t *testing.T, pids []int) {
	t.Helper()
	runs := func(pid int) bool {
		status, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
		return err == nil && !strings.Contains(string(status), "State:\tZ")
	}
	eventually(t, "the model processes end", func() bool { return !slices.ContainsFunc(pids, runs) })
}

func hasWarning(r *artifact.Report, code string) bool {
	return slices.ContainsFunc(r.Warnings, func(w param.Warning) bool { return w.Code == code })
}

func TestCustomModelLearns(t *testing.T) {
	p := newCustomPlace(t)
	r := p.train("run")
	if loss := r.Metrics.Holdout["loss"]; !(loss > 0.2 && loss < 0.45) || len(r.Warnings) > 0 {
		t.Errorf("the loss is %v, want about 0.3; warnings: %v", loss, r.Warnings)
	}
}

// Every way of running a job that other kinds have also trains a custom model.
func TestCustomModelWithOtherSettings(t *testing.T) {
	longTest(t)
	p := newCustomPlace(t)
	for i, keys := range []string{
		"run.consistency=ssp --servers 2 --trainers 2",
		"run.consistency=asp --servers 2 --trainers 2",
		"run.replicas=2 run.ranges=9 --servers 3",
		"run.wire=int8 --servers 2",
		"run.stop={patience:1} run.epochs=8",
		"data.refit=true run.publish={}",
		"model.l2=1e-4 model.weight_decay=0.01 optimizer.clip_norm=5 optimizer.schedule=cosine",
		"optimizer={kind:adagrad,rate:0.1,table_rate:0.3}",
		"optimizer={kind:momentum,rate:0.1,table_rate:0.5}",
		"run.time_limit=1m",
	} {
		args := strings.Fields(keys)
		for k := range args {
			args[k] = strings.ReplaceAll(args[k], ":", ": ")
		}
		if loss := p.train("run"+strconv.Itoa(i), args...).Metrics.Holdout["loss"]; !(loss > 0.2 && loss < 0.55) {
			t.Errorf("%s: the loss is %v, want about 0.3", keys, loss)
		}
	}
}

// The buffer of the test model follows from the data alone, so a lossy encoding of the gradients must not show in it.
func TestLossyWireSparesUntrainedTensors(t *testing.T) {
	p := newCustomPlace(t)
	tensor := func(output, name string) []float32 {
		model, err := artifact.Open(p.path(output))
		succeed(t, err)
		file, err := model.Params()
		succeed(t, err)
		defer file.Close()
		values, err := file.Float32(name)
		succeed(t, err)
		return values
	}
	p.train("exact", "run.epochs=1", "model.weight_decay=0.1")
	p.train("lossy", "run.epochs=1", "model.weight_decay=0.1", "run.wire=int8")
	if exact, lossy := tensor("exact", "x_mean"), tensor("lossy", "x_mean"); !slices.Equal(exact, lossy) || exact[2] < 0.8 {
		t.Errorf("the running mean is %v, and %v with int8; want about [0 0 1] for both", exact, lossy)
	}
	if slices.Equal(tensor("exact", "weight"), tensor("lossy", "weight")) {
		t.Error("int8 has not changed the trained weights")
	}
	if scale := tensor("lossy", "scale"); scale[0] != 2 {
		t.Errorf("the frozen tensor has become %v", scale)
	}
}

func TestCustomModelKeepsItsHash(t *testing.T) {
	longTest(t)
	t.Run("go", func(t *testing.T) { checkHashThroughFaults(newCustomPlace(t, "-sleep=8ms")) })
	t.Run("torch", func(t *testing.T) { checkHashThroughFaults(newTorchPlace(t)) })
}

// A single worker takes many steps in a round, and ends one wherever a checkpoint is due.
func TestStepsOnTheWorkerKeepTheirHash(t *testing.T) {
	longTest(t)
	p, c := newTorchPlace(t), new(testCluster)
	keys := []string{"run.workers=1", "run.epochs=6", "run.checkpoint.every=1s"}
	want := p.train("alone", "run.workers=1", "run.epochs=6", "run.steps=1").ModelSHA256
	for _, roles := range []string{"coordinator,ps", "ps", "trainer", "trainer"} {
		p.addNode(c, roles)
	}
	job := p.start(slices.Concat([]string{"train", "job.yaml", "--cluster", c.address(), "run.steps=7"}, keys)...)
	c.awaitRounds(t, 20)
	for _, trainer := range c.nodes[2:] {
		for _, pid := range childrenOf(trainer.background) {
			victim, err := os.FindProcess(pid)
			succeed(t, err)
			succeed(t, victim.Kill())
		}
	}
	c.awaitRounds(t, 20)
	c.nodes[1].kill(t)
	c.awaitRounds(t, 20)
	c.awaitStatus(t, "a trainer has the worker", func(s *parleyv1.StatusReply) bool {
		for _, trainer := range c.nodes[2:] {
			hasWorker := func(m *parleyv1.MemberStatus) bool { return m.GetBind() == trainer.Bind && len(m.GetWorkers()) > 0 }
			if slices.ContainsFunc(s.GetMembers(), hasWorker) {
				trainer.kill(t)
				return true
			}
		}
		return false
	})
	c.awaitRounds(t, 20)
	succeed(t, job.cmd.Process.Signal(os.Interrupt))
	if o := waitFor(t, job, patience); o.code == 0 {
		t.Fatalf("the job has ended before it was interrupted:\n%s", o.stderr)
	}
	// It resumes with rounds as long as an epoch, which checkpoints must end early.
	if got := p.train("run", append(keys, "--resume", "run.steps=1000")...).ModelSHA256; got != want {
		t.Errorf("hash %s, want %s", got, want)
	}
	if log := p.read("run/events.jsonl"); !strings.Contains(log, "resumes from the checkpoint") {
		t.Errorf("the job has started from scratch:\n%s", log)
	}
}

func TestJobWithoutItsGPU(t *testing.T) {
	p := newTorchPlace(t)
	for visible, want := range map[string]string{"": "this machine has no GPU", "99": "the device is cuda, but PyTorch"} {
		cmd := parley(t, "train", filepath.Join(p.dir, "job.yaml"), "model.device=cuda", "--force")
		cmd.Env = append(cmd.Env, "CUDA_VISIBLE_DEVICES="+visible)
		if output, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(output), want) {
			t.Errorf("with the GPUs %q, got %v:\n%s", visible, err, output)
		}
	}
}

func checkHashThroughFaults(p customPlace) {
	t := p.t
	keys := []string{"run.workers=4", "run.checkpoint.every=1s"}
	want := p.train("alone", keys...).ModelSHA256
	check := func(output string) *artifact.Report {
		t.Helper()
		r := p.report(output)
		if r.ModelSHA256 != want || hasWarning(r, "not_reproducible") {
			t.Errorf("%s: hash %s, want %s; warnings: %v", output, r.ModelSHA256, want, r.Warnings)
		}
		return r
	}
	c := new(testCluster)
	start := func(output string, args ...string) *background {
		return p.start(slices.Concat([]string{"train", "job.yaml", "--cluster", c.address(), "output=" + output}, keys, args)...)
	}
	finish := func(b *background) {
		t.Helper()
		if o := waitFor(t, b, 5*patience); o.code != 0 {
			t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
		}
	}
	for _, added := range [][]string{{"coordinator,ps,trainer"}, {"ps", "trainer"}, {"ps", "trainer"}} {
		for _, roles := range added {
			p.addNode(c, roles)
		}
		output := "nodes-" + strconv.Itoa(len(c.nodes))
		finish(start(output))
		check(output)
	}

	job := start("killed")
	c.awaitRounds(t, 3)
	processes := childrenOf(c.nodes[2].background)
	if len(processes) == 0 {
		t.Fatal("the trainer has no model process")
	}
	victim, err := os.FindProcess(processes[0])
	succeed(t, err)
	succeed(t, victim.Kill())
	c.awaitRounds(t, 3)
	processes = childrenOf(c.nodes[4].background)
	c.nodes[4].kill(t)
	awaitEnd(t, processes)
	c.awaitRounds(t, 3)
	c.nodes[3].kill(t)
	finish(job)
	if r := check("killed"); r.Restarts < 2 {
		t.Errorf("%d restarts, want one for the trainer and one for the server", r.Restarts)
	}

	job = start("resumed")
	c.awaitRounds(t, 10)
	succeed(t, job.cmd.Process.Signal(os.Interrupt))
	if o := waitFor(t, job, patience); o.code == 0 {
		t.Fatalf("the job has ended before it was interrupted:\n%s", o.stderr)
	}
	finish(p.start(slices.Concat([]string{"train", "job.yaml", "output=resumed", "--resume"}, keys)...))
	check("resumed")
}

// The hosts have Python with PyTorch, but neither Parley, nor the module, nor the data.
func TestTorchModuleOnSSHHosts(t *testing.T) {
	longTest(t)
	local := newTorchPlace(t)
	if err := exec.Command("unshare", "-rm", "true").Run(); err != nil {
		t.Skipf("mount namespaces are not available: %v", err)
	}
	h := startSSHD(t)(t)
	for _, name := range []string{"job.yaml", "model.py", "data.jsonl"} {
		h.write(name, local.read(name))
	}
	h.ends(h.start("train", "job.yaml", "run.epochs=1", "--hosts", "blind1,blind2"), exitDone, "uploaded code.zip")
	if got, want := h.report("run").ModelSHA256, local.train("run", "run.epochs=1").ModelSHA256; got != want {
		t.Errorf("hash %s, want %s", got, want)
	}
}

func TestOtherInstructionSetIsReported(t *testing.T) {
	longTest(t)
	p, c := newTorchPlace(t), new(testCluster)
	p.addNode(c, "coordinator,ps,trainer")
	p.addNode(c, "trainer", "ATEN_CPU_CAPABILITY=default")
	if r := p.train("run", "--cluster", c.address(), "run.epochs=1"); !hasWarning(r, "not_reproducible") {
		t.Errorf("the warnings are %v", r.Warnings)
	}
}

// A model that misbehaves fails its own job with a message that says why, and the cluster goes on.
func TestFaultyModelHarmsOnlyItsJob(t *testing.T) {
	longTest(t)
	healthy, c := newCustomPlace(t), new(testCluster)
	want := healthy.train("alone").ModelSHA256
	node := healthy.addNode(c, "coordinator,ps,trainer")
	for fault, message := range map[string]string{
		"panic": "the test model panics",
		"error": "the test model fails",
		"exit":  "the test model exits",
		"hang":  "model.timeout",
		"nan":   "the model's loss is NaN",
		"shape": "weight",
	} {
		// A process that dies or hangs is replaced, so the fault must strike every process in its first batch after the probe.
		p := newCustomPlace(t, "-fault="+fault, "-from=2")
		o := waitFor(t, p.start("train", "job.yaml", "--cluster", c.address(), "model.timeout=2s"), 2*patience)
		if o.code == 0 || !strings.Contains(o.stderr, message) || p.exists("run/model") {
			t.Errorf("%s: exit code %d, want an error with %q:\n%s", fault, o.code, message, o.stderr)
		}
		awaitEnd(t, childrenOf(node.background))
	}
	if got := healthy.train("after", "--cluster", c.address()).ModelSHA256; got != want {
		t.Errorf("the next job has the hash %s, want %s", got, want)
	}
	awaitEnd(t, childrenOf(node.background))
	dataDir := node.cmd.Args[slices.Index(node.cmd.Args, "--data-dir")+1]
	eventually(t, "the copies of the code are removed", func() bool { return !strings.Contains(healthy.list(dataDir), "parley-code-") })
}

// A process that exits or hangs once is replaced, and what a model prints is only logged. Neither changes the parameters.
func TestCustomModelSurvivesAccidents(t *testing.T) {
	longTest(t)
	parameters := func(p customPlace) string {
		p.train("run", "model.timeout=3s")
		return p.read("run/model/" + artifact.ParamsFile)
	}
	want := parameters(newCustomPlace(t))
	for _, fault := range []string{"exit", "hang", "print", "flood"} {
		struck := filepath.Join(t.TempDir(), "struck")
		if parameters(newCustomPlace(t, "-fault="+fault, "-from=20", "-once="+struck)) != want {
			t.Errorf("%s: the parameters differ", fault)
		}
		if _, err := os.Stat(struck); err != nil {
			t.Errorf("%s: the fault has not struck: %v", fault, err)
		}
	}
}

func TestSummedLossIsReported(t *testing.T) {
	longTest(t)
	p := newTorchPlace(t)
	if r := p.train("mean", "run.epochs=1"); len(r.Warnings) > 0 {
		t.Errorf("a mean loss has the warnings %v", r.Warnings)
	}
	p.write("model.py", strings.Replace(p.read("model.py"), ", click)\n", ", click, reduction='sum')\n", 1))
	if r := p.train("sum", "run.epochs=1"); !hasWarning(r, "summed_loss") {
		t.Errorf("the warnings are %v", r.Warnings)
	}
}

func TestModelThatComputesWithIDsIsRefused(t *testing.T) {
	p := newCustomPlace(t, "-use-id")
	if o := p.run("train", "job.yaml"); o.code != exitUsage || !strings.Contains(o.stderr, "model.tables.item: the model depends on how") {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
}

func TestAgentWithoutConsentRunsNoCode(t *testing.T) {
	ran := filepath.Join(t.TempDir(), "ran")
	p := newCustomPlace(t, "-fault=print", "-from=0", "-once="+ran)
	o := p.run("train", "job.yaml", "--cluster", startCluster(t, "coordinator,ps,trainer").address())
	if _, err := os.Stat(ran); o.code == 0 || err == nil || !strings.Contains(o.stderr, "--allow-exec") {
		t.Errorf("exit code %d, and the code has run: %t\n%s", o.code, err == nil, o.stderr)
	}
}
