//go:build !linux && !darwin

package diskspace

import "errors"

func measure(string) (Usage, error) { return Usage{}, errors.ErrUnsupported }
