package rafthost

import (
	"context"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/raftgroup"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// sendTimeout bounds the time that a message to another coordinator takes.
	sendTimeout = 2 * time.Second
	// sendQueueLength bounds the messages queued for a slow peer. Raft resends dropped ones.
	sendQueueLength = 256
)

// send queues a message for a coordinator, or drops it if the queue is full.
func (h *Host) send(to raftgroup.ID, message []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	queue := h.peers[to]
	if queue == nil && h.ctx != nil && h.ctx.Err() == nil {
		queue = make(chan []byte, sendQueueLength)
		h.peers[to] = queue
		ctx := h.ctx
		h.tasks.Go(func() error { h.sendLoop(ctx, to, queue); return nil })
	}
	select {
	case queue <- message:
	default:
	}
}

// sendLoop sends the messages to a coordinator, in batches.
func (h *Host) sendLoop(ctx context.Context, to raftgroup.ID, queue chan []byte) {
	var conn rpc.Conn
	at := ""
	defer func() {
		if conn != nil {
			conn.Close()
		}
	}()
	for {
		var r parleyv1.StepRequest
		select {
		case <-ctx.Done():
			return
		case m := <-queue:
			r.Messages = append(r.Messages, m)
		}
		for len(queue) > 0 && len(r.Messages) < sendQueueLength {
			r.Messages = append(r.Messages, <-queue)
		}
		if now := h.AddressOf(to); conn == nil || now != at { // it may have come back elsewhere
			if conn != nil {
				conn.Close()
			}
			var err error
			if conn, err = h.dial(to); err != nil {
				conn = nil
				continue
			}
			at = now
		}
		within, cancel := context.WithTimeout(ctx, sendTimeout)
		_, err := parleyv1.NewCouncilClient(conn).Step(within, &r)
		cancel()
		if err != nil && ctx.Err() == nil {
			h.config.Logger.Debug("cannot send Raft messages to a coordinator", "id", to, "error", err)
		}
	}
}

func (h *Host) dial(to raftgroup.ID) (rpc.Conn, error) {
	address := h.AddressOf(to)
	if address == "" {
		return nil, param.Errorf(param.Retryable, "the address of coordinator %v is unknown", to)
	}
	return h.config.Network.Dial(address, rpc.Control)
}
