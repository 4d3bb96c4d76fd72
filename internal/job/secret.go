package job

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// redacted replaces a secret in an address.
const redacted = "***"

var (
	program   = regexp.MustCompile(`^[\w./-]+$`)
	objectURL = regexp.MustCompile(`^(?i:s3[an]?|gc?s|az|abfss?|s?(web)?hdfs|file)://`)
	signed    = regexp.MustCompile(`\?(.*&)?[\w-]*(?i:sig|signature|token)=`)
	// embedded matches a URL or a command within YAML.
	embedded = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s'"}]*|\bexec:.*`)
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

// Shown returns a path with its secrets redacted: user and password, the query string, and the
// arguments of a command are each replaced by ***. File paths are unchanged.
func Shown(path string) string {
	if command, is := Command(path); is {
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
		(IsStore(path) || IsBroker(path)) && strings.Contains(file, "@") {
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

// shownWithin is Shown for a text that may have addresses anywhere, such as the value of an override.
func shownWithin(text string) string {
	if _, command := Command(text); command || scheme.MatchString(text) {
		return Shown(text)
	}
	return embedded.ReplaceAllStringFunc(text, Shown)
}

// HideSecrets returns the text of a job file with the addresses of its job j redacted by Shown.
func HideSecrets(j *Job, text []byte) []byte {
	for _, p := range j.addresses() {
		if shown := Shown(*p.path); shown != *p.path {
			text = bytes.ReplaceAll(text, []byte(strconv.Quote(*p.path)), []byte(strconv.Quote(shown)))
			text = bytes.ReplaceAll(text, []byte(*p.path), []byte(shown))
		}
	}
	return text
}

// RedactedOverrides returns KEY=ADDRESS for each address of a job that HideSecrets changes, in its redacted form. These
// are the overrides that a user must complete.
func RedactedOverrides(j *Job) (overrides []string) {
	for _, p := range j.addresses() {
		if shown := Shown(*p.path); shown != *p.path {
			overrides = append(overrides, p.key+"="+shown)
		}
	}
	return overrides
}

// isRedacted reports whether Shown has removed something from a path.
func isRedacted(path string) bool {
	_, command := Command(path)
	return (command || hasQuery(path)) && strings.HasSuffix(path, redacted) ||
		strings.HasPrefix(strings.TrimPrefix(path, scheme.FindString(path)), redacted) && scheme.MatchString(path)
}

// addresses returns all paths of the job, and the addresses of catalogs.
func (j *Job) addresses() []pathSetting {
	all := append(j.pathSettings(), pathSetting{"data.train.catalog", &j.Data.Train.Catalog})
	if j.Data.Test != nil {
		all = append(all, pathSetting{"data.test.catalog", &j.Data.Test.Catalog})
	}
	return all
}

// Public returns a copy of the job with all addresses redacted by Shown, and without its uploads and origin. It
// can be decoded, but cannot run if anything was redacted.
func (j *Job) Public() *Job {
	public := *j
	public.Uploads, public.Origin = Uploads{}, Origin{}
	if j.Data.Test != nil {
		public.Data.Test = new(*j.Data.Test)
	}
	public.Run.Checkpoint = new(*j.Run.Checkpoint)
	for _, p := range public.addresses() {
		*p.path = Shown(*p.path)
	}
	return &public
}

// CheckWhole rejects a job with redacted addresses.
func (j *Job) CheckWhole() error {
	for _, p := range j.addresses() {
		if isRedacted(*p.path) {
			return param.Errorf(param.Invalid, "%s: %s is redacted, since secrets are not stored with the output: give the full address, as in parley resume OUTPUT '%s=ADDRESS'", p.key, *p.path, p.key)
		}
	}
	return nil
}

// Complete restores redacted addresses, each given as KEY=ADDRESS. Apart from their secrets they must
// equal those in the job.
func (j *Job) Complete(addresses []string) error {
	all := j.addresses()
	for _, text := range addresses {
		key, address, _ := strings.Cut(text, "=")
		i := slices.IndexFunc(all, func(p pathSetting) bool { return p.key == key && *p.path != "" })
		if i < 0 {
			return param.Errorf(param.Invalid, "%s is not an address of the job: a job resumes with its original settings, and only redacted addresses can be given", printable(key))
		}
		if Shown(address) != *all[i].path {
			return param.Errorf(param.Invalid, "%s: is %s in the job, and not %s: a job must resume with the same data", key, *all[i].path, Shown(address))
		}
		*all[i].path = address
	}
	return nil
}
