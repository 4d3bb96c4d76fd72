package psclient

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"parley/internal/net/exchange"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// This file routes a job's pulls and pushes to the servers of their ranges. A link is the gRPC stream to one server,
// with the requests that await its replies, and a frame is one message on it. A replica has an id of its own, whose
// Original is the id of its range, so a client that sends to replicas is given their addresses as those of the ranges.

// Config says where a job's ranges are.
type Config struct {
	Job     param.JobID // the job whose ranges the requests address
	Pass    string      // the job's access token; empty if its ranges are not protected
	Servers []string    // by range, the address of its server at the start; empty for a range that gets no requests
	// Encoding is the wire format of pulled and pushed values. The shorter formats lose precision, which affects the
	// trained model. wire.Encoding.Round reproduces the rounding.
	Encoding wire.Encoding
	// Exact lists the ranges whose values travel as float32, whatever Encoding says.
	Exact []param.RangeID
	// Dial returns the connection to an address. Connections may be shared, and the Client never closes them.
	Dial func(address string) (grpc.ClientConnInterface, error)
	// Logger is told of broken streams and malformed routes. It must not be nil.
	Logger *slog.Logger
}

// Client sends the requests of a job to its parameter servers. Workers call Send, which passes each request to the link
// to its range's server (link.go). The node's agent calls Run, and Route whenever ranges have moved.
type Client struct {
	config Config
	job    param.JobID     // the job's id joined with its token, as requests carry it
	stats  trafficCounters // the bytes of all links
	mu     struct {
		sync.Mutex
		servers []string               // by range, the current address of its server
		links   map[string]*serverLink // by address
		start   func(*serverLink)      // starts the goroutine of a link; nil unless Run is running
	}
}

// trafficCounters are the counters behind Stats.
type trafficCounters struct{ pushed, pulled atomic.Int64 }

// Stats counts the bytes of all frames sent (Pushed) and received (Pulled).
type Stats struct{ Pushed, Pulled int64 }

// New returns a client. Its pulls and pushes are sent only while Run is running.
func New(config Config) *Client {
	c := &Client{config: config, job: config.Job.With(config.Pass)}
	c.mu.servers = slices.Clone(config.Servers)
	c.mu.links = map[string]*serverLink{}
	for _, a := range c.mu.servers {
		if a != "" {
			c.linkLocked(a)
		}
	}
	return c
}

// linkLocked returns the link to an address, which it creates and starts if there is none.
func (c *Client) linkLocked(address string) *serverLink {
	l := c.mu.links[address]
	if l == nil {
		l = newServerLink(c, address)
		c.mu.links[address] = l
		if c.mu.start != nil {
			c.mu.start(l)
		}
	}
	return l
}

// Run keeps a stream to each server open until ctx ends.
func (c *Client) Run(ctx context.Context) error {
	group, ctx := panics.WithContext(ctx)
	c.mu.Lock()
	c.mu.start = func(l *serverLink) {
		ctx, cancel := context.WithCancel(ctx)
		l.cancel = cancel
		group.Go(func() error {
			defer cancel()
			l.run(ctx)
			return nil
		})
	}
	for _, l := range c.mu.links {
		c.mu.start(l)
	}
	c.mu.Unlock()
	<-ctx.Done()
	c.mu.Lock()
	c.mu.start = nil
	c.mu.Unlock()
	return group.Wait()
}

// Send queues requests without blocking, and reply later gets the response to each, on a goroutine of the client.
// Requests may also address replicas, by their ids. A request that is rejected because the server does not have its
// range (NotOwner) is retried after a delay, or as soon as Route says where its range is.
func (c *Client) Send(ctx context.Context, requests []*exchange.Request, reply func(exchange.Reply)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range requests {
		c.linkLocked(c.mu.servers[r.Range.Original()]).put(&pendingRequest{ctx: ctx, request: r, reply: reply})
	}
}

// Route updates the servers of the ranges. It resends the pending requests of moved ranges, and closes unused links.
func (c *Client) Route(servers []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(servers) != len(c.mu.servers) {
		c.config.Logger.Error("ignoring a route with a different number of ranges", "job", c.config.Job,
			"ranges", len(c.mu.servers), "route", len(servers))
		return
	}
	old := c.mu.servers
	c.mu.servers = slices.Clone(servers)
	moved := func(r param.RangeID) bool { return old[r.Original()] != servers[r.Original()] }
	for _, address := range slices.Compact(slices.Sorted(slices.Values(old))) {
		l := c.mu.links[address]
		if l == nil {
			continue // no request has been sent to this address
		}
		for _, p := range l.removePending(moved) {
			if to := servers[p.request.Range.Original()]; to != "" {
				c.linkLocked(to).put(p)
			}
		}
	}
	for address, l := range c.mu.links {
		if !slices.Contains(servers, address) {
			delete(c.mu.links, address)
			l.close()
		}
	}
}

// Stats returns what has crossed the wire since New.
func (c *Client) Stats() Stats {
	return Stats{Pushed: c.stats.pushed.Load(), Pulled: c.stats.pulled.Load()}
}

// server returns the current address of a range's server.
func (c *Client) server(id param.RangeID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.servers[id]
}
