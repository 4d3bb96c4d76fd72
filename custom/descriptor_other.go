//go:build !unix

package custom

// keepFromChildren only lets the package compile, since Parley runs no model on such a system.
func keepFromChildren(int) {}
