//go:build !linux

package artifact

import "os"

func startWriteback(*os.File) {}
