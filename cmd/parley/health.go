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

	"parley/internal/net/dial"
	"parley/internal/report/display"
	"parley/node/exit"
)

// healthTimeout is the timeout of parley health.
const healthTimeout = 4 * time.Second

func healthCommand() *cobra.Command {
	var address string
	var live bool
	c := &cobra.Command{
		Use:   "health",
		Short: "Check the readiness or liveness of the local agent",
		Long: `Health queries an agent's HTTP endpoint for readiness (/readyz): whether it has registered with a
coordinator and can take part in jobs. With --live it checks only liveness (/healthz): whether the
process responds at all. It prints the response and needs no token. Use it where a supervisor runs a
command instead of an HTTP probe, such as the health check of a container without a shell.

Exit codes: 0 healthy; 1 not healthy; 2 usage error; 3 no response.`,
		Example: `  parley health
  parley health --http 127.0.0.1:7780 --live`,
	}
	c.Flags().StringVar(&address, "http", "127.0.0.1:7780", "address of the agent's HTTP endpoint")
	c.Flags().BoolVar(&live, "live", false, "check liveness instead of readiness")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return exit.Usagef("--http %q is not host:port: give the --http address of the agent", address)
		}
		path := "/readyz"
		if live {
			path = "/healthz"
		}
		return health(c.Context(), c.OutOrStdout(), address, path)
	}
	return c
}

func health(ctx context.Context, out io.Writer, address, path string) error {
	_, err := dial.System.Addresses(ctx, address)
	if err != nil {
		return exit.With(exit.Unreachable, err)
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	reply, err := getHealth(ctx, url.URL{Scheme: "https", Host: address, Path: path})
	if errors.Is(err, http.ErrSchemeMismatch) { // plain HTTP: on loopback, or with --insecure
		reply, err = getHealth(ctx, url.URL{Scheme: "http", Host: address, Path: path})
	}
	if err != nil {
		return exit.With(exit.Unreachable, fmt.Errorf("no response from %s: is an agent running there with --http? (%w)", address, errors.Unwrap(err)))
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(io.LimitReader(reply.Body, 4096))
	if err != nil {
		return exit.With(exit.Failed, err)
	}
	body := strings.TrimSpace(string(text))
	if reply.StatusCode != http.StatusOK {
		return exit.With(exit.Failed, errors.New(body))
	}
	display.Fprintln(out, display.Block(body))
	return nil
}

func getHealth(ctx context.Context, at url.URL) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, err
	}
	// The certificate is not verified: no secret is sent, and supervisors do not have the cluster's CA. No proxy
	// is used, since the agent is local.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		return dial.System.Connect(ctx, address, healthTimeout)
	}
	return (&http.Client{Transport: transport}).Do(q)
}
