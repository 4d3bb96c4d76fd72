package source

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
)

// awsAccount holds the credentials, region and endpoint for an AWS service.
type awsAccount struct {
	key, secret, token string    // all empty for anonymous access
	source             string    // origin of the credentials, for messages
	region             string    // empty if not given
	endpoint           string    // empty for Amazon
	payer              string    // "requester" if the account pays for what it reads
	renewable          bool      // other credentials may be found later
	expires            time.Time // zero if unknown
}

// readAWSAccount reads the environment and the files that the tools of Amazon use. The
// environment wins. With a Retryable error the account lacks only its keys.
func readAWSAccount(getenv func(string) string, service string) (awsAccount, error) {
	p, err := readProfile(getenv)
	if err != nil {
		return awsAccount{}, err
	}
	a := awsAccount{
		region:   cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"), p.setting("region")),
		endpoint: cmp.Or(getenv("AWS_ENDPOINT_URL_"+strings.ToUpper(service)), getenv("AWS_ENDPOINT_URL"), p.services[service+".endpoint_url"], p.setting("endpoint_url")),
	}
	switch payer := getenv("AWS_REQUEST_PAYER"); strings.ToLower(payer) {
	case "", "requester":
		a.payer = strings.ToLower(payer)
	default:
		return a, param.Errorf(param.Invalid, "AWS_REQUEST_PAYER is %q: set it to requester to read from Requester Pays buckets, or unset it", payer)
	}
	key, secret := getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_SECRET_ACCESS_KEY")
	switch {
	case key != "" && secret != "":
		a.key, a.secret, a.token = key, secret, getenv("AWS_SESSION_TOKEN")
		a.source = "the credentials in AWS_ACCESS_KEY_ID"
	case key != "" || secret != "":
		return a, param.Errorf(param.Invalid, "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both, or neither")
	default:
		err = a.use(p, getenv)
	}
	return a, err
}

// awsProfile is a named profile of the AWS credentials and config files. It is read here for its region
// and endpoints, because the SDK silently skips unreadable files and sections with quoted names.
type awsProfile struct {
	name                          string
	named                         bool // by the user
	credentials, config, services configSection
	credentialsFile, configFile   string
}

func readProfile(getenv func(string) string) (*awsProfile, error) {
	p := &awsProfile{name: cmp.Or(getenv("AWS_PROFILE"), getenv("AWS_DEFAULT_PROFILE"))}
	if p.named = p.name != ""; !p.named {
		p.name = "default"
	}
	home := cmp.Or(getenv("HOME"), getenv("USERPROFILE"))
	p.credentialsFile = cmp.Or(getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(home, ".aws", "credentials"))
	p.configFile = cmp.Or(getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config"))
	credentials, err := readSections(p.credentialsFile)
	if err != nil {
		return nil, err
	}
	config, err := readSections(p.configFile)
	if err != nil {
		return nil, err
	}
	p.credentials = credentials[p.name]
	if p.config = sectionOf(config, "profile", p.name); p.config == nil && p.name == "default" {
		p.config = config[p.name]
	}
	p.services = sectionOf(config, "services", p.setting("services"))
	return p, nil
}

// setting returns a value of the profile. The credentials file wins, as in the AWS CLI.
func (p *awsProfile) setting(key string) string { return cmp.Or(p.credentials[key], p.config[key]) }

// configSection holds the settings of one section. Nested settings have dotted names.
type configSection map[string]string

// maxConfig bounds the size of an AWS config or credentials file.
const maxConfig = 1 << 20

// readSections reads a file of profiles; one that does not exist has none.
func readSections(name string) (map[string]configSection, error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, param.Errorf(param.Invalid, "credentials for AWS: %w", err)
	}
	defer f.Close()
	sections, err := parseSections(io.LimitReader(f, maxConfig))
	if err != nil {
		return nil, param.Errorf(param.Invalid, "credentials for AWS: read %s: %w", name, err)
	}
	return sections, nil
}

// parseSections parses the INI format of AWS: sections, keys, indented subkeys and comments. Like the AWS CLI, it
// ignores other lines.
func parseSections(r io.Reader) (map[string]configSection, error) {
	sections := map[string]configSection{}
	var section configSection
	var parent string // the last key, if it has no value
	var parentIndent int
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		line := strings.TrimRight(lines.Text(), " \t\r")
		text := strings.TrimLeft(line, " \t")
		if text == "" || text[0] == '#' || text[0] == ';' {
			continue
		}
		if name, ok := heading(text); ok {
			if section = sections[name]; section == nil {
				section = configSection{}
				sections[name] = section
			}
			parent = ""
			continue
		}
		key, value, found := strings.Cut(text, "=")
		key = strings.ToLower(strings.TrimSpace(key))
		if !found || section == nil {
			continue
		}
		switch indent := len(line) - len(text); {
		case parent != "" && indent > parentIndent:
			key = parent + "." + key
		case value == "":
			parent, parentIndent = key, indent
		default:
			parent = ""
		}
		section[key] = strings.TrimSpace(value)
	}
	return sections, lines.Err()
}

// heading returns the name in "[name]".
func heading(text string) (string, bool) {
	text, opened := strings.CutPrefix(text, "[")
	text, _, closed := strings.Cut(text, "]")
	return strings.TrimSpace(text), opened && closed
}

// sectionOf returns the section "[kind name]" of a config file. The tools of Amazon put
// names with spaces in quotes there.
func sectionOf(of map[string]configSection, kind, name string) configSection {
	for _, title := range slices.Sorted(maps.Keys(of)) {
		if rest, ok := strings.CutPrefix(title, kind); ok && strings.TrimLeft(rest, " \t") != rest && unquoted(strings.TrimSpace(rest)) == name {
			return of[title]
		}
	}
	return nil
}

// unquoted removes shell quotes.
func unquoted(text string) string {
	var b strings.Builder
	for text != "" {
		if c := text[0]; c == '\'' || c == '"' {
			if inner, rest, closed := strings.Cut(text[1:], string(c)); closed {
				b.WriteString(inner)
				text = rest
				continue
			}
		}
		b.WriteByte(text[0])
		text = text[1:]
	}
	return b.String()
}
