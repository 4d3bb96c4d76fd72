package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/internal/job"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	"parley/node/launch"
	"parley/runner"
)

// schedulerCluster is the value of --cluster for a command that a scheduler starts several times.
const schedulerCluster = "env://"

// The defaults of --connect-within. A scheduler may start some ranks much later than others.
const (
	hostsWithin = 20 * time.Second
	ranksWithin = 5 * time.Minute
)

// clusterOptions say where a command runs its jobs.
type clusterOptions struct {
	cluster string // an address, schedulerCluster or the value of hosts; empty for this process
	hosts   string
	ports   string
	within  time.Duration  // how long to wait for the cluster; 0 for the default
	own     launch.Cluster // nil unless the cluster is started for this command
}

// clusterHelp ends the help of the commands that have clusterOptions.
const clusterHelp = `--hosts starts a cluster for this command by ssh, and removes it afterwards. With --cluster env://,
a scheduler such as Slurm starts the command several times, and the processes form a cluster. See
docs/operations/machines.md.`

// addFlags adds the flags. does is what the command does on a cluster.
func (o *clusterOptions) addFlags(c *cobra.Command, does string) {
	clusterFlags(c, &o.cluster, "", does+" on the cluster of the agent at this address instead of in this process; "+
		schedulerCluster+" for the processes that a scheduler starts with this command")
	c.Flags().StringVar(&o.hosts, "hosts", "", does+" on a cluster that ssh starts on these `hosts`: host1,user@host2, or @FILE with one on each line")
	completeFlag(c, "hosts", cobra.NoFileCompletions)
	c.Flags().StringVar(&o.ports, "ports", "", "with --hosts or "+schedulerCluster+
		": listen only on the ports `FIRST-LAST`, such as 7700-7709 (default: $"+launch.PortsVariable+", or any)")
	completeFlag(c, "ports", cobra.NoFileCompletions)
	c.Flags().DurationVar(&o.within, "connect-within", 0,
		"how long to wait for the cluster, such as 5m (default: a few seconds; 20s with --hosts; 5m with "+schedulerCluster+")")
}

// wrap makes a command start its own cluster, if the flags ask for one. It is called once c.RunE is set. data holds the
// flags of the cache, and may be nil. output returns a directory that all ranks are likely to share.
func (o *clusterOptions) wrap(c *cobra.Command, data *dataOptions, output func(ctx context.Context, args []string) (string, error)) {
	run := c.RunE
	c.Long = strings.Replace(c.Long, "\nExit codes:", "\n"+clusterHelp+"\n\nExit codes:", 1)
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if err := o.check(c); err != nil {
			return exit.With(exit.Usage, err)
		}
		if data != nil && o.hosts+o.cluster == "" {
			warnOfOtherRanks()
		}
		if dryRun, _ := c.Flags().GetBool("dry-run"); dryRun && o.cluster == schedulerCluster {
			o.cluster = "" // a dry run needs no other ranks
		}
		if o.hosts == "" && o.cluster != schedulerCluster {
			return run(c, args)
		}
		settings := launch.Settings{Within: o.within, CacheLimit: access.DefaultCacheLimit, Network: os.Getenv(launch.NetworkVariable)}
		settings.Program = os.Getenv(launch.ProgramVariable)
		if settings.Ports, err = launch.ParsePorts(cmp.Or(o.ports, os.Getenv(launch.PortsVariable))); err != nil {
			return exit.Usagef("--ports or $%s: %w", launch.PortsVariable, err)
		}
		settings.Chaos, _ = c.Flags().GetStringArray("chaos") // only parley train has it
		if data != nil {
			if err := data.check(); err != nil {
				return exit.With(exit.Usage, err)
			}
			settings.DataDir, settings.CacheLimit = data.DataDir, data.Limit
		}
		ctx, lose := context.WithCancelCause(untilHangup(c.Context()))
		defer lose(nil)
		c.SetContext(ctx)
		if o.hosts != "" {
			err = o.useHosts(settings, lose)
		} else {
			err = o.useRanks(ctx, settings, func() (string, error) { return output(ctx, args) })
		}
		if o.own == nil {
			return err
		}
		err = exit.OrInterrupted(ctx, run(c, args))
		if lost := context.Cause(ctx); err != nil && errors.Is(lost, client.ErrUnreachable) {
			err = exit.With(exit.Unreachable, lost) // it has cancelled the command
			if c.Flag("resume") != nil {
				err = fmt.Errorf("%w. Repeat the command with --resume, on hosts that work", err)
			} else if c.Name() == "resume" {
				err = fmt.Errorf("%w. Repeat the command on hosts that work", err)
			}
		}
		end := launch.Ending{Code: exit.Code(err)}
		if err != nil {
			end.Message, _, _ = strings.Cut(err.Error(), "\n")
		}
		o.own.Close(ctx, end)
		return err
	}
}

func (o *clusterOptions) check(c *cobra.Command) error {
	own := o.hosts != "" || o.cluster == schedulerCluster
	switch {
	case o.hosts == "" && c.Flags().Changed("hosts"):
		return errors.New("--hosts is empty: give the hosts as in host1,user@host2")
	case o.hosts != "" && o.cluster != "":
		return errors.New("--hosts starts a cluster of its own: omit --cluster")
	case o.ports != "" && !own:
		return errors.New("--ports requires --hosts or --cluster " + schedulerCluster)
	case o.within < 0:
		return fmt.Errorf("--connect-within %v is negative: give a duration such as 5m", o.within)
	case o.within != 0 && o.hosts+o.cluster == "":
		return errors.New("--connect-within requires --cluster or --hosts")
	}
	for _, name := range []string{"detach", "once", "token"} {
		if f := c.Flag(name); own && f != nil && f.Value.String() != f.DefValue {
			return fmt.Errorf("--%s needs a standing cluster, and this one ends with the command: omit the flag", name)
		}
	}
	return nil
}

