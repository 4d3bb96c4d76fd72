package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/access"
	"parley/node/exit"
)

// joinRetryInterval is the retry interval for joining a cluster that does not respond yet.
const joinRetryInterval = time.Second

// joinWarnInterval is how often a process repeats why it cannot join.
const joinWarnInterval = 30 * time.Second

// memberOptions configure how an agent or a model server obtains its credentials.
type memberOptions struct {
	roles, join                  []string
	bind, advertise, http, label string
	listen                       string // bind with an IP address in place of a host name; empty for a model server
	insecure, secure             bool
	token                        string
	own                          pki.ExternalCert
	data                         dataOptions
}

// membershipFlags adds the flags for TLS and authentication. risk describes what --insecure allows anyone to do.
func (o *memberOptions) membershipFlags(c *cobra.Command, risk string) {
	f := c.Flags()
	f.StringVar(&o.token, "token", "", "join token of the cluster, or @FILE to read it from a file (default: $"+access.TokenVariable+"). Command lines are visible to all users of this machine, so prefer a file or the variable")
	f.BoolVar(&o.secure, "secure", false, "enable TLS and authentication on loopback too")
	f.BoolVar(&o.insecure, "insecure", false, "disable TLS and authentication, even on a non-loopback address. Anyone who can reach the process "+risk)
	f.StringVar(&o.own.Certificate, "tls-cert", "", "certificate file for this node from your own CA, instead of one issued by the cluster; reloaded when the file changes")
	f.StringVar(&o.own.Key, "tls-key", "", "private key file of --tls-cert")
	f.StringVar(&o.own.Authority, "tls-ca", "", "certificate file of the CA that issued --tls-cert. Every holder of a certificate from this CA is accepted as a cluster node")
}

// ownCertificate returns the files of --tls-cert, --tls-key and --tls-ca, nil without them.
func (o *memberOptions) ownCertificate() (*pki.ExternalCert, error) {
	switch own := &o.own; {
	case *own == pki.ExternalCert{}:
		return nil, nil
	case own.Certificate == "" || own.Key == "" || own.Authority == "":
		return nil, exit.Usagef("--tls-cert, --tls-key and --tls-ca must be used together: give all three")
	default:
		return own, nil
	}
}

// hosts returns the names and addresses under which clients reach the node by HTTPS, for its certificate.
func (o *memberOptions) hosts() []string {
	hosts := []string{"localhost", "127.0.0.1", "::1", o.advertise}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	for _, address := range []string{o.bind, o.listen, o.http} {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			continue
		}
		if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
			hosts = append(hosts, host)
			continue
		}
		all, _ := net.InterfaceAddrs() // on error the host names remain
		for _, a := range all {
			if n, is := a.(*net.IPNet); is {
				hosts = append(hosts, n.IP.String())
			}
		}
	}
	return hosts
}

// joinNames returns the host names in --join. Such a name can stand for all nodes, like a Kubernetes service. Only
// nodes that hold the CA put it in their certificates, because others could use it to impersonate the first node.
func (o *memberOptions) joinNames() (names []string) {
	for _, join := range o.join {
		if host, _, err := net.SplitHostPort(join); err == nil && net.ParseIP(host) == nil {
			names = append(names, host)
		}
	}
	return names
}

// membership holds the credentials of a process in a secure cluster.
type membership struct {
	identity *pki.Identity
	ca       *pki.Authority // the CA; nil for a node that joined with a token
	dir      string         // the credentials directory, if it holds the CA
}

// usesTLS reports whether the flags and the address enable TLS and authentication.
func (o *memberOptions) usesTLS() bool { return o.secure || !o.insecure && !rpc.IsLoopback(o.bind) }

