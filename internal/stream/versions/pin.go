package versions

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/storage/checkpoint"
)

// PinDir is the directory of an output that has the pins. They are not in Dir, whose names are all numbers.
const PinDir = ".pins"

// A pin is an empty file that keeps a version from being deleted. Its name has the version, the Unix time at which it
// expires in case its process was killed, and a random suffix.
const (
	pinPrefix   = PinDir + "/"
	pinFormat   = pinPrefix + "%d-%d-"
	pinLifetime = 7 * 24 * time.Hour
)

// modelPath splits the path of a model into an output, what follows that, and the number of a version.
var modelPath = regexp.MustCompile(`(?s)^(.*?)(/model|/versions(?:/(\d+))?)?/*$`)

// Pin returns the path of the version that the absolute path or URL of a model stands for now, and keeps the version
// until release is called, if this process may write to the output. Any other model's path is returned as it is.
func Pin(ctx context.Context, model string, open func(string) (checkpoint.Store, error)) (pinned string, release func()) {
	parts := modelPath.FindStringSubmatch(model)
	for _, output := range slices.Compact([]string{parts[1], strings.TrimRight(model, "/")}) { // it may be called model
		o, err := Open(output+"/", open)
		if err != nil {
			continue
		}
		version, explicit := artifact.VersionOf(parts[3])
		if !explicit {
			version = o.current(ctx, parts[2] == "/"+Dir)
		}
		if version > 0 && o.modelFile(ctx, nameOf(version)) != nil {
			return o.path + nameOf(version), o.pin(ctx, version)
		}
	}
	return model, func() {}
}

// current returns the version that equals the output's own model, or else 0. Without such a model, or if asked to, it
// returns the newest one.
func (o *Output) current(ctx context.Context, newest bool) int {
	if !newest && o.modelFile(ctx, ".") != nil { // the directory is a model, not an output
		return 0
	}
	own := o.modelFile(ctx, artifact.ModelDir)
	complete, _ := o.Numbers(ctx) // whoever opens the model reports the error
	for _, n := range slices.Backward(complete) {
		if newest || own == nil || bytes.Equal(own, o.modelFile(ctx, nameOf(n))) {
			return n
		}
	}
	return 0
}

// modelFile returns the model.json in a directory of the output, or nil if it cannot be opened.
func (o *Output) modelFile(ctx context.Context, dir string) []byte {
	f, err := o.store.Open(ctx, path.Join(dir, artifact.ModelFile))
	if err != nil {
		return nil
	}
	defer f.Close()          // read only
	text, _ := io.ReadAll(f) // a partial read matches no model
	return text
}

func (o *Output) pin(ctx context.Context, version int) (release func()) {
	name := fmt.Sprintf(pinFormat, version, time.Now().Add(pinLifetime).Unix()) + rand.Text()
	_ = o.store.Write(ctx, name, func(io.Writer) error { return nil }) // most jobs end before the version is deleted
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_ = o.store.Remove(ctx, name) // else it expires
	}
}

// removeUnpinned deletes a version and its expired pins, unless it has a valid one.
func (o *Output) removeUnpinned(ctx context.Context, version int, files []string) error {
	pins, err := o.store.List(ctx, fmt.Sprint(pinPrefix, version, "-"))
	if err != nil {
		return err
	}
	for _, name := range pins {
		var expires int64
		_, _ = fmt.Sscanf(name, pinFormat, new(int), &expires) // a malformed pin has expired
		if time.Now().Unix() < expires {
			return nil
		}
		_ = o.store.Remove(ctx, name) // it does no harm
	}
	return o.remove(ctx, version, files)
}