// useHosts sets up the cluster of --hosts. lose cancels the command.
func (o *clusterOptions) useHosts(s launch.Settings, lose func(error)) error {
	list := o.hosts
	if file, is := strings.CutPrefix(list, "@"); is {
		if full, err := job.AtHome(file); err == nil { // otherwise reading it fails
			list = "@" + full
		}
	}
	hosts, err := launch.ParseHosts(list, printNote)
	if err != nil {
		return err
	}
	s.Within = cmp.Or(s.Within, hostsWithin)
	o.cluster, o.own = o.hosts, launch.Hosts(hosts, memberProcess(), s, lose)
	return nil
}

// warnOfOtherRanks warns if a scheduler has started a command several times that does not form a cluster. It is no
// error, since a script may give each task a job of its own.
func warnOfOtherRanks() {
	if rank, err := launch.RankOf(os.Getenv); err == nil && rank.Size > 1 && rank.Number == 0 {
		notef("this is one of %d tasks, and each trains alone: add --cluster %s to train one job on all of them",
			rank.Size, schedulerCluster)
	}
}

// useRanks sets up the cluster on rank 0. On any other rank it works until rank 0 has ended, and returns its result.
func (o *clusterOptions) useRanks(ctx context.Context, s launch.Settings, output func() (string, error)) error {
	const shortSecret = 16
	rank, err := launch.RankOf(os.Getenv)
	if err != nil {
		return err
	}
	// The shell of salloc or srun --pty is a step with one task, whatever the size of the job.
	if nodes := os.Getenv("SLURM_JOB_NUM_NODES"); rank.Size == 1 && nodes != "" && nodes != "1" {
		notef("this command uses only one of the %s nodes of its Slurm job: start it with srun to use all", nodes)
	}
	secret := launch.Secret{Text: strings.TrimSpace(os.Getenv(launch.SecretVariable))}
	os.Unsetenv(launch.SecretVariable) // exec: commands of jobs must not inherit it
	if secret.Text == "" {
		if secret.Dir, err = output(); err != nil {
			return err
		}
	} else if len(secret.Text) < shortSecret && rank.Number == 0 {
		notef("%s has fewer than %d characters, and could be guessed by whoever reaches this machine",
			launch.SecretVariable, shortSecret)
	}
	s.Within = cmp.Or(s.Within, ranksWithin)
	if rank.Number == 0 {
		o.own, err = launch.Lead(ctx, rank, secret, memberProcess(), s)
		return err
	}
	end, err := launch.Follow(ctx, rank, secret, memberProcess(), s)
	switch {
	case errors.Is(err, context.Canceled):
		return exit.With(exit.Interrupted, fmt.Errorf("%v was interrupted", rank))
	case end.Code != 0: // a scheduler may keep the log of any rank
		return exit.With(end.Code, fmt.Errorf("%v ends with rank 0: %s", rank, end.Message))
	}
	return err
}

// directoryOf returns the first argument if that is a directory, such as an output with a model, or else the directory
// that it is in.
func directoryOf(_ context.Context, args []string) (string, error) {
	if info, err := os.Stat(args[0]); strings.Contains(args[0], "://") || err == nil && info.IsDir() {
		return args[0], nil
	}
	return filepath.Dir(args[0]), nil
}

// open returns a client of the cluster, which the caller closes.
func (o *clusterOptions) open(ctx context.Context) (*client.Client, error) {
	if o.own != nil {
		cl, err := o.own.Connect(ctx)
		if info, missing := os.Stat(o.hosts); errors.Is(err, client.ErrUnreachable) && missing == nil && !info.IsDir() {
			err = fmt.Errorf("%w. To read the hosts from the file of that name, write --hosts @%s", err, o.hosts)
		}
		return cl, err
	}
	return access.ConnectWithin(ctx, o.cluster, o.within, printNote)
}

// target describes the cluster to a runner.
func (o *clusterOptions) target() (c runner.Cluster) {
	if o.cluster == "" {
		return c
	}
	c = runner.Cluster{Connect: o.open, Name: o.cluster, Flags: " --cluster " + o.cluster, Launched: o.own != nil,
		Skippable: untilNextSignal}
	if o.hosts != "" {
		c.Flags = " --hosts " + access.Quoted(o.hosts)
	} else if o.cluster == schedulerCluster {
		c.Name = "the scheduler's ranks"
	}
	if o.ports != "" {
		c.Flags += " --ports " + o.ports
	}
	return c
}

// standing reports whether the cluster outlives the command.
func (o *clusterOptions) standing() bool { return o.cluster != "" && o.own == nil }

// memberProcess returns what a member of a launched cluster needs from this process. It logs only errors, since the
// command reports what happens to its job.
func memberProcess() launch.Process {
	return launch.Process{Version: version, Logger: newLogger(slog.LevelError), Warn: printNote, Inject: slowDownAgent,
		Cache: func(s launch.Settings) datashard.BlockCache {
			return access.Cache{DataDir: s.DataDir, Limit: s.CacheLimit}.Blocks(false, warnOfCache)
		}}
}

// memberCommand is the process that --hosts starts on each host. Its protocol is private to package launch.
func memberCommand() *cobra.Command {
	c := &cobra.Command{Use: launch.HostCommand, Short: "Run a node for the --hosts of another machine", Hidden: true}
	c.Args = cobra.MaximumNArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return launch.Attach(args[0])
		}
		return launch.ServeHost(untilHangup(c.Context()), memberProcess())
	}
	return c
}
