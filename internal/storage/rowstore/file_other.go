//go:build !linux

package rowstore

// Other systems read ahead by themselves, and free the file's space when the store is closed.

func (f *spillFile) prefetch(_, _ int64) {}

func (f *spillFile) discard(_, _ int64) {}
