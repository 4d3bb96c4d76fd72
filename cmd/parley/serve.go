package main

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/net/origin"
	"parley/internal/net/pki"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/exit"
	"parley/serve"
	"parley/serve/record"
)

// serveOptions are the flags of parley serve.
type serveOptions struct {
	memberOptions
	models           []string
	shadows, corpora []string
	keep             []string
	encoding         string // of the corpora and of the rows for --require
	proxies          []string
	require, rows    []string
	watch            time.Duration
	allowNewFields   bool
	code             codeFlags
	limits           serve.Limits
	body             sizeValue
	recordDir        string
	recordLimit      sizeValue
	log              slog.Level
}

func serveCommand() *cobra.Command {
	o := serveOptions{body: sizeValue(serve.DefaultLimits.Body), recordLimit: record.DefaultLimit}
	c := &cobra.Command{
		Use:   "serve [NAME=]MODEL...",
		Short: "Serve model predictions over HTTP",
		Long: `Serve accepts raw rows over HTTP and responds with the same predictions as parley predict. MODEL is
a directory or an s3:// URL. Without NAME=, a model is named after its job. When all models are
loaded, the command prints one line of JSON on standard output:
  {"ready":true,"http":"127.0.0.1:8080","models":["NAME"]}

It implements three standard inference APIs, and a few routes of its own:
  POST /v1/models/NAME:predict   TensorFlow Serving
  POST /invocations              MLflow and SageMaker
  POST /v2/models/NAME/infer     the Open Inference Protocol (Triton, KServe)
  GET  /                         a web page for trying out a row
  GET  /v1/models, /metrics, /readyz

A custom model contains code, which runs only with --allow-exec. The flag also covers shadows, and
every version that --watch finds later. The prediction of such a model has its outputs by name.

On a non-loopback address, and with --secure, it uses HTTPS and requires a token. Otherwise clients
must address it by an IP address, as localhost, or by a name in --allow-host. On SIGTERM or Ctrl-C it
completes the requests in flight, writes the rest of --record, and exits.

Exit codes: 0 stopped by a signal; 1 a model is corrupt; 2 usage error, model not found, or address
already in use; 4 a model fails --require at the start.`,
		Example: `  parley serve runs/a9a
  parley serve clicks=s3://models/clicks --watch 10s --shadow runs/candidate
  parley serve runs/churn --watch 1m --require 'auc>=0.8' --require-data validation.parquet
  parley serve models/delay --watch 1m --allow-new-fields --record served
  parley serve a9a=runs/a9a news=runs/news --corpus news=articles.jsonl
  parley serve runs/news --corpus articles --keep id,title,year --watch 10s
  parley serve runs/shop --corpus items.parquet --keep item --allow-exec`,
		Args: func(c *cobra.Command, args []string) error {
			return atLeastOneArg("one or more models")(c, slices.Concat(o.models, args))
		},
		ValidArgsFunction: directories,
	}
	o.register(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := errors.Join(o.check(), o.checkRecord(c)); err != nil {
			return exit.With(exit.Usage, err)
		}
		if err := o.run(c.Context(), slices.Concat(o.models, args)); c.Context().Err() == nil {
			return err
		}
		return nil // signalled, possibly while loading
	}
	return c
}

