package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"golang.org/x/term"

	"parley/coordinator"
	"parley/coordinator/coordserver"
	"parley/internal/net/dial"
	"parley/internal/net/rpc"
	"parley/internal/process/garbage"
	"parley/internal/report/display"
	"parley/internal/storage/tempdir"
	"parley/node"
	"parley/node/access"
	"parley/node/exit"
	"parley/node/upload"
)

// agentOptions are the flags of parley agent.
type agentOptions struct {
	memberOptions
	httpListen            string // http, with an IP address in place of this machine's own name
	gossip, mlflow        string
	chaos                 []string
	dataRoots, outputs    []string
	pprof, exec, allNodes bool
	stageLimit            float64
	coordinators          int
	log                   slog.Level
	queue                 coordserver.QueueLimits
	keepModels            sizeValue
	maxUploads            sizeValue
	keepFor               durationValue
}

// defaultLabel is the default cluster name.
const defaultLabel = "parley"

func agentCommand() *cobra.Command {
	var o agentOptions
	c := &cobra.Command{
		Use:   "agent",
		Short: "Run a cluster node until it is stopped",
		Long: `Agent runs one node of a cluster. A node can act as coordinator, parameter server and trainer; it
has all three roles unless --roles selects a subset. Nodes discover each other by gossip: pass the
--bind address of any running node to --join. When the node is ready, it prints one line of JSON on
standard output:
  {"ready":true,"node":"...","bind":"...","gossip":"...","http":""}
If it has not found any node of --join yet, a field "alone" says why. Logs go to standard error.

On a loopback address, only the user who runs the agent can submit jobs and download models.
On a non-loopback address, nodes encrypt their traffic and authenticate each other by mutual TLS.
The first node creates the cluster's credentials (CA and tokens) in the security subdirectory of
--data-dir, and prints the command that starts the next node on another machine. A node that finds
existing credentials there uses them.

On SIGTERM, SIGHUP or Ctrl-C the node drains: it hands its workers and parameters to other nodes and
then exits, so no round is lost. Draining takes at most 30 s beyond a long round. A second signal
exits immediately. A coordinator that is restarted within two minutes, with the same --bind and
--data-dir, continues the jobs that were running.

With --mlflow, a coordinator logs each training job to an MLflow tracking server while it runs. Jobs
do not wait for that server, and do not fail with it.
` + mlflowHelp + `

Exit codes: 0 stopped by a signal; 2 usage error, address or data directory already in use, or the
cluster to join has a different label.`,
		Example: `  parley agent
  parley agent --bind 127.0.0.1:0 --join 127.0.0.1:7700 --roles trainer`,
	}
	f := c.Flags()
	f.StringSliceVar(&o.roles, "roles", node.Roles, "roles of the node")
	completeFlag(c, "roles", someOf(node.Roles...))
	f.StringSliceVar(&o.join, "join", nil, "--bind addresses of running nodes to join")
	completeFlag(c, "join", completeNodes)
	f.StringVar(&o.bind, "bind", defaultCluster, "address to listen on; port 0 chooses a free port. With a token and --join, the default host is the address that reaches that node")
	f.StringVar(&o.gossip, "gossip", "", "address for gossip (default: the host of --bind and the next port)")
	f.StringVar(&o.advertise, "advertise", "", "host at which other nodes reach this one (default: the host of --bind; if that is all interfaces, the address that reaches --join)")
	f.StringVar(&o.http, "http", "", "address of the HTTP endpoint, which serves the web UI, the API under /v1/ and /metrics; port 0 chooses a free port (default: none)")
	f.StringSliceVar(&o.dataRoots, "data-roots", nil, "directories and URL prefixes that jobs may read on this node, such as /data,s3://bucket/rows,postgres://host/db (default: everything this user can read)")
	f.StringSliceVar(&o.outputs, "outputs", nil, "directories and s3:// prefixes that jobs may write to on this node. Relative outputs of jobs submitted over HTTP go to the coordinator's first entry (default: everything this user can write; for jobs submitted over HTTP, the outputs subdirectory of --data-dir)")
	f.IntVar(&o.coordinators, "coordinators", 0, "size of the coordinators' Raft group, for high availability: if the leader fails, another coordinator takes over. Give every coordinator the same odd number, such as 3, at its first start; it stays in its group from then on (default: a single coordinator)")
	f.IntVar(&o.queue.Jobs, "max-jobs", coordserver.DefaultQueueLimits.Jobs, "maximum number of concurrent jobs on a coordinator, without endless streams; further jobs are queued. Without this flag, a job that is limited to a part of the nodes counts as that fraction of a job")
	f.IntVar(&o.queue.Streams, "max-streams", 0, "maximum number of concurrent jobs with run.until: forever (default: as --max-jobs)")
	f.IntVar(&o.queue.PerToken, "max-jobs-per-token", 0, "maximum number of running jobs of one token, including streams; further ones are queued. Without authentication, all jobs count as those of one token (default: no limit)")
	f.IntVar(&o.queue.Queued, "max-queued", coordserver.DefaultQueueLimits.Queued, "maximum number of queued jobs per token; further jobs are rejected")
	o.keepModels, o.keepFor = sizeValue(coordserver.DefaultRetention.Models), durationValue(coordserver.DefaultRetention.For)
	f.Var(&o.keepModels, "keep-models", "total size of the models retained for parley job fetch; above it, the oldest jobs are removed, except those whose model has not reached their output")
	f.Var(&o.keepFor, "keep-for", "retention period of a finished job and its model")
	o.maxUploads = upload.DefaultLimit
	f.Var(&o.maxUploads, "max-uploads", "total size of the files that clients may upload to this trainer; above it, unused ones are evicted. 0 turns uploads off, and is the default with --data-roots")
	f.BoolVar(&o.allNodes, "all-nodes", false, "spread every job over all nodes, even one that is faster on a single node, as for tests and experiments; give it to every coordinator")
	f.StringVar(&o.mlflow, "mlflow", "", "log jobs to the MLflow tracking server at this `URL`; give it to every coordinator")
	f.BoolVar(&o.pprof, "pprof", false, "serve Go profiles of this process under /debug/pprof/ on the --http address")
	f.StringVar(&o.label, "label", defaultLabel, "name of the cluster; nodes with a different label are rejected")
	f.BoolVar(&o.exec, "allow-exec", false, "allow jobs that run code: custom models, and data from exec:COMMAND. Anyone who can submit a job can then run any command as this user")
	f.Float64Var(&o.stageLimit, "stage-limit", node.DefaultStageLimit>>30, "size limit in GiB for database rows staged on disk and kept for later jobs; above it, the oldest are evicted first")
	o.data.addFlags(c, "data directory, for models, the coordinator's jobs, temporary files and the cache of parsed rows (default: parley-data/PORT in the user's cache directory; with port 0, a temporary directory)")
	o.membershipFlags(c, "can read data, modify models, and submit jobs that read this user's files. Use it only on fully trusted networks")
	logFlag(c, &o.log)
	addChaos(c, &o.chaos)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if o.dataRoots != nil && !f.Changed("max-uploads") {
			o.maxUploads = 0
		}
		o.queue.ByShare = !f.Changed("max-jobs")
		return runAgent(untilHangup(c.Context()), o, f.Changed("bind"))
	}
	return c
}

