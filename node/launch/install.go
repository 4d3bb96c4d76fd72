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

// HostCommand is the subcommand of parley that calls ServeHost, or Attach if it has an argument.
const HostCommand = "member"

// ProgramVariable is the environment variable that gives Settings.Program.
const ProgramVariable = "PARLEY_REMOTE_PROGRAM"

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

// These scripts run in a host's shell, and get the user's paths through quote. Each is one compound command, which
// the shell reads whole before it answers. So whatever is sent after the answer goes to the script, and not to the shell.
const (
	// inspectScript chooses the first directory that has the program, or from which a new one can run. Outside the home
	// it must be this user's own. The answer is the host's system and processor, and yes if it has the program, no if
	// not, or else the directories that were tried. Touching the program keeps copyScript from deleting it.
	inspectScript = `{
data=%s; own=parley-programs-$(id -u); cache=${XDG_CACHE_HOME:-$HOME/.cache}/parley-data/programs; has=
for dir in "$cache" ${data:+"$data/$own"} "${TMPDIR:-/tmp}/$own" "/var/tmp/$own"; do
  program=$dir/parley-%s; has="$has $dir"
  (umask 077; mkdir -p "$dir") || continue
  [ "$dir" = "$cache" ] || { [ ! -h "$dir" ] && [ -O "$dir" ]; } || continue
  [ -x "$program" ] && { touch -c "$program"; has=yes; break; }
  part=$(mktemp "$dir/part-XXXXXX") && echo '#!/bin/sh' >"$part" && chmod 700 "$part" && "$part" && has=no
  rm -f "$part"; [ "$has" = no ] && break
done 2>/dev/null </dev/null
echo "` + marker + `$(uname -s) $(uname -m) $has"
}
`
	// copyScript receives the program under a temporary name. It first deletes builds that were unused for 30 days.
	copyScript = `{
part=$(mktemp "$dir/part-XXXXXX") || exit 1
trap 'rm -f "$part"' EXIT; trap 'exit 1' HUP INT TERM PIPE
find "$dir" -type f -mtime +30 -exec rm -f {} +
echo "` + marker + `send"
head -c %[1]d >"$part" && [ $(wc -c <"$part") -eq %[1]d ] && chmod 700 "$part" || exit 1
[ -x "$program" ] || mv -f "$part" "$program" || exit 1
rm -f "$part"; trap - EXIT HUP INT TERM PIPE
echo "` + marker + `copied"
}
`
	// searchScript chooses an installed program of a version. It answers yes, or else with what it has tried. sshd starts
	// no login shell, so the PATH that a profile sets has to be asked for.
	searchScript = `{
given=%s; found=
search=$PATH:$("${SHELL:-sh}" -lc 'printenv PATH' 2>/dev/null </dev/null | tail -n 1)
search=${given:-$search:$HOME/.local/bin:$HOME/bin:$HOME/go/bin}; has="no parley"; IFS=:
for program in $search; do
  [ -d "$program" ] && program=$program/parley
  found=$("$program" version 2>/dev/null </dev/null | head -n 1); has=${found:-$has}
  [ "$found" = %[2]s ] && break
done
[ "$found" = %[2]s ] && echo "` + marker + `yes" || echo "` + marker + `$has in $search"
}
`
	runScript = `exec "$program" ` + HostCommand + "\n"
)

// run makes a host's shell run ServeHost. It first copies the program there, unless the host has it or cannot run it.
func (p *program) run(s *shell, settings Settings, warn func(string)) error {
	ask := func(doing string, text io.Reader) (string, error) {
		answer, err := s.ask(text)
		if err != nil {
			err = s.explain(doing, err)
		}
		return answer, err
	}
	answer, err := ask("log in", strings.NewReader(fmt.Sprintf(inspectScript, quote(settings.DataDir), p.hash)))
	if err != nil {
		return err
	}
	var system, processor, has string
	fmt.Sscan(strings.ToLower(answer), &system, &processor, &has) // what is missing matches no platform
	platform := system + "/" + strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(processor)
	switch own := runtime.GOOS + "/" + runtime.GOARCH; {
	case platform != own:
		script := fmt.Sprintf(searchScript, quote(settings.Program), quote("parley "+p.version))
		if answer, err = ask("look for Parley", strings.NewReader(script)); err == nil && answer != "yes" {
			return param.Errorf(param.Invalid, "%s is %s, and cannot run this program for %s. It has %s: install parley %s "+
				"there, or give its path in %s", s.host, platform, own, answer, p.version, ProgramVariable)
		}
	case has != "yes" && has != "no":
		_, tried, _ := strings.Cut(answer, "  ")
		return fmt.Errorf("%s: cannot copy Parley, because each of these is mounted noexec, read-only, full or another "+
			"user's: %s: choose another place with --data-dir", s.host, tried)
	case has == "no":
		const doing = "copy Parley"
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
