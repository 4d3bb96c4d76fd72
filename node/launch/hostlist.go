package launch

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// ParseHosts returns the hosts of a comma-separated list, or of @FILE. A file has one host on a line, and comments
// that begin with #. Each host is [USER@]HOST[:PORT], and may have ranges as in host[1-3,7]. The slots of an MPI host
// file are ignored, since one member uses all cores.
func ParseHosts(list string, warn func(string)) (hosts []string, err error) {
	file, isFile := strings.CutPrefix(list, "@")
	if !isFile {
		return parseList("--hosts", list)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "--hosts: %w", err)
	}
	ignored := regexp.MustCompile(`#.*|\s(max[-_])?slots=\d+`)
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(ignored.ReplaceAllString(line, "")); line == "" {
			continue
		}
		more, err := parseList(fmt.Sprintf("%s:%d", file, i+1), line)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, more...)
	}
	if len(hosts) == 0 {
		return nil, param.Errorf(param.Invalid, "--hosts: %s lists no host: write one on each line", file)
	}
	if distinct := len(slices.Compact(slices.Sorted(slices.Values(hosts)))); distinct < len(hosts) {
		warn(fmt.Sprintf("%s repeats hosts, so it starts %d nodes in place of %d, and each uses all cores of its host: "+
			"list each host once", file, len(hosts), distinct))
	}
	return hosts, nil
}

// parseList returns the hosts of a comma-separated list. where begins an error.
func parseList(where, list string) (hosts []string, err error) {
	// ssh would take a leading dash for an option, and may put a name into a ProxyCommand, which a shell runs.
	const name, ipv6, port = `\w[\w.+-]*`, `[\da-fA-F]*:[\da-fA-F]*:[\da-fA-F:.]*(%[\w.-]+)?`, `(:\d{1,5})?`
	valid := regexp.MustCompile(`^(\w[\w.@+-]*@)?((` + name + `|\[([\d.]+|` + ipv6 + `)\])` + port + `|` + ipv6 + `)$`)
	for _, item := range regexp.MustCompile(`(\[[^\]]*\]|[^,])*`).FindAllString(list, -1) {
		item = strings.TrimSpace(item)
		more := expand(item)
		if more == nil || slices.ContainsFunc(more, func(host string) bool { return !valid.MatchString(host) }) {
			return nil, param.Errorf(param.Invalid, "%s: %q is not a host: write HOST, USER@HOST, USER@HOST:PORT, "+
				"HOST[1-3], or a Host of your ssh configuration", where, item)
		}
		hosts = append(hosts, more...)
	}
	return hosts, nil
}

// expand returns the names of a pattern such as rack[1-2]-[08-10,12], or nil if a range is invalid or far too large.
func expand(pattern string) (names []string) {
	parts := regexp.MustCompile(`^(.*?)\[([\d,-]+)\](.*)$`).FindStringSubmatch(pattern)
	if parts == nil {
		return []string{pattern}
	}
	endings := expand(parts[3])
	for span := range strings.SplitSeq(parts[2], ",") {
		bounds := strings.SplitN(span, "-", 2)
		first, err1 := strconv.ParseUint(bounds[0], 10, 31)
		last, err2 := strconv.ParseUint(bounds[len(bounds)-1], 10, 31)
		if err1 != nil || err2 != nil || last < first || len(names)+int(last-first+1)*max(1, len(endings)) > maxRanks {
			return nil
		}
		for number := first; number <= last; number++ {
			for _, ending := range endings {
				names = append(names, fmt.Sprintf("%s%0*d%s", parts[1], len(bounds[0]), number, ending))
			}
		}
	}
	return names
}

// destination returns a host as ssh takes it. The port is an option, because ssh's URLs cannot have IPv6 addresses.
func destination(host string) (options []string, name string) {
	if strings.Count(host, ":") == 1 || strings.Contains(host, "]:") {
		colon := strings.LastIndex(host, ":")
		host, options = host[:colon], []string{"-p", host[colon+1:]}
	}
	return options, strings.NewReplacer("[", "", "]", "").Replace(host)
}
