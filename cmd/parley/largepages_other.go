//go:build !linux || race

package main

func useLargePages(int64) {}
