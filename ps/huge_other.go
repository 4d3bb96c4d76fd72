//go:build !linux

package ps

// AdviseHugePages does nothing on this system. On Linux it asks the kernel to back a large slice, such as the
// parameters of a range, with huge pages. That affects only speed.
func AdviseHugePages([]float32) {}
