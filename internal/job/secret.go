package job

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// embedded matches a URL or a command within YAML.
var embedded = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s'"}]*|\bexec:.*`)

// shown redacts a text of a job file that may be a location.
func shown(text string) string { return Location(text).String() }

// shownWithin is shown for a text that may have addresses anywhere, such as the value of an override.
func shownWithin(text string) string {
	if _, command := Location(text).Command(); command || scheme.MatchString(text) {
		return shown(text)
	}
	return embedded.ReplaceAllStringFunc(text, shown)
}

// HideSecrets returns the text of a job file with the addresses of its job j redacted.
func HideSecrets(j *Job, text []byte) []byte {
	for _, p := range j.addresses() {
		if public := shown(*p.path); public != *p.path {
			text = bytes.ReplaceAll(text, []byte(strconv.Quote(*p.path)), []byte(strconv.Quote(public)))
			text = bytes.ReplaceAll(text, []byte(*p.path), []byte(public))
		}
	}
	return text
}

// RedactedOverrides returns KEY=ADDRESS for each address of a job that HideSecrets changes, in its redacted form. These
// are the overrides that a user must complete.
func RedactedOverrides(j *Job) (overrides []string) {
	for _, p := range j.addresses() {
		if public := shown(*p.path); public != *p.path {
			overrides = append(overrides, p.key+"="+public)
		}
	}
	return overrides
}

// isRedacted reports whether Location.String has removed something from a path.
func isRedacted(path string) bool {
	_, command := Location(path).Command()
	return (command || hasQuery(path)) && strings.HasSuffix(path, redacted) ||
		strings.HasPrefix(strings.TrimPrefix(path, scheme.FindString(path)), redacted) && scheme.MatchString(path)
}

// addresses returns all paths of the job, and the addresses of catalogs.
func (j *Job) addresses() []pathSetting {
	all := append(j.pathSettings(), pathSetting{"data.train.catalog", (*string)(&j.Data.Train.Catalog)})
	if j.Data.Test != nil {
		all = append(all, pathSetting{"data.test.catalog", (*string)(&j.Data.Test.Catalog)})
	}
	return all
}

// Public returns a copy of the job with all addresses redacted, and without its uploads and origin. It
// can be decoded, but cannot run if anything was redacted.
func (j *Job) Public() *Job {
	public := *j
	public.Uploads, public.Origin = Uploads{}, Origin{}
	if j.Data.Test != nil {
		public.Data.Test = new(*j.Data.Test)
	}
	public.Run.Checkpoint = new(*j.Run.Checkpoint)
	for _, p := range public.addresses() {
		*p.path = shown(*p.path)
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
// equal those in the job. It also takes the encodings of the sources.
func (j *Job) Complete(addresses []string) error {
	all := j.addresses()
	for _, text := range addresses {
		key, address, _ := strings.Cut(text, "=")
		if s := sourceOfEncoding(j, key); s != nil {
			if err := completeEncoding(j, key, s, address); err != nil {
				return err
			}
			continue
		}
		i := slices.IndexFunc(all, func(p pathSetting) bool { return p.key == key && *p.path != "" })
		if i < 0 {
			return param.Errorf(param.Invalid, "%s is not an address of the job: a job resumes with its original settings, and only redacted addresses and encodings can be given", printable(key))
		}
		if shown(address) != *all[i].path {
			return param.Errorf(param.Invalid, "%s: is %s in the job, and not %s: a job must resume with the same data", key, *all[i].path, shown(address))
		}
		*all[i].path = address
	}
	return nil
}
