package launch

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/internal/param"
	"parley/internal/storage/filelock"
	"parley/internal/storage/scratch"
	"parley/node"
)

// newScratch creates a member's data directory in parent, or else in scratch.TempDir. If the process
// is killed before it calls remove, a watchdog removes the directory. If that is killed too, the next member on this
// machine does.
func newScratch(parent string) (dir string, remove func(), err error) {
	parent = cmp.Or(parent, scratch.TempDir())
	host, _ := os.Hostname() // machines that share parent may not see each other's locks
	prefix := "parley-member-" + host + "-"
	removeAbandoned(parent, prefix)
	if err = os.MkdirAll(parent, 0o755); err == nil {
		dir, err = os.MkdirTemp(parent, prefix)
	}
	if err != nil {
		return "", nil, param.Errorf(param.Invalid, "cannot create a temporary directory: %w: make room, or choose another place with --data-dir", err)
	}
	release, err := node.LockDataDir(dir)
	if err != nil {
		os.RemoveAll(dir)
		return "", nil, err
	}
	dismiss := startWatchdog(dir)
	return dir, func() {
		release() // first, since NFS keeps a file that is open
		os.RemoveAll(dir)
		dismiss()
	}, nil
}

// spareDirs returns functions that each create a directory, on their first call, for a model that does not fit in a
// member's data directory. The last is in memory. The model stays there only until the command has copied it.
func spareDirs() (dirs []func() (string, error), remove func()) {
	parents := []string{os.TempDir(), "/var/tmp", os.Getenv("HOME"), "/dev/shm"}
	made := make(chan func(), len(parents)) // removes a directory; each parent gets at most one
	for _, parent := range parents {
		dirs = append(dirs, sync.OnceValues(func() (string, error) {
			if _, err := os.Stat(parent); err != nil {
				return "", err
			}
			dir, remove, err := newScratch(parent)
			if err == nil {
				made <- remove
			}
			return dir, err
		}))
	}
	return dirs, func() {
		for len(made) > 0 {
			(<-made)()
		}
	}
}

// startWatchdog starts a shell that removes a path once dismiss is called or this process ends. It does nothing
// where there is no shell, as in a minimal container, whose files vanish with it anyway.
func startWatchdog(path string) (dismiss func()) {
	watchdog := exec.Command("/bin/sh", "-c", `trap '' HUP INT TERM; read -r line; exec rm -rf -- "$REMOVE"`)
	watchdog.Env = append(os.Environ(), "REMOVE="+path)
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := watchdog.StdinPipe()
	if err != nil || watchdog.Start() != nil {
		return func() {}
	}
	return func() {
		input.Close()
		_ = watchdog.Wait() // the next member tries again
	}
}

// removeAbandoned removes the directories with a prefix that no process has locked.
func removeAbandoned(parent, prefix string) {
	entries, _ := os.ReadDir(parent) // it may not exist yet
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		lock, err := os.OpenFile(filepath.Join(dir, node.LockFile), os.O_RDWR, 0)
		if err != nil {
			continue // it is another user's, or has only just been created
		}
		// A member writes into the file once it has locked it, so an empty file may be about to be locked.
		info, err := lock.Stat()
		abandoned := err == nil && (info.Size() > 0 || time.Since(info.ModTime()) > time.Minute) &&
			filelock.Exclusive(lock) == nil
		lock.Close()
		if abandoned {
			os.RemoveAll(dir)
		}
	}
}
