//go:build !linux

package node

import (
	"errors"
	"net/netip"
)

// socketOwner is implemented only on Linux.
func socketOwner(_, _ netip.AddrPort) (uid int, err error) { return 0, errors.ErrUnsupported }
