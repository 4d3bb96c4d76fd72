package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"parley/internal/artifact"
	"parley/internal/display"
	"parley/internal/job"
	"parley/internal/source"
	"parley/node/client"
)

// openOutput opens a job's output, so that an unusable location fails before training.
func openOutput(ctx context.Context, output string, force bool) (*client.Output, error) {
	return client.OpenOutput(ctx, output, force, source.Options{Waits: printBackoff})
}

// localModel returns the local directory of a model. A model at a URL is downloaded to a temporary directory,
// which end removes.
func localModel(ctx context.Context, name string) (dir string, end func(), err error) {
	remote := newRemote()
	defer remote.Close()
	return remote.Model(ctx, name, "")
}

// openModel opens a local or remote model. done releases it.
func openModel(ctx context.Context, path string) (m *artifact.Model, done func(), err error) {
	dir, done, err := localModel(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	if m, err = artifact.Open(dir); err != nil {
		done()
		if info, unknown := os.Stat(path); unknown == nil && info.Mode().IsRegular() && job.FormatOf(path) != "" {
			err = fmt.Errorf("%w: this looks like data, and MODEL is the first argument", err)
		}
		return nil, nil, err
	}
	return m, done, nil
}

// printJSON writes a value as indented JSON.
func printJSON(out io.Writer, value any) error {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(value); err != nil {
		return err
	}
	_, err := display.Fprintf(out, "%s", display.JSON(text.Bytes()))
	return err
}

// printWarning writes a warning to standard error.
func printWarning(text string) { display.Fprintln(os.Stderr, "parley:", text) }
