package job

import (
	"bytes"
	"maps"
	"reflect"
	"slices"

	"parley/internal/usermodel/code"
)

// This file defines when two jobs are the same. A field with the tag affects:"placement" says only where, when and
// under which name a job runs, or where it has come from. Every other field affects the model, so a new key makes two
// jobs differ unless it is tagged. The tag is read in Job and in its sections, such as Run, but behind no pointer
// except Data.Test.
//
// Plan.Hash and StreamSettings cannot be derived from the tags, because checkpoints store their results.
// TestFieldsAffectWhatTheirTagsSay in package plan checks them against the tags instead.

// SameSettings reports whether two jobs train the same model from the same addresses. They may differ in their
// placement, in the secrets of their addresses, and in the release that has begun them.
func (j *Job) SameSettings(other *Job) bool {
	placed := j.placedLike(other)
	placed.Run.Rules, placed.Data.Rules = other.Run.Rules, other.Data.Rules
	return bytes.Equal(placed.Public().Canonical(), other.Public().Canonical())
}

// placedLike returns a copy of j that has the placement of another job.
func (j *Job) placedLike(other *Job) *Job {
	placed := *j
	copyPlacement(reflect.ValueOf(&placed).Elem(), reflect.ValueOf(other).Elem())
	if j.Data.Test != nil && other.Data.Test != nil {
		placed.Data.Test = new(*j.Data.Test)
		copyPlacement(reflect.ValueOf(placed.Data.Test).Elem(), reflect.ValueOf(other.Data.Test).Elem())
	}
	return &placed
}

func copyPlacement(dst, src reflect.Value) {
	for i := range dst.NumField() {
		if f := dst.Type().Field(i); f.Tag.Get("affects") == "placement" {
			dst.Field(i).Set(src.Field(i))
		} else if f.Type.Kind() == reflect.Struct {
			copyPlacement(dst.Field(i), src.Field(i))
		}
	}
}

// withArchiveNames returns the options with the model's files named as in the archive of its code, which CodeSHA256
// identifies. They are then the same wherever the files are.
func (o CustomOptions) withArchiveNames() CustomOptions {
	files := o.CodeFiles()
	o.Files = nil
	if file, name := o.TorchModule(); file != "" {
		o.Torch = code.Name(file, files) + ":" + name
	}
	if len(o.Command) > 0 && slices.Contains(files, o.Command[0]) {
		o.Command = slices.Concat([]string{code.Name(o.Command[0], files)}, o.Command[1:])
		o.Files = o.Command[:1] // which tells it from an installed program of that name
	}
	return o
}

// RunsSameCode reports whether a stored model would run the very program of this job: the same files, entry point,
// arguments and interpreter. archiveSHA256 is the verified hash of that model's archive, which is used in place of what
// its job claims.
func (o *CustomOptions) RunsSameCode(stored *CustomOptions, archiveSHA256 string) bool {
	own, other := o.withArchiveNames(), stored.withArchiveNames()
	return own.CodeSHA256 != "" && own.CodeSHA256 == archiveSHA256 &&
		own.Torch == other.Torch && own.Python == other.Python && maps.Equal(own.Args, other.Args) &&
		slices.Equal(own.Command, other.Command) && slices.Equal(own.Files, other.Files)
}
