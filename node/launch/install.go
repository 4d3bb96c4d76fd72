package launch

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/zeebo/xxh3"

	"parley/internal/param"
)

// HostCommand is the subcommand of parley that calls ServeHost.
const HostCommand = "member"

// program is this process's executable, which is copied to the hosts.
type program struct {
	*os.File
	size    int64
	hash    string
	version string
}

func openProgram(version string) (*program, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &program{version: version}
	if p.File, err = os.Open(path); err != nil {
		return nil, err
	}
	hash := xxh3.New()
	if p.size, err = io.Copy(hash, p.File); err != nil {
		p.Close()
		return nil, err
	}
	p.hash = fmt.Sprintf("%x", hash.Sum128().Bytes())
	return p, nil
}

// These scripts run in a host's shell, and contain nothing that the user has typed. Each is one compound command, which
// the shell reads whole before it answers. So whatever is sent after the answer goes to the script, and not to the shell.
const (
	// inspectScript answers with the host's system and processor, and with whether it has the program. Touching the
	// program keeps copyScript from deleting it.
	inspectScript = `{
dir=${XDG_CACHE_HOME:-$HOME/.cache}/parley-data/programs; program=$dir/parley-%s; has=no
[ -x "$program" ] && touch -c "$program" && has=yes
echo "` + marker + `$(uname -s) $(uname -m) $has"
}
`
	// copyScript receives the program under a temporary name. It first deletes builds that were unused for 30 days.
	copyScript = `{
(umask 077; mkdir -p "$dir") && part=$(mktemp "$dir/part-XXXXXX") || exit 1
trap 'rm -f "$part"' EXIT; trap 'exit 1' HUP INT TERM PIPE
find "$dir" -type f -mtime +30 -exec rm -f {} +
echo "` + marker + `send"
head -c %[1]d >"$part" && [ $(wc -c <"$part") -eq %[1]d ] && chmod 700 "$part" || exit 1
[ -x "$program" ] || mv -f "$part" "$program" || exit 1
rm -f "$part"; trap - EXIT HUP INT TERM PIPE
echo "` + marker + `copied"
}
`
	// versionScript answers with the first line of parley version, and chooses that program.
	versionScript = `{ program=parley; echo "` + marker + `$(parley version 2>/dev/null </dev/null | head -n 1)"; }` + "\n"
	runScript     = `exec "$program" ` + HostCommand + "\n"
)

// run makes a host's shell run ServeHost. It first copies the program there, unless the host has it or cannot run it.
func (p *program) run(s *shell, warn func(string)) error {
	ask := func(doing string, text io.Reader) (string, error) {
		answer, err := s.ask(text)
		if err != nil {
			err = s.explain(doing, err)
		}
		return answer, err
	}
	answer, err := ask("log in", strings.NewReader(fmt.Sprintf(inspectScript, p.hash)))
	if err != nil {
		return err
	}
	var system, processor, has string
	fmt.Sscan(strings.ToLower(answer), &system, &processor, &has) // what is missing matches no platform
	platform := system + "/" + strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(processor)
	switch own := runtime.GOOS + "/" + runtime.GOARCH; {
	case platform != own:
		if answer, err = ask("look for Parley", strings.NewReader(versionScript)); err == nil && answer != "parley "+p.version {
			if answer == "" {
				answer = "no parley"
			}
			return param.Errorf(param.Invalid, "%s is %s, and cannot run this program for %s. It has %s on its PATH: install parley %s there",
				s.host, platform, own, answer, p.version)
		}
	case has != "yes":
		const doing = "copy Parley into the cache directory"
		warn(fmt.Sprintf("copying this build (%d MB) to %s", p.size/1e6, s.host))
		if _, err = ask(doing, strings.NewReader(fmt.Sprintf(copyScript, p.size))); err == nil {
			_, err = ask(doing, io.NewSectionReader(p.File, 0, p.size))
		}
	}
	if err == nil {
		_, err = ask("start Parley", strings.NewReader(runScript))
	}
	return err
}