// logFlag adds --log to a command.
func logFlag(c *cobra.Command, level *slog.Level) {
	c.Flags().TextVar(level, "log", slog.LevelInfo, "minimum log `level`: debug, info, warn or error")
	completeFlag(c, "log", oneOf("debug", "info", "warn", "error"))
}

// check validates the options.
func (o *agentOptions) check() error {
	if err := o.data.check(); err != nil {
		return err
	}
	switch {
	case !(o.stageLimit >= 0 && o.stageLimit <= maxGiB):
		return fmt.Errorf("--stage-limit must be between 0 and %d GiB", maxGiB)
	case o.pprof && o.http == "":
		return errors.New("--pprof requires --http: profiles are served on that address")
	case o.queue.Jobs < 1:
		return fmt.Errorf("--max-jobs is %d: it must be at least 1, or all jobs would stay queued", o.queue.Jobs)
	case o.queue.Streams < 0:
		return fmt.Errorf("--max-streams is %d: it must be at least 1, or omitted", o.queue.Streams)
	case o.queue.PerToken < 0:
		return fmt.Errorf("--max-jobs-per-token is %d: it must be 0 (no limit) or more", o.queue.PerToken)
	case o.queue.Queued < 0:
		return fmt.Errorf("--max-queued is %d: it must be 0 (no queue) or more", o.queue.Queued)
	case o.keepFor <= 0:
		return fmt.Errorf("--keep-for is %v: models would be deleted before they can be fetched; give a duration such as 30d", &o.keepFor)
	}
	return checkCoordinators(o.coordinators)
}

