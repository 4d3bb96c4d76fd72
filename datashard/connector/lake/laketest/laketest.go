// Package laketest provides an in-memory table directory for the tests of the Delta and Iceberg
// readers.
package laketest

import (
	"context"
	"fmt"
	"io/fs"
	"strings"

	"parley/datashard/connector/lake"
)

// Directory is an in-memory [lake.Directory] that maps paths to file contents.
type Directory map[string]string

// Name implements [lake.Directory].
func (f Directory) Name() string { return "t" }

// List implements [lake.Directory].
func (f Directory) List(_ context.Context, folder string) (names []string, err error) {
	for path := range f {
		if name, ok := strings.CutPrefix(path, folder+"/"); ok && !strings.Contains(name, "/") {
			names = append(names, name)
		}
	}
	return names, nil
}

// Open implements [lake.Directory].
func (f Directory) Open(_ context.Context, path string) (lake.File, error) {
	text, ok := f[path]
	if !ok {
		return nil, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
	}
	return memoryFile{strings.NewReader(text), path}, nil
}

type memoryFile struct {
	*strings.Reader
	name string
}

func (f memoryFile) Name() string { return f.name }
func (f memoryFile) Close() error { return nil }
