package main

import (
	"os"
	"os/exec"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// abortOnCrash makes a panic or a fatal error end the process with SIGABRT. Go would exit with 2,
// which supervisors take for exit.Usage and so do not restart.
func abortOnCrash() {
	debug.SetTraceback("crash")
	// A core dump contains credentials and data, and may fill the disk. GOTRACEBACK=crash enables it.
	var core syscall.Rlimit
	if os.Getenv("GOTRACEBACK") != "crash" && syscall.Getrlimit(syscall.RLIMIT_CORE, &core) == nil {
		core.Cur = 0
		_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &core) // lowering a limit is always allowed
	}
}

// runAsChild runs the command line in a child process, passes signals on to it, and returns its exit code, which is 128
// plus the signal's number if one ended it. This is needed when Parley is process 1 of a container: the kernel ignores
// that process's own SIGABRT, so a crash would exit with 2 despite abortOnCrash.
func runAsChild() (code int, started bool) {
	self, err := os.Executable()
	if err != nil {
		return 0, false
	}
	child := &exec.Cmd{Path: self, Args: os.Args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	signals := make(chan os.Signal, 2) // a second signal ends a command at once
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGSEGV, syscall.SIGTERM)
	defer signal.Stop(signals)
	if child.Start() != nil {
		return 0, false
	}
	go func() {
		for s := range signals {
			_ = child.Process.Signal(s) // it may have ended
		}
	}()
	_ = child.Wait() // the status says how it ended
	if status := child.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal()), true
	}
	return child.ProcessState.ExitCode(), true
}