func (o *serveOptions) register(c *cobra.Command) {
	f, defaults := c.Flags(), serve.DefaultLimits
	f.StringVar(&o.bind, "http", "127.0.0.1:8080", "address to listen on; port 0 chooses a free port")
	f.DurationVar(&o.watch, "watch", 0, "interval at which to check for new model versions and changes of --corpus, "+
		"and load them, such as 10s (default: never)")
	f.BoolVar(&o.allowNewFields, "allow-new-fields", false, "accept new versions and shadows that need more fields "+
		"than the first version; where a request lacks such a field, it is a missing value")
	o.code.add(c)
	f.StringArrayVar(&o.models, "model", nil, "`[NAME=]MODEL` to serve, like a positional argument; for containers whose command line must end in serve, as on SageMaker")
	completeFlag(c, "model", directories)
	f.StringArrayVar(&o.shadows, "shadow", nil, "`[NAME=]MODEL` to run as a shadow of model NAME: it receives the same rows, and /metrics reports how the predictions differ")
	o.data.addLimitFlag(c, "corpus vectors and parsed rows")
	f.StringArrayVar(&o.corpora, "corpus", nil, "`[NAME=]PATH` of the documents that topic model NAME searches for "+
		"similar ones, or of the items that its model.retrieval ranks")
	f.StringArrayVar(&o.keep, "keep", nil, "`[NAME=]COLUMNS` of the corpus, separated by commas, "+
		"that each similar document has and the parameter where may use, such as id,title")
	encodingFlag(c, &o.encoding)
	f.StringArrayVar(&o.require, "require", nil, "`[NAME=]REQUIREMENT` that each version must meet on --require-data, such as 'auc>=0.8', as in parley evaluate; the old version stays if a new one fails")
	f.StringArrayVar(&o.rows, "require-data", nil, "`[NAME=]PATH` of the labeled rows for --require")
	f.StringVar(&o.recordDir, "record", "", "`DIR` in which to record each row with its prediction, as JSON lines; "+
		"join them to later labels for parley evaluate --predictions")
	completeFlag(c, "record", directories)
	f.Var(&o.recordLimit, "record-limit", "total size of the files of --record; the oldest are deleted to stay within it")
	f.Var(&o.body, "max-body", "maximum size of a request after decompression, and of a response")
	f.IntVar(&o.limits.Rows, "max-rows", defaults.Rows, "maximum number of rows per request")
	f.Float64Var(&o.limits.Rate, "max-rate", 0, "rate limit in prediction requests per second, across all clients (default: no limit)")
	f.IntVar(&o.limits.Connections, "max-connections", defaults.Connections, "maximum number of open connections; at the limit, a new connection evicts the longest-idle one")
	f.DurationVar(&o.limits.Time, "timeout", defaults.Time, "timeout for receiving and processing a request")
	f.StringVar(&o.data.DataDir, "data-dir", "", "data directory; the TLS credentials are in its security subdirectory, and are created if missing. With --watch it keeps the order of each model's fields for a restart (default: in parley-data in the user's cache directory)")
	completeFlag(c, "data-dir", directories)
	f.StringSliceVar(&o.join, "join", nil, "addresses of cluster nodes; the server then uses that cluster's CA and tokens instead of its own")
	f.StringVar(&o.advertise, "advertise", "", "additional host name for the TLS certificate")
	f.StringSliceVar(&o.proxies, "allow-host", nil, "host `NAMES` by which clients or a proxy address the server, and "+
		"whose web pages may call it; * allows all")
	o.membershipFlags(c, "can query the models. Use it behind an authenticating proxy")
	logFlag(c, &o.log)
}

// check validates the options and completes the limits.
func (o *serveOptions) check() error {
	switch l := &o.limits; {
	case o.body < 1 || o.body > 2<<30:
		return errors.New("--max-body must be between 1 byte and 2GiB")
	case l.Rows < 1 || l.Connections < 1 || l.Time <= 0:
		return errors.New("--max-rows, --max-connections and --timeout must be positive")
	case o.watch < 0 || !(l.Rate >= 0 && l.Rate <= 1e9):
		return errors.New("--watch must not be negative, and --max-rate must be between 0 and 1000000000")
	case slices.ContainsFunc(o.proxies, isNoHostName):
		return errors.New("--allow-host takes host names without a scheme, a port or a pattern, such as models.example.com, or * for all")
	case len(o.join) > 0 && !o.usesTLS():
		return errors.New("--join requires TLS and authentication: add --secure, and omit --insecure")
	}
	o.limits.Body = int(o.body)
	if files := new(syscall.Rlimit); syscall.Getrlimit(syscall.RLIMIT_NOFILE, files) == nil {
		o.limits.Connections = int(min(uint64(o.limits.Connections), uint64(files.Cur)/4*3)) // leave file descriptors for loading models
	}
	return nil
}

