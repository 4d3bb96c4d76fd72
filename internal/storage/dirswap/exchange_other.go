//go:build !linux

package dirswap

import "errors"

func exchange(_, _ string) error { return errors.ErrUnsupported }
