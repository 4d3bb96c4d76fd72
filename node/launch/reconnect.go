package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/hashicorp/yamux"

	"parley/internal/process/clock"
	"parley/node/client"
)

const (
	// maxLoginPause is the longest pause between two attempts to reconnect. Some firewalls ban more frequent logins.
	maxLoginPause = 6 * time.Second
	// A disconnected host is lost once another one has failed to reach it witnessMisses times in a row.
	witnessInterval, witnessMisses = 2 * time.Second, 2
)

// maintain keeps a host connected until the cluster is closed, and then ends its member. It owns the host's shell.
func (c *hostCluster) maintain(h *host) {
	var err error
	for err == nil && !c.attend(h) {
		err = c.reconnect(h)
	}
	h.gone.Store(true)
	switch {
	case err == nil, c.open.Err() != nil && err == errMemberEnded:
	case c.open.Err() != nil:
		c.process.Warn(fmt.Sprintf("%s is out of reach: if its node still runs, that ends within %v", h.name, outageTimeout))
	case h == c.hosts[0]:
		c.lost(unreachable("the connection to %s has ended, and the job cannot continue without the first host: %v",
			h.name, err))
	case !c.hosts[0].link.Load().IsClosed(): // otherwise the job may not continue
		c.process.Warn(fmt.Sprintf("the connection to %s has ended: the job continues on the other hosts (%v)", h.name, err))
	}
}

// attend waits until a host's link has ended, and reports whether that is because the member was told to end.
func (c *hostCluster) attend(h *host) (ended bool) {
	l, s := h.link.Load(), h.shell
	s.relayErrors(func(line string) {
		if c.open.Err() == nil {
			c.process.Warn(h.name + ": " + line)
		}
	})
	defer context.AfterFunc(c.life, func() { s.end(0) })()
	select {
	case <-l.CloseChan():
	case <-c.open.Done():
		if _, err := l.call(c.life, request{Action: endAction}); err == nil {
			s.end(closeTimeout) // ssh exits when the host has cleaned up
			return true
		}
	}
	s.disconnect(cancelGrace) // it gets a moment to say why it exits
	return false
}

var errMemberEnded = errors.New("its node has exited")

// reconnect logs in to a host until its member has a new link, or is known to be lost, or has given up waiting.
func (c *hostCluster) reconnect(h *host) error {
	ctx, giveUp := context.WithCancelCause(c.life)
	defer giveUp(nil)
	defer time.AfterFunc(outageTimeout, func() { giveUp(fmt.Errorf("it was out of reach for %v", outageTimeout)) }).Stop()
	go c.askWitnesses(ctx, h, witnessInterval, giveUp)
	// OpenSSH has one exit code for all its failures, so only its messages tell a host that has shut down.
	closed := strings.Contains(h.shell.lastWords(), "closed by remote host")
	began, warned := time.Now(), false
	pauses := backoff.ExponentialBackOff{InitialInterval: retryInterval, Multiplier: 2, MaxInterval: maxLoginPause}
	for ctx.Err() == nil {
		next := time.Now().Add(pauses.NextBackOff())
		err := c.attach(ctx, h)
		switch {
		case err == nil:
			c.process.Warn("reconnected to " + h.name)
			return nil
		case ctx.Err() != nil:
		case !errors.Is(err, client.ErrUnreachable): // the login has worked
			return errMemberEnded
		case closed && strings.Contains(h.shell.lastWords(), "Connection refused") && time.Since(began) > closedTimeout:
			return errors.New("it has closed the connection, and refuses new ones")
		case !warned:
			warned = true
			c.process.Warn(fmt.Sprintf("trying for up to %v to reconnect to %s: %s",
				outageTimeout, h.name, cmp.Or(h.shell.lastWords(), "no answer")))
		}
		clock.Sleep(ctx, time.Until(next))
	}
	return context.Cause(ctx)
}

// attach makes one attempt to give a host's member a new link.
func (c *hostCluster) attach(ctx context.Context, h *host) error {
	s, err := openShell(h.name, min(c.settings.Within, time.Minute))
	if err != nil {
		return unreachable("%w", err)
	}
	h.shell = s
	defer context.AfterFunc(ctx, func() { s.end(0) })()
	if _, err := s.ask(strings.NewReader(h.script)); err != nil {
		return s.explain("reconnect", err)
	}
	l := newLink(yamux.Client, s, s, true)
	_, _ = l.call(ctx, request{Action: switchAction}) // on error the link has ended, and is replaced in its turn
	h.link.Store(l)
	return nil
}

// askWitnesses tells a lost host from an outage of this machine, in which no other host can be asked about it.
func (c *hostCluster) askWitnesses(ctx context.Context, h *host, interval time.Duration, lost func(error)) {
	for misses := 0; clock.Sleep(ctx, interval); {
		i := slices.IndexFunc(c.hosts, func(other *host) bool { return other != h && !other.link.Load().IsClosed() })
		if i < 0 {
			continue
		}
		answer, _ := c.hosts[i].link.Load().call(ctx, request{Action: reachAction, Address: h.address})
		misses++
		if answer.Error == "" {
			misses = 0
		}
		if misses == witnessMisses {
			lost(fmt.Errorf("%s does not reach it either", c.hosts[i].name))
		}
	}
}

// offline implements client.Client.Offline.
func (c *hostCluster) offline() bool {
	return !c.impatient.Load() && !c.hosts[0].gone.Load() && slices.ContainsFunc(c.hosts, func(h *host) bool {
		l := h.link.Load()
		unsteady, _ := l.state()
		return !h.gone.Load() && (unsteady || l.IsClosed())
	})
}
