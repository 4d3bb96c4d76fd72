//go:build !unix

package scratch

import "errors"

// Map is not supported on this system.
func Map(string, int) (memory []byte, release func(), err error) {
	return nil, nil, errors.ErrUnsupported
}

func detachFile([]byte) error { return errors.ErrUnsupported }

// Flush does nothing on this system, where a write reports its own error.
func (f *File) Flush() error { return nil }

// AdviseRandom is Region.AdviseRandom for any mapped file.
func AdviseRandom([]byte) {}

func isWritable(string) bool { return false }
