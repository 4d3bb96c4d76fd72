package versions

import (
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

// modelPath matches the path of a model. Its groups are the job's output, the suffix /model, /versions or /versions/N
// if there is one, and N.
var modelPath = regexp.MustCompile(`(?s)^(.*?)(/model|/versions(?:/(\d+))?)?/*$`)

// Pin resolves the absolute path or URL of a published model to the directory of the version that it currently
// refers to. If this process may write to the output, that version is protected from deletion until release is called.
// The path of any other model is returned unchanged.
func Pin(ctx context.Context, model string, open func(string) (checkpoint.Store, error)) (pinned string, release func()) {
	o, version := find(ctx, model, open)
	if o == nil {
		return model, func() {}
	}
	return o.path + nameOf(version), o.pin(ctx, version)
}

// Resolve is Pin without the protection. A reader in an object store needs it, because there the files of the output's
// own model are replaced one by one, whereas those of a version never change.
func Resolve(ctx context.Context, model string, open func(string) (checkpoint.Store, error)) string {
	o, version := find(ctx, model, open)
	if o == nil {
		return model
	}
	return o.path + nameOf(version)
}

// find returns the output and the version that the path of a model refers to, or nil.
func find(ctx context.Context, model string, open func(string) (checkpoint.Store, error)) (*Output, int) {
	parts := modelPath.FindStringSubmatch(model)
	// The whole path is tried too, since the output directory itself may be named model or versions.
	for _, output := range slices.Compact([]string{parts[1], strings.TrimRight(model, "/")}) {
		o, err := Open(output+"/", open)
		if err != nil {
			continue
		}
		version, explicit := artifact.VersionOf(parts[3])
		switch suffix := strings.TrimPrefix(parts[2], "/"); {
		case explicit:
		case suffix == artifact.ModelDir && output == parts[1]:
			version = o.installed(ctx)
		case suffix == Dir || o.modelFile(ctx, ".") == nil: // else the directory is a model, not an output
			list, _ := o.List(ctx) // whoever opens the model reports the error
			version = list.Current()
		}
		if version > 0 && o.modelFile(ctx, nameOf(version)) != nil {
			return o, version
		}
	}
	return nil, 0
}

// installed returns the version that the output's own model is a copy of, or 0. While that is being replaced, it returns
// the current one.
func (o *Output) installed(ctx context.Context) int {
	list, _ := o.List(ctx) // whoever opens the model reports the error
	own := o.modelFile(ctx, artifact.ModelDir)
	if own == nil {
		return list.Current()
	}
	version, _ := o.versionWith(ctx, own, list.Complete)
	return version
}

// modelFile returns the model.json in a directory of the output, or nil if it cannot be opened.
func (o *Output) modelFile(ctx context.Context, dir string) []byte {
	text, _ := o.read(ctx, path.Join(dir, artifact.ModelFile)) // a partial read matches no model
	return text
}

func (o *Output) pin(ctx context.Context, version int) (release func()) {
	name := fmt.Sprintf(pinFormat, version, time.Now().Add(pinLifetime).Unix()) + rand.Text()
	// Pinning is best effort: most readers finish before the version is deleted anyway.
	_ = o.store.Write(ctx, name, func(io.Writer) error { return nil })
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_ = o.store.Remove(ctx, name) // a pin that cannot be removed expires
	}
}

// removeUnpinned deletes a version and its expired pins, unless it has a pin that has not expired.
func (o *Output) removeUnpinned(ctx context.Context, version int) error {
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
		_ = o.store.Remove(ctx, name) // an expired pin that remains does no harm
	}
	return o.remove(ctx, nameOf(version))
}
