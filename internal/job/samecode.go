package job

import (
	"maps"
	"slices"

	"parley/internal/usermodel/code"
)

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
