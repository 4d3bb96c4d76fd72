package main

// This file has what the Go source does not tell. A pattern is a file, a directory or a glob, relative to the root.

// everything is the target that stands for all checks.
const everything = "everything"

// affectEverything has the dependencies of the main module, and the files that decide how checks are selected and run.
var affectEverything = []string{
	"go.mod", "go.sum", "go.work", ".ci", "tools/affected",
	"scripts/test.sh", "scripts/toolexec.sh", "scripts/test-results.awk", "scripts/cpu-bound-tests.txt",
}

// inputs is what a check depends on.
type inputs struct {
	imports []string // the directories of packages whose code it runs
	reads   []string // patterns
}

// The steps of scripts/test.sh other than the tests of packages.
var (
	pythonTests = inputs{
		imports: []string{"cmd/parley"},
		reads: []string{"python", "pyproject.toml", "LICENSE", "scripts/python.sh", "scripts/licences.sh",
			"scripts/torch.sh", "docs/guides", "examples", "experiments", "test/process/testdata/conformance"},
	}
	// It also reads every Python file.
	pythonLint = inputs{reads: []string{"python", "pyproject.toml", "scripts/python.sh", "experiments"}}
	// It also reads all assembly, and the Go files beside it.
	generatedCode = inputs{
		reads: []string{"proto", "scripts/generate.sh", "tools/go.*", "tools/kernelgen", "tools/protogen"},
	}
	neonKernels = inputs{reads: []string{"scripts/cross.sh", "internal/linalg"},
		imports: []string{"internal/linalg", "internal/linalg/gemm", "internal/linalg/topicmath"}}
)

// A test that names the root of the repository or runs a script may read any file, so every change selects it. The
// packages in knownReaders are the exceptions, because they are slow. They depend on what is listed here, and on the
// paths that their tests spell out, relative to the package or to the root.
var knownReaders = map[string]inputs{
	"cmd/parley":                     {},
	"internal/storage/source/s3test": {imports: []string{"cmd/parley"}},
	"node/httpapi/browsertest":       {imports: []string{"cmd/parley"}},
	"test/networks":                  {imports: []string{"cmd/parley"}},
	// The commands in README and in the guides use the examples and the experiments.
	"test/process": {imports: []string{"cmd/parley"}, reads: []string{"examples", "experiments"}},
	// It runs scripts/image.sh with a stand-in for the command.
	"tools/cabundle": {reads: []string{"scripts", "deploy", "LICENSE", "internal/net/protocol/protocol.go"}},
}
