//go:build linux

package networks

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

var (
	long     = flag.Bool("long", false, "run all cases, and not only the quick ones")
	prebuilt = flag.String("parley", "", "the `binary` to test (default: build one)")
	logDir   = flag.String("logs", "", "keep the output of all processes in this `directory`")
)

// casesPerCore is the default of -parallel for each core. A case mostly waits, and takes about a fifth of a core.
const casesPerCore = 3

// sharedDir holds what all cases use: the binary, the job and the models of local runs.
var sharedDir string

// The main goroutine keeps the main thread. Otherwise a host could take that thread, and move /proc/self with it.
func init() { runtime.LockOSThread() }

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", fmt.Sprint(casesPerCore*runtime.NumCPU())); err != nil {
		panic(err)
	}
	flag.Parse()
	var err error
	sharedDir, err = os.MkdirTemp("", "parley-networks")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(sharedDir)
	m.Run()
}

// skipWithoutNamespaces skips a test on a machine that cannot build its network.
func skipWithoutNamespaces(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	for _, program := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("there is no %s (Debian: iproute2 and nftables)", program)
		}
	}
	const probe = `ip link add name left type veth peer name right && ip tuntap add name tunnel mode tun &&
		nft 'add table inet t; add chain inet t c; add rule inet t c ct state new reject'`
	out, err := exec.Command("unshare", "--net", "--mount", "--uts", "sh", "-c", probe).CombinedOutput()
	if err != nil {
		t.Skipf("this machine does not allow namespaces with veth, TUN and nftables: %v: %q", err, out)
	}
}

// binary returns the path of the command under test.
var binary = sync.OnceValues(func() (string, error) {
	if *prebuilt != "" {
		return filepath.Abs(*prebuilt)
	}
	if err := openSources(); err != nil {
		return "", err
	}
	path := filepath.Join(sharedDir, "parley")
	_, err := runGo("build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "parley/cmd/parley")
	return path, err
})

// openSources opens the directories of the command's packages. go test repeats a cached result unless an imported
// package or an opened file has changed, and no test can import a command.
func openSources() error {
	const format = `{{if and .Module .Module.Main}}{{.Dir}}{{end}}`
	dirs, err := runGo("list", "-buildvcs=false", "-deps", "-f", format, "parley/cmd/parley")
	if err != nil {
		return err
	}
	for dir := range strings.Lines(dirs) {
		if _, err := os.ReadDir(strings.TrimSpace(dir)); err != nil {
			return err
		}
	}
	return nil
}

// runGo runs the go command, and returns its standard output.
func runGo(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// check ends the test on an error of its own set-up.
func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
