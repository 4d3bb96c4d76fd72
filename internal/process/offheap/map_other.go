//go:build !unix

package offheap

func mapZeros(int) []byte { return nil }

func unmap([]byte) {}
