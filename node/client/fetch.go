package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"parley/internal/artifact"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// directFetchTimeout bounds the wait for a model's first piece, after which the coordinator is asked to relay.
const directFetchTimeout = 10 * time.Second

// Fetch copies the model of a job into output/model from the node that keeps it. An empty node means the coordinator,
// which is retried for restartTimeout.
func (c *Client) Fetch(ctx context.Context, id, node, output string, force bool) (*artifact.Model, error) {
	return c.fetchRest(ctx, id, node, output, force, nil)
}

// fetchRest is Fetch for a model of which some files may have arrived early. It discards those.
func (c *Client) fetchRest(ctx context.Context, id, node, output string, force bool,
	early *artifact.EarlyFiles) (*artifact.Model, error) {
	if early != nil {
		m, err := c.fetch(ctx, id, cmp.Or(node, c.coordinator), output, force, early)
		early.Discard()
		if err == nil { // an error may be due to the early files, so it is reported only if it recurs without them
			return m, nil
		}
	}
	if c.Kept != nil {
		dir, err := c.Kept(cmp.Or(node, c.coordinator), id)
		if err != nil {
			return nil, err
		}
		m, err := artifact.Link(dir, output, force)
		if link := (*os.LinkError)(nil); !errors.As(err, &link) {
			return m, err
		}
	}
	for began := time.Now(); ; c.reconnect(ctx) {
		m, err := c.fetch(ctx, id, cmp.Or(node, c.coordinator), output, force, nil)
		patient := c.offline() || node == "" && time.Since(began) < restartTimeout
		if param.KindOf(err) != param.Retryable || !patient {
			return m, err
		}
		if !clock.Sleep(ctx, c.retryDelay()) {
			return nil, err
		}
	}
}

// fetch asks the node directly, or the coordinator to relay where that node cannot be
// reached from here. early may be nil.
func (c *Client) fetch(ctx context.Context, id, node, output string, force bool,
	early *artifact.EarlyFiles) (*artifact.Model, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := &parleyv1.FetchRequest{Job: id, Pass: c.pass, Held: early.Hashes()}
	recv, closeConn, err := c.open(ctx, node, request, directFetchTimeout)
	if param.KindOf(err) == param.Retryable && node != c.coordinator && ctx.Err() == nil {
		direct := err
		if recv, closeConn, err = c.open(ctx, c.coordinator, &parleyv1.FetchRequest{Job: id, From: node, Pass: c.pass}, 0); err != nil {
			err = fmt.Errorf("%w (directly from %s: %w)", err, node, direct)
		}
	}
	if err != nil {
		return nil, err
	}
	defer closeConn()
	return early.Receive(output, force, func(create func(string) (io.WriteCloser, error)) error {
		return receive(recv, create)
	})
}

// open asks a node for a model and waits for its first piece, for within if that is
// not 0. The pieces come from recv.
func (c *Client) open(ctx context.Context, node string, r *parleyv1.FetchRequest, within time.Duration) (recv func() (*parleyv1.FetchReply, error), closeConn func() error, err error) {
	conn, err := c.network.Dial(node, rpc.Data)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	end := func() error { cancel(); return conn.Close() }
	inTime := func() bool { return true }
	if within > 0 {
		inTime = time.AfterFunc(within, cancel).Stop
	}
	next, err := rpc.Fetch(ctx, conn, r)
	var first *parleyv1.FetchReply
	if err == nil {
		first, err = next()
	}
	if !inTime() {
		err = param.Errorf(param.Retryable, "node %s did not respond within %v", node, within)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		end()
		return nil, nil, err
	}
	begun := false
	return func() (*parleyv1.FetchReply, error) {
		if !begun {
			begun = true
			return first, err
		}
		return next()
	}, end, nil
}

// writePiece writes a piece at its place in a file.
func writePiece(file io.Writer, m *parleyv1.FetchReply) error {
	if m.GetSeek() != 0 {
		seeker, ok := file.(io.Seeker)
		if !ok {
			return fmt.Errorf("the pieces of %s are out of order", m.GetName())
		}
		if _, err := seeker.Seek(m.GetSeek(), io.SeekCurrent); err != nil {
			return err
		}
	}
	_, err := file.Write(m.GetData())
	return err
}

// receive writes the files that come in pieces.
func receive(recv func() (*parleyv1.FetchReply, error), create func(string) (io.WriteCloser, error)) error {
	next := func() (*parleyv1.FetchReply, error) { // nil after the last piece
		m, err := recv()
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		return m, err
	}
	m, err := next()
	for m != nil && err == nil {
		name := m.GetName()
		file, refused := create(name)
		if refused != nil {
			return refused
		}
		for m != nil && err == nil && m.GetName() == name {
			if err = writePiece(file, m); err == nil {
				m, err = next()
			}
		}
		err = errors.Join(err, file.Close())
	}
	return err
}
