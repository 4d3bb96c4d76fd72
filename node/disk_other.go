//go:build !linux

package node

import "errors"

// disk is supported only on Linux.
func (n *Node) disk() (size, free int64, err error) { return 0, 0, errors.ErrUnsupported }