// credentials obtains the credentials of this process. It returns nil if TLS and authentication are disabled: on
// loopback without --secure, and with --insecure.
func (o *memberOptions) credentials(ctx context.Context, logger *slog.Logger) (*membership, error) {
	if o.secure && o.insecure {
		return nil, exit.Usagef("--secure and --insecure are mutually exclusive")
	}
	_, port, err := net.SplitHostPort(o.bind)
	if err != nil || !o.usesTLS() { // node.New rejects invalid addresses
		if o.token != "" || o.own != (pki.ExternalCert{}) {
			return nil, exit.Usagef("--token and --tls-cert require TLS and authentication, which are off with --insecure and on a loopback address such as %s: "+
				"give --bind an address that other machines reach, or add --secure", o.bind)
		}
		return nil, nil
	}
	own, err := o.ownCertificate()
	if err != nil {
		return nil, err
	}
	self := pki.Subject{Node: cmp.Or(o.listen, o.bind), Roles: o.roles, Hosts: o.hosts()}
	if o.advertise != "" {
		self.Node = net.JoinHostPort(o.advertise, port)
	} else if a, err := netip.ParseAddrPort(self.Node); err == nil { // spelled as the node will advertise it
		self.Node = netip.AddrPortFrom(a.Addr().Unmap(), a.Port()).String()
	}
	if len(o.join) > 0 {
		t, given, err := access.ReadToken(o.token)
		if err != nil {
			return nil, err
		}
		if given {
			return o.joinWithToken(ctx, t, self, own, logger)
		}
	} else if o.token != "" {
		return nil, exit.Usagef("--token requires --join: without --join the node starts a new cluster and creates its credentials")
	}
	return o.loadOrCreateCA(ctx, self, own)
}

// joinWithToken retries until a node of the cluster accepts the join token.
func (o *memberOptions) joinWithToken(ctx context.Context, t pki.Token, self pki.Subject, own *pki.ExternalCert, logger *slog.Logger) (*membership, error) {
	for warned := (time.Time{}); ; {
		i, err := pki.JoinAt(ctx, o.join, t, self, own)
		if err == nil {
			return &membership{identity: i}, nil
		}
		if param.KindOf(err) != param.Retryable {
			return nil, err
		}
		if time.Since(warned) >= joinWarnInterval {
			logger.Warn("waiting for a node to admit this one to the cluster", "join", o.join, "error", err)
			warned = time.Now()
		}
		if !clock.Sleep(ctx, joinRetryInterval) {
			return nil, ctx.Err()
		}
	}
}

// loadOrCreateCA loads the CA from the data directory. The first node of a cluster creates it.
func (o *memberOptions) loadOrCreateCA(ctx context.Context, self pki.Subject, own *pki.ExternalCert) (*membership, error) {
	dir, err := filepath.Abs(filepath.Join(o.data.DataDir, node.KeysDir)) // printJoinInstructions shows it
	if err != nil {
		return nil, err
	}
	m := &membership{dir: dir}
	m.ca, err = pki.Open(m.dir)
	if errors.Is(err, fs.ErrNotExist) {
		if len(o.join) > 0 {
			return nil, exit.Usagef("this node has no token to join the cluster: start it with the command that the cluster's first node printed, or with --insecure if the cluster does not use TLS and authentication")
		}
		m.ca, err = pki.Create(m.dir, pki.DefaultLife)
	}
	if err == nil {
		self.Hosts = append(self.Hosts, o.joinNames()...)
		m.identity, err = m.ca.Identity(ctx, self, own)
	}
	return m, err
}

// printJoinInstructions prints how to add nodes to the cluster. The join token is shown only on a terminal.
// Otherwise its file is named, because other output ends up in logs.
func (m *membership) printJoinInstructions(out io.Writer, terminal bool, address string, o *memberOptions, coordinators int) {
	token, where := "TOKEN", " and TOKEN with the contents of "+filepath.Join(m.dir, pki.TokenFile(pki.Join))
	if t, err := pki.FirstToken(m.dir, pki.Join); err == nil && terminal {
		token, where = t.Text(), ""
	}
	bind, more := "HOST:7700", ""
	if rpc.IsLoopback(cmp.Or(o.advertise, o.listen, o.bind)) { // behind a proxy, only the advertised host is not
		bind, more = "127.0.0.1:0", " --secure"
	}
	if o.label != defaultLabel {
		more += fmt.Sprintf(" --label %q", o.label)
	}
	display.Fprintf(out, `
This cluster uses TLS and authentication. To add a node, run this on its machine, replacing HOST with that machine's address%s:
  %s=%s parley agent --bind %s --join %s%s
That node has all roles. Keep at least --roles trainer,ps, so that its link takes a share of the parameter traffic.
Commands need the admin token:
  %s=@%s parley status --cluster %s

`, where, access.TokenVariable, token, bind, address, more, access.TokenVariable, filepath.Join(m.dir, pki.TokenFile(pki.Admin)), address)
	if coordinators > 1 {
		display.Fprintf(out, "The other coordinators need no token. Copy the directory %s into the --data-dir of each, so that the cluster survives the loss of any one of them.\n\n", m.dir)
	}
}