func runAgent(ctx context.Context, o agentOptions, bindGiven bool) error {
	logger := newLogger(o.log)
	if err := o.check(); err != nil {
		return exit.With(exit.Usage, err)
	}
	tracker, err := o.tracker(logger)
	if err != nil {
		return err
	}
	dial.System.SetLogger(logger)
	gossip, err := o.resolveAddresses(ctx, bindGiven, logger)
	if ctx.Err() != nil {
		return nil // signalled while waiting for a name
	}
	if err != nil {
		return err
	}
	if o.data.DataDir == "" {
		dir, end, err := defaultDataDir(o.bind)
		if err != nil {
			return exit.Usagef("%w: give --data-dir", err)
		}
		defer end()
		o.data.DataDir = dir
	}
	release, err := node.LockDataDir(o.data.DataDir)
	if err != nil {
		return err
	}
	defer release()
	if !slices.Contains(o.roles, "trainer") {
		garbage.Allow(garbage.ForServers)
	}
	if o.pprof {
		runtime.MemProfileRate = heapProfileRate
	}
	secrets := o.secretFiles()
	m, err := o.credentials(ctx, logger)
	os.Unsetenv(access.TokenVariable) // exec: commands of jobs must not inherit it
	if ctx.Err() != nil {
		return nil // signalled while waiting to join
	}
	if err != nil {
		return err
	}
	config := o.nodeConfig(logger)
	config.Gossip = gossip
	config.Secrets = secrets
	config.Tracker = tracker
	if m != nil {
		config.Keys = m.identity
	}
	n, err := o.newNode(ctx, config)
	if err != nil {
		return err
	}
	if m != nil && m.ca != nil && len(o.join) == 0 {
		m.printJoinInstructions(os.Stderr, term.IsTerminal(int(os.Stderr.Fd())), n.Address(), &o.memberOptions, o.coordinators)
	}
	return o.runNode(ctx, n, logger)
}

