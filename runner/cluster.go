package runner

import (
	"context"
	"log/slog"
	"runtime"
	"strings"
	"time"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	"parley/node/upload"
)

// Cluster is a cluster of other processes.
type Cluster struct {
	Connect  func(context.Context) (*client.Client, error)
	Name     string // for messages
	Flags    string // select it in a suggested command; they begin with a space
	Launched bool   // it was started for this request, and ends with it
	// Skippable derives a context that ends when the user will wait no longer for the last checkpoint of a job, which
	// was interrupted at the given time. Only a launched cluster needs it.
	Skippable func(ctx context.Context, interrupted time.Time) (context.Context, context.CancelFunc)
}

func (c Cluster) exists() bool { return c.Connect != nil }

// standing reports whether the cluster outlives the request.
func (c Cluster) standing() bool { return c.exists() && !c.Launched }

// Embedded describes a cluster within this process.
type Embedded struct {
	Servers, Trainers int // 0 for the defaults
	Cache             access.Cache
	Inject            func(*node.Embedded) error // injects faults, for experiments; may be nil
}

// connection is the way to a cluster for one job, or for its variants.
type connection struct {
	*client.Client
	uploads  *upload.Session // nil for an embedded cluster
	observer Observer
	close    func()
}

// connect connects to the Runner's cluster. If there is none, or with local, it starts an embedded one for the job j.
func (r *run) connect(ctx context.Context, j *job.Job, local bool) (c *connection, err error) {
	c = &connection{observer: r.Observer}
	if local || !r.Cluster.exists() {
		e, stop, err := r.embed(j)
		if err != nil {
			return nil, err
		}
		if c.Client, err = client.Connect(ctx, e.Network, e.Address); err != nil {
			stop()
			return nil, err
		}
		c.Kept, c.close = e.Model, func() { c.Client.Close(); stop() }
	} else {
		if c.Client, err = r.remoteClient(ctx); err != nil {
			return nil, err
		}
		if r.memory != nil { // from here on it only follows, and must not stop a job for the memory of its caller
			r.memory.stop()
		}
		c.uploads = upload.NewSession(c.Uploads(), r.Observer)
		c.close = func() { c.uploads.Close(ctx) }
	}
	if r.Connected != nil {
		r.Connected(c.Client)
	}
	return c, nil
}

func (r *run) remoteClient(ctx context.Context) (_ *client.Client, err error) {
	if r.remote == nil {
		r.remote, err = r.Cluster.Connect(ctx)
	}
	return r.remote, err
}

// prepare uploads the files of a job that the nodes do not see. models are those of its task.
func (c *connection) prepare(ctx context.Context, j *job.Job, models ...*artifact.Model) error {
	if c.uploads == nil {
		return nil
	}
	defer c.observer.Idle()
	return access.Unreachable(c.uploads.Prepare(ctx, j, models...))
}

// embed starts a cluster in this process.
func (r *run) embed(j *job.Job) (e *node.Embedded, stop func(), err error) {
	var blocks datashard.BlockCache
	if j.Data.Cache == "on" { // otherwise the cache directory is not touched
		blocks = r.Embedded.Cache.Blocks(false, r.warner("cache_disabled"))
	}
	logger := slog.New(slog.DiscardHandler) // progress is reported through events
	trainers := r.Embedded.Trainers
	switch {
	case trainers > 0:
	case j.ExpectsFullBatch() || j.IsStream(): // each trainer would hold a copy of all parameters, or read each segment
		trainers = 1
	case j.Model.About().RunsCode: // a trainer starts a model process for each core
		trainers = 1
	default:
		trainers = min(runtime.NumCPU(), runtime.GOMAXPROCS(0))
	}
	if e, err = node.NewEmbedded(max(1, r.Embedded.Servers), trainers, node.Version, blocks, logger); err != nil {
		return nil, nil, err
	}
	if !strings.Contains(j.Output, "://") && !j.Run.KeepsVersions() { // other results are first collected in TMPDIR
		e.SaveNear(j.Output)
	}
	if r.Embedded.Inject != nil {
		err = r.Embedded.Inject(e)
	}
	if err != nil {
		e.Close()
		return nil, nil, exit.With(exit.Usage, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := inBackground(func() {
		if err := e.Run(ctx); err != nil {
			r.notef("embedded cluster: %v", err)
		}
	})
	starting, started := context.WithTimeout(ctx, time.Second) // the job itself waits for slower nodes
	defer started()
	e.AwaitNodes(starting)
	return e, func() { cancel(); <-done }, nil
}
