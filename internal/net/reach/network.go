package reach

// This file wraps a network, so that a Monitor sees which calls wait and which fail.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/net/rpc"
)

// Network returns the monitor's network, with the connections for rpc.Data watched. Those carry the work of jobs. A node
// also makes control calls to nodes with which it never has to work.
func (m *Monitor) Network() rpc.Network { return watchedNetwork{Network: m.network, monitor: m} }

type watchedNetwork struct {
	rpc.Network
	monitor *Monitor
}

// Dial implements rpc.Network.
func (n watchedNetwork) Dial(address string, class rpc.Class) (rpc.Conn, error) {
	conn, err := n.Network.Dial(address, class)
	if err != nil || class != rpc.Data {
		return conn, err
	}
	c := &watchedConn{Conn: conn, monitor: n.monitor, address: address}
	n.monitor.add(c)
	return c, nil
}

// watchedConn counts its open calls, and notes their answers and failures.
type watchedConn struct {
	rpc.Conn
	monitor *Monitor
	address string
	open    atomic.Int32 // calls that have begun and not ended
	// These are times of Monitor.clock: when the number of open calls last rose from 0, and when a message last arrived.
	opened   atomic.Int64
	answered atomic.Int64
}

// Close implements rpc.Conn.
func (c *watchedConn) Close() error {
	c.monitor.remove(c)
	return c.Conn.Close()
}

// Invoke implements rpc.Conn.
func (c *watchedConn) Invoke(ctx context.Context, method string, request, reply any, options ...grpc.CallOption) error {
	if err := c.monitor.refusal(c.address); err != nil {
		return err
	}
	c.begin()
	err := c.Conn.Invoke(ctx, method, request, reply, options...)
	c.noteAnswer(err)
	c.end(err)
	if status.Code(err) == codes.Unavailable { // if the monitor has closed the connection, say why
		return cmp.Or(c.monitor.refusal(c.address), err)
	}
	return err
}

// NewStream implements rpc.Conn.
func (c *watchedConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string,
	options ...grpc.CallOption) (grpc.ClientStream, error) {
	if err := c.monitor.refusal(c.address); err != nil {
		return nil, err
	}
	c.begin()
	// gRPC reports the end of a stream even if its user abandons it. It may or may not report one that fails to open.
	var once sync.Once
	end := func(err error) { once.Do(func() { c.end(err) }) }
	stream, err := c.Conn.NewStream(ctx, desc, method, append(slices.Clip(options), grpc.OnFinish(end))...)
	if err != nil {
		end(err)
		return nil, err
	}
	return watchedStream{ClientStream: stream, conn: c}, nil
}

func (c *watchedConn) begin() {
	if c.open.Add(1) == 1 {
		c.opened.Store(int64(c.monitor.clock()))
	}
}

// end notes that a call is over. Some errors of the peer's handlers have the same codes as those of the network, so
// they only lead to a check.
func (c *watchedConn) end(err error) {
	c.open.Add(-1)
	if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded {
		c.monitor.suspect(c.address)
	}
}

func (c *watchedConn) noteAnswer(err error) {
	if err == nil {
		c.answered.Store(int64(c.monitor.clock()))
	}
}

// unansweredFor returns how long the connection has had open calls without any message, or 0 if it has none.
func (c *watchedConn) unansweredFor() time.Duration {
	if c.open.Load() == 0 {
		return 0
	}
	return c.monitor.clock() - time.Duration(max(c.opened.Load(), c.answered.Load()))
}

type watchedStream struct {
	grpc.ClientStream
	conn *watchedConn
}

// RecvMsg implements grpc.ClientStream.
func (s watchedStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	s.conn.noteAnswer(err)
	return err
}
