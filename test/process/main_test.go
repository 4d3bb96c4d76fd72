// Package process tests Parley as its users run it: as commands, and as clusters of processes on the loopback interface.
package process

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/internal/process/panics"
	"parley/internal/testing/testmodel"
)

// root is the root of the module, from the directory in which go test runs these tests.
const root = "../.."

var (
	// startEnv is the environment before runTests has moved the user's cache directory, and Go's build cache with it.
	startEnv = os.Environ()
	// builtBinary is the path of the command under test. Tests get it from parleyBinary.
	builtBinary string
)

func TestMain(m *testing.M) {
	testmodel.ServeIfAsked()
	os.Exit(runTests(m))
}

func runTests(m *testing.M) int {
	if err := selectQuickTests(); err != nil {
		panic(err)
	}
	dir := panics.Must(os.MkdirTemp("", "parley-test"))
	defer os.RemoveAll(dir)
	os.Setenv("XDG_CACHE_HOME", filepath.Join(dir, "cache")) // commands keep parsed rows there
	if os.Getenv(conformanceRunVariable) == "" {             // the child process of checkThroughFaults runs no command
		var err error
		builtBinary, err = buildParley(dir)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return m.Run()
}

// buildParley builds the command in dir, with testdata/testhooks.go as one more of its files.
// The command has the race detector if the tests do.
func buildParley(dir string) (program string, err error) {
	program, overlay := filepath.Join(dir, "parley"), filepath.Join(dir, "overlay.json")
	replace := map[string]string{"cmd/parley/testhooks.go": panics.Must(filepath.Abs("testdata/testhooks.go"))}
	if err := os.WriteFile(overlay, panics.Must(json.Marshal(map[string]any{"Replace": replace})), 0o644); err != nil {
		return "", err
	}
	_, err = runGo("build", fmt.Sprint("-race=", raceDetector), "-trimpath", "-buildvcs=false", "-ldflags=-s -w",
		"-overlay", overlay, "-o", program, "./cmd/parley")
	return program, err
}

// runGo runs the go command at the root of the module, and returns its standard output.
func runGo(args ...string) (string, error) {
	var stderr strings.Builder
	c := exec.Command("go", args...)
	c.Dir, c.Env, c.Stderr = root, startEnv, &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", c, err, &stderr)
	}
	return string(out), nil
}

// parleyBinary returns the path of the command. Its first call opens the command's sources, because go test repeats a
// cached result unless an imported package or an opened file has changed, and no test can import a command. Opening a
// directory covers all its files. TestMain cannot do this, since go test records only what is opened within m.Run.
var parleyBinary = sync.OnceValue(func() string {
	const format = `{{if and .Module .Module.Main}}{{println .Dir}}` +
		`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
	listed := panics.Must(runGo("list", "-buildvcs=false", "-deps", "-f", format, "./cmd/parley"))
	for _, path := range append(strings.Split(strings.TrimSpace(listed), "\n"), root+"/go.mod", "testdata") {
		panics.Must(os.Open(path)).Close()
	}
	return builtBinary
})

// parleyVersion returns the version of the command, such as 0.5.0.
var parleyVersion = sync.OnceValue(func() string {
	var printed struct{ Version string }
	out := panics.Must(exec.Command(parleyBinary(), "version", "--json").Output())
	return panics.Must(&printed, json.Unmarshal(out, &printed)).Version
})
