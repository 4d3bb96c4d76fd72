package launch

import (
	"os"
	"regexp"
	"strings"

	"parley/internal/param"
)

// ParseHosts returns the hosts of a comma-separated list, or of @FILE. A file has one host on a line, and comments
// that begin with #. Each host is [USER@]HOST[:PORT].
func ParseHosts(list string) (hosts []string, err error) {
	// ssh would take a leading dash for an option, and may put a name into a ProxyCommand, which a shell runs.
	valid := regexp.MustCompile(`^(\w[\w.@+-]*@)?(\w[\w.+-]*(:\d{1,5})?|\[[\da-fA-F:.]+\](:\d{1,5})?|[\da-fA-F]*:[\da-fA-F]*:[\da-fA-F:.]*)$`)
	const advice = "%q is not a host: write HOST, USER@HOST or USER@HOST:PORT, or a Host of your ssh configuration"
	file, isFile := strings.CutPrefix(list, "@")
	if !isFile {
		for host := range strings.SplitSeq(list, ",") {
			if host = strings.TrimSpace(host); !valid.MatchString(host) {
				return nil, param.Errorf(param.Invalid, "--hosts: "+advice, host)
			}
			hosts = append(hosts, host)
		}
		return hosts, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "--hosts: %w", err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		host, _, _ := strings.Cut(line, "#")
		if host = strings.TrimSpace(host); host == "" {
			continue
		}
		if !valid.MatchString(host) {
			return nil, param.Errorf(param.Invalid, "%s:%d: "+advice, file, i+1, host)
		}
		hosts = append(hosts, host)
	}
	if len(hosts) == 0 {
		return nil, param.Errorf(param.Invalid, "--hosts: %s lists no host: write one on each line", file)
	}
	return hosts, nil
}

// destination returns a host as ssh takes it. Only its URL form can have a port.
func destination(host string) string {
	if strings.Count(host, ":") == 1 || strings.Contains(host, "[") {
		return "ssh://" + host
	}
	return host
}
