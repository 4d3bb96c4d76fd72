//go:build !linux

package artifact

var isOnNFS = func(string) bool { return false }
