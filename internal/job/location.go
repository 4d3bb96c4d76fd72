package job

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
)

// Location says where data or a model is read from: a path, a URL, or exec:COMMAND. It may have a password or a
// signature, which neither package fmt nor a log prints. [Location.Full] has them.
//
// Its JSON is the full text, since nodes need that to run a job. [Job.Public] returns a job that may be shown.
type Location string

// Full returns the location with its secrets. It is for opening or parsing it, and never for a message.
func (l Location) Full() string { return string(l) }

// Redacted returns the location that [Location.String] prints, for a document that others may read.
func (l Location) Redacted() Location { return Location(l.String()) }

// HasSecrets reports whether [Location.String] leaves something out.
func (l Location) HasSecrets() bool { return l != l.Redacted() }

// Format implements [fmt.Formatter], so that no verb prints a secret, not even %#v or a wrong one.
func (l Location) Format(f fmt.State, verb rune) {
	fmt.Fprintf(f, fmt.FormatString(f, verb), l.String())
}

// LogValue implements [slog.LogValuer].
func (l Location) LogValue() slog.Value { return slog.StringValue(l.String()) }

// IsURL reports whether the location has a scheme, such as https://.
func (l Location) IsURL() bool { return strings.Contains(l.Full(), "://") }

// IsStore reports whether the location is the URL of a database.
func (l Location) IsStore() bool { return slices.Contains(stores, scheme.FindString(l.Full())) }

// IsBroker reports whether the location is the URL of a Kafka topic or a Kinesis stream.
func (l Location) IsBroker() bool { return slices.Contains(brokers, scheme.FindString(l.Full())) }

// Command returns the command of a location exec:COMMAND, whose standard output is the data.
func (l Location) Command() (command string, is bool) { return strings.CutPrefix(l.Full(), "exec:") }

// redacted replaces a secret in an address.
const redacted = "***"

var (
	program   = regexp.MustCompile(`^[\w./-]+$`)
	objectURL = regexp.MustCompile(`^(?i:s3[an]?|gc?s|az|abfss?|s?(web)?hdfs|file)://`)
	signed    = regexp.MustCompile(`\?(.*&)?[\w-]*(?i:sig|signature|token)=`)
	// host is one host or several, with their ports, or the beginning of the ARN of a Kinesis stream.
	host = regexp.MustCompile(`^[^:]*(:[0-9]*)?(,[^:]*(:[0-9]*)?)*$|^\[[0-9a-fA-F:.]*\](:[0-9]*)?$|` +
		`^arn:aws[a-z-]*:kinesis:[a-z\d-]+:\d{12}:stream$`)
)

// Program returns the name of the program that a command starts, without its arguments, which may have
// secrets.
func Program(command string) string {
	name, _, _ := strings.Cut(strings.TrimSpace(command), " ")
	if !program.MatchString(name) { // such as PASSWORD=x before the program's name
		return redacted
	}
	return name
}

// String returns the location with its secrets redacted: user and password, the query string, and the arguments of a
// command are each replaced by ***. File paths are unchanged.
func (l Location) String() string {
	path := l.Full()
	if command, is := l.Command(); is {
		name := Program(command)
		if name != redacted && name != strings.TrimSpace(command) {
			name += " " + redacted
		}
		return "exec:" + name
	}
	at := scheme.FindString(path)
	if at == "" {
		return path
	}
	rest := path[len(at):]
	query, hasMark := "", false
	if hasQuery(path) {
		rest, _, _ = strings.Cut(rest, "#")
		rest, query, hasMark = strings.Cut(rest, "?")
	}
	hosts, file, _ := strings.Cut(rest, "/")
	user := strings.LastIndexByte(hosts, '@') + 1
	if strings.Contains(query, "@") || !host.MatchString(hosts[user:]) ||
		// A password with /, ? or # makes the URL ambiguous, so all of it is redacted.
		(l.IsStore() || l.IsBroker()) && strings.Contains(file, "@") {
		return at + redacted
	}
	if user > 0 {
		rest = redacted + "@" + rest[user:]
	}
	if hasMark {
		rest += "?" + redacted
	}
	return at + rest
}

// hasQuery reports whether a question mark in a URL ends its path. In names of objects it does not, unless a signature
// follows.
func hasQuery(url string) bool {
	return scheme.MatchString(url) && (!objectURL.MatchString(url) || signed.MatchString(url))
}
