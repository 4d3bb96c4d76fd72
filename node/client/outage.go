package client

import (
	"context"

	"parley/internal/param"
	"parley/internal/process/clock"
)

func (c *Client) offline() bool { return c.Offline != nil && c.Offline() }

// outlast makes an idempotent call, and repeats it for as long as it fails because this machine is offline.
func (c *Client) outlast(ctx context.Context, call func() error) error {
	for {
		err := call()
		if !param.IsUnavailable(err) || !c.offline() || !clock.Sleep(ctx, slowRetryInterval) {
			return err
		}
	}
}
