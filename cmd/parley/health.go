package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/display"
)

// healthWithin bounds the question of parley health.
const healthWithin = 4 * time.Second

func healthCommand() *cobra.Command {
	var address string
	var live bool
	c := &cobra.Command{
		Use:   "health",
		Short: "Ask the agent on this machine whether it can take part in jobs",
		Long: `Health asks an agent, at its HTTP endpoint, whether it has registered with a coordinator and can take
part in jobs (/readyz). With --live it asks only whether the process answers at all (/healthz). It
prints the answer, and needs no token. It is for supervisors that run a command instead of asking by HTTP, such as the health
check of a container without a shell.

Exit codes: 0 yes; 1 no; 2 usage; 3 nobody answers.`,
		Example: `  parley health
  parley health --http 127.0.0.1:7780 --live`,
		Args:              takes(),
		ValidArgsFunction: arguments(),
	}
	c.Flags().StringVar(&address, "http", "127.0.0.1:7780", "address of the agent's HTTP endpoint")
	c.Flags().BoolVar(&live, "live", false, "ask whether the process serves, not whether it is ready")
	c.RunE = do(func(c *cobra.Command, _ []string) error {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return exit(exitUsage, fmt.Errorf("--http %q is not host:port: give that of parley agent --http", address))
		}
		path := "/readyz"
		if live {
			path = "/healthz"
		}
		return health(c.Context(), c.OutOrStdout(), address, path)
	})
	return c
}

func health(ctx context.Context, out io.Writer, address, path string) error {
	ctx, cancel := context.WithTimeout(ctx, healthWithin)
	defer cancel()
	reply, err := askHealth(ctx, url.URL{Scheme: "https", Host: address, Path: path})
	if errors.Is(err, http.ErrSchemeMismatch) { // on loopback, and without keys
		reply, err = askHealth(ctx, url.URL{Scheme: "http", Host: address, Path: path})
	}
	if err != nil {
		return exit(exitUnreachable, fmt.Errorf("nobody answers at %s: is an agent with --http running there? (%w)", address, errors.Unwrap(err)))
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(io.LimitReader(reply.Body, 4096))
	if err != nil {
		return exit(exitFailed, err)
	}
	answer := strings.TrimSpace(string(text))
	if reply.StatusCode != http.StatusOK {
		return exit(exitFailed, errors.New(answer))
	}
	display.Fprintln(out, display.Block(answer))
	return nil
}

func askHealth(ctx context.Context, at url.URL) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, err
	}
	// The certificate is not looked at: no secret is sent, and supervisors know no file of the cluster.
	// There is no proxy, since the agent is on this machine.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	return (&http.Client{Transport: transport}).Do(q)
}