func isNoHostName(name string) bool {
	_, err := netip.ParseAddr(name)
	return err != nil && name != origin.Any && (name == "" || strings.ContainsAny(name, "*:/ "))
}

func (o *serveOptions) checkRecord(c *cobra.Command) error {
	switch {
	case c.Flags().Changed("record") && (o.recordDir == "" || strings.Contains(o.recordDir, "://")):
		return errors.New("--record takes a local directory: give one, and copy its finished files to an object store if needed")
	case c.Flags().Changed("record-limit") && o.recordDir == "":
		return errors.New("--record-limit has no effect without a record: add --record DIR")
	case o.recordLimit < record.MinLimit:
		return errors.New("--record-limit must be at least 4KiB")
	}
	return nil
}

func (o *serveOptions) run(ctx context.Context, args []string) (err error) {
	remote := storage.Remote()
	defer remote.Close()
	config := serve.Config{Watch: o.watch, AllowNewFields: o.allowNewFields, Limits: o.limits, Release: version,
		Logger: newLogger(o.log)}
	config.Record = record.Config{Dir: o.recordDir, Limit: int64(o.recordLimit)}
	if config.Models, err = o.entries(args, remote); err != nil {
		return exit.With(exit.Usage, err)
	}
	host, _, err := net.SplitHostPort(o.bind)
	if err != nil {
		return exit.Usagef("--http: %w: give HOST:PORT, such as 127.0.0.1:8080", err)
	}
	config.Origins = origin.Policy{Hosts: []string{host, o.advertise}, Proxies: o.proxies}
	if o.usesTLS() && o.data.DataDir == "" {
		var end func()
		if o.data.DataDir, end, err = defaultDataDir(o.bind); err != nil {
			return exit.Usagef("%w: give --data-dir", err)
		}
		defer end()
	}
	if err := o.configureAuth(ctx, &config); err != nil {
		return err
	}
	server, err := serve.New(ctx, config)
	if err != nil {
		return err
	}
	defer server.Close()
	l, err := net.Listen("tcp", o.listenAddress(ctx, config.Logger))
	if err != nil {
		return exit.Usagef("%w: choose another address with --http", err)
	}
	defer l.Close()
	if err := json.NewEncoder(escapedOnTerminal(os.Stdout, true)).Encode(serveReady{true, l.Addr().String(), server.Names()}); err != nil {
		return err
	}
	return server.Run(ctx, l)
}

// listenAddress replaces a host name in --http by an IP address, as an agent does. The system would take 127.0.1.1 for
// the machine's own name on Debian and Ubuntu, which no other machine reaches.
func (o *serveOptions) listenAddress(ctx context.Context, logger *slog.Logger) string {
	names := node.Gossip{Join: o.join}
	return names.ResolveHTTP(ctx, o.bind, logger)
}

// serveReady is the line that parley serve prints when all models are loaded.
type serveReady struct {
	Ready  bool     `json:"ready"`
	HTTP   string   `json:"http"`
	Models []string `json:"models"`
}

// configureAuth enables authentication and HTTPS, unless the server is on loopback or insecure. The certificate is renewed
// until ctx is cancelled.
func (o *serveOptions) configureAuth(ctx context.Context, config *serve.Config) error {
	o.roles = []string{node.Trainer} // the least privileged role
	m, err := o.credentials(ctx, config.Logger)
	if m == nil || err != nil {
		return err
	}
	m.identity.Connect(pki.Hooks{Logger: config.Logger})
	go m.identity.Run(ctx)
	config.Admit = func(ctx context.Context, token string) error {
		_, err := m.identity.Holder(ctx, token)
		return err
	}
	config.TLS = m.identity.HTTPS()
	if m.ca != nil {
		display.Fprintf(os.Stderr, "This server requires authentication. HTTPS clients must trust %s. To create a token:\n  parley token create --role read --keys %s\n",
			filepath.Join(m.dir, "ca.crt"), m.dir)
	}
	return nil
}
