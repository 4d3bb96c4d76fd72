package rpc

import (
	"errors"
	"syscall"
	"testing"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestSystemFault: the flag gets through a call between nodes and the coordinator to a client, whatever the text.
func TestSystemFault(t *testing.T) {
	for err, want := range map[error]bool{syscall.ENOSPC: true, errors.New(syscall.ENOSPC.Error()): false} {
		err = FromError(Error(err))
		for range 2 {
			err = parleyv1.FaultOf(param.Errorf(param.Invalid, "data.train: %w", err)).Err()
		}
		if param.IsSystemFault(err) != want || param.KindOf(err) != param.Invalid {
			t.Errorf("%v: want %t", err, want)
		}
	}
}
