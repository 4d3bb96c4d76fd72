package runner

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

func TestOnceAndResubmit(t *testing.T) {
	f := newFixture(t)
	want := f.hash(longJob().into("local"))
	cl := f.useCluster()
	once := longJob().forced()
	once.Once, once.HowToResume = "nightly", "this again"
	f.interrupt(once, "continue with this again")
	first, second := f.train(once), f.train(once)
	f.equal("resumed, and the hash", []any{first.Resumed, first.Report.ModelSHA256}, []any{true, want})
	f.equal("the job of the same name", second.ID, first.ID)
	_, err := f.Resubmit(t.Context(), Request{Path: first.ID})
	f.failed(err, exit.Usage, "is done")

	var id string
	f.write(throttleFile, "")
	f.afterAnEpoch(func() {
		id = strings.Fields(f.said[0])[1]
		panics.Must(cl.Stop(t.Context(), id, "by an operator"))
	})
	_, err = f.try(t.Context(), longJob().into("stopped"))
	f.failed(err, exit.Failed, "stopped --cluster there")
	r, err := f.Continue(t.Context(), Request{Path: id})
	f.must(err)
	f.equal("the hash", r.Report.ModelSHA256, want)
	_, err = f.Continue(t.Context(), Request{Path: "unknown"})
	f.failed(err, exit.Usage, "no such job on the cluster")
	for phase, want := range map[string]bool{"failed": true, "stopped": true, "done": false, "training": false} {
		f.equal(phase+" is resumable", IsResumable(phase), want)
	}
}

func TestDetach(t *testing.T) {
	f := newFixture(t)
	earlier := f.hash(ofJob("model.l2=1"))
	cl := f.useCluster()
	for _, force := range []bool{false, true} {
		r := f.train(Request{Path: "job.yaml", Detach: true, Force: force})
		f.equal("there is a report", r.Report != nil, false)
		f.says("finished model, which is kept", !force)
		panics.Must(cl.Follow(t.Context(), r.ID, nopWatcher{}))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for panics.Must(cl.Status(ctx, r.ID)).GetJobs()[0].GetDelivering() {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
		f.equal("the model is replaced", panics.Must(artifact.Open("out")).SHA256() != earlier, force)
	}
}

func TestFailures(t *testing.T) {
	f := newFixture(t)
	f.refuses(ofJob("data.label=absent"), "absent")
	f.equal("a rejected job has an output", exists("out"), false)
	f.must(os.Mkdir("out", 0o755))
	f.refuses(ofJob("data.label=absent"), "absent")
	f.equal("the user's directory is kept", exists("out"), true)
	_, err := f.try(t.Context(), ofJob("model=linear", "optimizer.kind=sgd", "optimizer.rate=1e6", "run.epochs=50"))
	f.failed(err, exit.Failed, "failed: ")

	f.afterAnEpoch(func() { f.write("blocked/report.json/file", "") })
	_, err = f.try(t.Context(), ofJob("run.checkpoint=off").into("blocked"))
	f.failed(err, exit.Failed, "The model and the report are in ")
	f.useCluster()
	f.afterAnEpoch(func() { f.write("remote/report.json/file", "") })
	_, err = f.try(t.Context(), ofJob().into("remote"))
	f.failed(err, exit.Failed, "DIR --cluster there")

	// No other draft would fit into the memory either.
	full := failure("id", &parleyv1.Outcome{Early: true, Fault: &parleyv1.Fault{Kind: int32(param.Full)}})
	f.equal("the exit code", exit.Code(full), exit.Usage)
	f.equal("it asks for a redraft", errors.As(full, new(rejectedInput)), false)
}

// A launched cluster keeps checkpoints on its own disks, so the job resumes on another one from their copy.
func TestLaunchedClusterHasItsCheckpointsCopied(t *testing.T) {
	f := newFixture(t)
	want := f.hash(longJob().into("local"))
	launch := func(ctx context.Context) (*Result, error) {
		n := panics.Must(node.New(node.Config{Network: rpc.TCP{}, Bind: "127.0.0.1:0", Roles: node.Roles,
			Gossip: new(node.Gossip), DataDir: t.TempDir(), MaxUploads: 1 << 20, Limits: coordinator.DefaultLimits,
			Version: node.Version, Logger: slog.New(slog.DiscardHandler)}))
		n.Throttle(throttleFile)
		running, stop := context.WithCancel(t.Context())
		stopped := inBackground(func() { n.Run(running) })
		defer func() { stop(); <-stopped }()
		f.Cluster = Cluster{Launched: true, Connect: func(ctx context.Context) (*client.Client, error) {
			return client.Connect(ctx, rpc.TCP{}, n.Address())
		}}
		f.Cluster.Skippable = func(ctx context.Context, _ time.Time) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, time.Minute)
		}
		s := &submission{run: f.begin(Request{Resume: true}), job: f.load(longJob().Overrides...)}
		defer s.end()
		defer os.Remove(throttleFile)
		// The job gets such a name, in the namespace of anonymous users, if the servers do not see its output.
		s.job.Uploads.Checkpoints = fmt.Sprintf("%.16x-%032d", sha256.Sum256(nil), 0)
		return s.train(ctx)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f.write(throttleFile, "")
	f.afterAnEpoch(cancel)
	_, err := launch(ctx)
	f.failed(err, exit.Interrupted, "its last checkpoint is at round")
	f.says("has a copy of the checkpoint of round", true)
	r, err := launch(t.Context())
	f.must(err)
	f.equal("resumed, and the hash", []any{r.Resumed, r.Report.ModelSHA256}, []any{true, want})
}
