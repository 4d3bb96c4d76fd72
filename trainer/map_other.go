//go:build !unix

package trainer

import "errors"

func mapTemporary(string, int) (memory []byte, release func(), err error) {
	return nil, nil, errors.ErrUnsupported
}
