package launch

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/internal/param"
)

// marker begins the lines that are meant for the command. A user's login scripts may print others.
const marker = "parley-launch "

// shell is a shell on a host, which the system's ssh runs. Reading and writing use its standard output and input.
type shell struct {
	*bufio.Reader
	host          string
	within        time.Duration // how long the host may take to answer
	ssh           *exec.Cmd
	input, output *os.File
	exited        chan struct{}

	mu    sync.Mutex
	said  []string     // the last lines of standard error
	relay func(string) // if set, it gets those lines too
}

// openShell starts ssh, without waiting for it to connect.
func openShell(host string, within time.Duration) (*shell, error) {
	s := &shell{host: host, within: within, exited: make(chan struct{})}
	s.ssh = exec.Command("ssh", "-T",
		"-o", "BatchMode=yes", // several hosts cannot ask for passwords on one terminal
		"-o", "ControlMaster=no", // use the user's shared connection, but do not become one that others depend on
		"-o", "ClearAllForwardings=yes", "-o", "RemoteCommand=none")
	options, name := destination(host)
	s.ssh.Args = slices.Concat(s.ssh.Args, options, []string{"--", name, "sh"})
	// Ctrl-C must not reach ssh, which carries the order to write a final checkpoint. It ends with its input instead.
	s.ssh.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	// Unlike the pipes of package exec, these support deadlines, and stay readable after ssh has exited.
	input, toInput, err1 := os.Pipe()
	fromOutput, output, err2 := os.Pipe()
	fromErrors, toErrors := io.Pipe()
	s.ssh.Stdin, s.ssh.Stdout, s.ssh.Stderr, s.ssh.WaitDelay = input, output, toErrors, time.Second
	s.input, s.output, s.Reader = toInput, fromOutput, bufio.NewReader(fromOutput)
	err := errors.Join(err1, err2)
	if err == nil {
		err = s.ssh.Start()
	}
	input.Close()
	output.Close()
	if err != nil {
		s.input.Close()
		s.output.Close()
		return nil, param.Errorf(param.Invalid, "--hosts needs the OpenSSH client: %w", err)
	}
	go func() {
		_ = s.ssh.Wait() // its messages say more than its exit code
		toErrors.Close()
	}()
	go func() {
		defer close(s.exited)
		s.readErrors(fromErrors)
	}()
	return s, nil
}

func (s *shell) readErrors(from io.Reader) {
	const kept = 4
	for lines := bufio.NewReader(from); ; {
		text, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		s.mu.Lock()
		switch line := strings.TrimSpace(strings.TrimPrefix(string(text), "parley: ")); {
		case line == "":
		case s.relay != nil:
			s.relay(line)
			fallthrough
		default:
			s.said = append(s.said[max(0, len(s.said)-kept+1):], line)
		}
		s.mu.Unlock()
	}
}

// relayErrors passes further lines of standard error to a function.
func (s *shell) relayErrors(to func(line string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.relay = to
}

// lastWords returns the last lines of standard error, once the shell has ended.
func (s *shell) lastWords() string { return strings.Join(s.said, " ") }

// quote returns a text as one word of a script, in which nothing is expanded.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

func (s *shell) Write(p []byte) (int, error) { return s.input.Write(p) }

// Close ends pending reads. It leaves the input open, whose end would tell the host that the command has ended.
func (s *shell) Close() error { return s.output.Close() }

// end closes the shell's input, which ends what runs on the host, and then calls disconnect.
func (s *shell) end(grace time.Duration) {
	s.input.Close()
	s.disconnect(grace)
}

// disconnect waits for ssh to exit, and kills it if that takes longer than grace.
func (s *shell) disconnect(grace time.Duration) {
	defer s.input.Close()
	defer s.output.Close()
	select {
	case <-s.exited: // its process ID may be another's by now
		return
	default:
	}
	defer time.AfterFunc(grace, func() { _ = syscall.Kill(-s.ssh.Process.Pid, syscall.SIGKILL) }).Stop() // with its ProxyCommand
	<-s.exited
}

// ask sends text to the shell, and returns the rest of the next line that has the marker.
func (s *shell) ask(text io.Reader) (string, error) {
	defer s.input.SetDeadline(time.Time{})
	defer s.output.SetDeadline(time.Time{})
	for { // the deadline is renewed for each piece, so that a slow link is no error
		_ = s.input.SetDeadline(time.Now().Add(s.within))
		if _, err := io.CopyN(s.input, text, 64<<10); err == io.EOF {
			break
		} else if err != nil {
			return "", err
		}
	}
	_ = s.output.SetDeadline(time.Now().Add(s.within))
	for {
		line, err := s.ReadString('\n')
		if _, answer, found := strings.Cut(line, marker); err != nil || found {
			return strings.TrimSpace(answer), err
		}
	}
}

// explain ends the shell after an error of its pipes, and returns an error with what ssh or the host have said.
func (s *shell) explain(doing string, err error) error {
	silent := errors.Is(err, os.ErrDeadlineExceeded)
	if silent {
		s.disconnect(0)
	}
	s.end(stopTimeout)
	said := s.lastWords()
	switch {
	case silent:
		return unreachable("%s: cannot %s: no answer within %v", s.host, doing, s.within)
	case !s.ssh.ProcessState.Exited(): // end has killed it
		return unreachable("%s: cannot %s: the connection has stopped responding", s.host, doing)
	case s.ssh.ProcessState.ExitCode() == 255: // the code of ssh's own failures
		options, name := destination(s.host)
		return unreachable("%s: cannot %s: %s: check that ssh %s works without asking anything",
			s.host, doing, strings.TrimSuffix(said, "."), strings.Join(append(options, name), " "))
	}
	return fmt.Errorf("%s: cannot %s: %s (%v)", s.host, doing, said, s.ssh.ProcessState)
}
