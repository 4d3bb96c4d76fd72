package stream

import (
	"cmp"
	"context"
	"time"

	"github.com/cenkalti/backoff/v7"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// retry calls try until it succeeds, fails with an error that is not Retryable, or the timeout has passed.
func retry(ctx context.Context, timeout time.Duration, try func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	pauses := backoff.ExponentialBackOff{InitialInterval: 50 * time.Millisecond, Multiplier: 2, MaxInterval: time.Second}
	for {
		err := try(bounded)
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case !param.IsUnavailable(err):
			return err
		case last == nil || bounded.Err() == nil: // an interrupted try says less than the one before
			last = err
		}
		if !clock.Sleep(bounded, pauses.NextBackOff()) {
			return cmp.Or(context.Cause(ctx), last)
		}
	}
}

// retryValue is retry for a function with a result. It returns that of the last try.
func retryValue[T any](ctx context.Context, timeout time.Duration, try func(context.Context) (T, error)) (result T, err error) {
	err = retry(ctx, timeout, func(ctx context.Context) (err error) {
		result, err = try(ctx)
		return err
	})
	return result, err
}