// newNode creates the agent's node with the faults of --chaos, and checks its seeds.
func (o *agentOptions) newNode(ctx context.Context, config node.Config) (*node.Node, error) {
	guard, faults := blindGuard(o.chaos)
	config.Memory = guard
	n, err := node.New(config)
	if errors.Is(err, rpc.ErrInUse) || errors.Is(err, node.ErrGossipInUse) {
		return nil, fmt.Errorf("%w. An agent also takes the port after that of --bind, for gossip, so leave a gap between the ports of agents", err)
	}
	if err != nil {
		return nil, err
	}
	if err := slowDownAgent(n, faults); err != nil {
		n.Close()
		return nil, exit.With(exit.Usage, err)
	}
	if err := n.CheckSeeds(ctx); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// nodeConfig returns the settings of the node that follow directly from the options.
func (o *agentOptions) nodeConfig(logger *slog.Logger) node.Config {
	limits := coordinator.DefaultLimits
	limits.Gather = !o.allNodes
	return node.Config{
		Network: rpc.TCP{}, Bind: o.listen, Roles: o.roles, Label: o.label,
		DataDir: o.data.DataDir, JobsDir: filepath.Join(o.data.DataDir, node.CoordinatorDir), Coordinators: o.coordinators,
		Version: version, Blocks: o.data.Blocks(true, warnOfCache), Exec: o.exec, StageLimit: int64(o.stageLimit * (1 << 30)),
		Limits: limits, Room: o.queue, MaxUploads: int64(o.maxUploads),
		Keep:     coordserver.RetentionPolicy{Models: int64(o.keepModels), For: time.Duration(o.keepFor)},
		Insecure: o.insecure, HTTP: o.httpListen, Pprof: o.pprof, DataRoots: o.dataRoots, Outputs: o.outputs, Logger: logger,
	}
}

// resolveAddresses settles where the node listens and what it advertises.
func (o *agentOptions) resolveAddresses(ctx context.Context, bindGiven bool, logger *slog.Logger) (*node.Gossip, error) {
	err := o.completeAddresses(ctx, bindGiven, logger)
	if err != nil {
		return nil, err
	}
	gossip := &node.Gossip{Bind: o.gossip, Advertise: o.advertise, Join: o.join}
	o.listen, err = gossip.ResolveHosts(ctx, o.bind, logger)
	if err == nil {
		o.httpListen = gossip.ResolveHTTP(ctx, o.http, logger)
	}
	return gossip, err
}

// runNode runs a node until it fails, or until it has drained after signalled is cancelled.
func (o *agentOptions) runNode(signalled context.Context, n *node.Node, logger *slog.Logger) error {
	group, ctx := errgroup.WithContext(context.WithoutCancel(signalled))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	drained := context.AfterFunc(signalled, func() {
		logger.Info("draining after a signal")
		if err := notifySystemd("STOPPING=1"); err != nil {
			logger.Warn("cannot notify systemd that the node is draining", "error", err)
		}
		n.Drain(ctx) // a second signal exits without waiting for it
		cancel()
	})
	defer drained()
	group.Go(func() error { return n.Run(ctx) })
	within := readyTimeout
	if o.coordinators > 1 {
		within = 0
	}
	group.Go(func() error { return announce(ctx, n, within) })
	return group.Wait()
}

// readyTimeout is how long an agent waits for a coordinator before it reports readiness without one.
const readyTimeout = 3 * time.Second

// announce prints the ready line and notifies systemd, once the node has registered with a coordinator or the
// timeout has passed. Members of a Raft group do not wait, because the other members may not have started yet.
func announce(ctx context.Context, n *node.Node, within time.Duration) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.Registered():
	case <-time.After(within):
	}
	var alone string
	if err := n.JoinFailure(); err != nil {
		alone = err.Error()
	}
	line, err := json.Marshal(struct {
		Ready  bool   `json:"ready"`
		Node   string `json:"node"`
		Bind   string `json:"bind"`
		Gossip string `json:"gossip"`
		HTTP   string `json:"http"`
		Alone  string `json:"alone,omitempty"` // why the node has not joined those of --join
	}{true, string(n.Name()), n.Address(), n.Gossip(), n.HTTP(), alone})
	if err == nil {
		_, err = display.Println(display.JSON(line))
	}
	if err == nil || errors.Is(err, syscall.EPIPE) { // whoever started the node need not be listening any more
		err = notifySystemd("READY=1")
	}
	return err
}

// defaultDataDir returns one directory per port, so that agents on one machine do not share data. With port 0 it
// returns a temporary directory, which end removes.
func defaultDataDir(bind string) (dir string, end func(), err error) {
	port := bind[strings.LastIndexByte(bind, ':')+1:]
	if port == "0" || port == "" {
		dir, err = tempdir.Make("", "parley-agent-")
		return dir, func() { tempdir.Remove(dir) }, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", nil, err
	}
	return filepath.Join(cache, "parley-data", port), func() {}, nil
}

// dataOptions are the flags for the files that a node keeps.
type dataOptions struct {
	access.Cache
	hasLimit func() bool // reports whether the flag was given
}

func (o *dataOptions) addFlags(c *cobra.Command, dir string) {
	c.Flags().StringVar(&o.DataDir, "data-dir", "", dir)
	completeFlag(c, "data-dir", directories)
	o.addLimitFlag(c, "parsed rows")
}

func (o *dataOptions) addLimitFlag(c *cobra.Command, content string) {
	c.Flags().Float64Var(&o.Limit, "cache-limit", 0, "size limit in GiB of the cache of "+content+
		", which evicts the least recently used rows; 0 disables the cache (default: half of the disk's free space, as far as a sixth of the disk stays free)")
	o.Limit, o.hasLimit = access.DefaultCacheLimit, func() bool { return c.Flags().Changed("cache-limit") }
}

// maxGiB bounds size limits, so that they fit in an int64 of bytes.
const maxGiB = 1_000_000

func (o *dataOptions) check() error {
	if o.Limit == access.DefaultCacheLimit && !o.hasLimit() {
		return nil
	}
	if !(o.Limit >= 0 && o.Limit <= maxGiB) { // also rejects NaN
		return fmt.Errorf("--cache-limit must be between 0 and %d GiB", maxGiB)
	}
	return nil
}
