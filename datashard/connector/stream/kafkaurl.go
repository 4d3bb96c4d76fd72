package stream

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"parley/internal/param"
)

// kafkaURL is kafka://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]…]/TOPIC[?OPTIONS].
type kafkaURL struct {
	name           string // without user, password and options
	brokers        []string
	topic          string
	user, password string
	options        url.Values
}

const kafkaPattern = `^kafka://(?:([^:@/?]*)(?::([^@/?]*))?@)?((?:(?:[\w.-]+|\[[0-9a-fA-F:.]+\])(?::\d+)?,?)+)/([\w.-]+)/?(?:\?(.*))?$`

func parseKafkaURL(text string) (u kafkaURL, err error) {
	malformed := param.Errorf(param.Invalid, "the Kafka URL is malformed: write kafka://HOST:9092/TOPIC, and percent-encode @, / and ? in a password")
	m := regexp.MustCompile(kafkaPattern).FindStringSubmatch(text)
	if m == nil {
		return u, malformed
	}
	u = kafkaURL{name: "kafka://" + m[3] + "/" + m[4], brokers: strings.Split(strings.TrimSuffix(m[3], ","), ","), topic: m[4]}
	if u.user, err = url.PathUnescape(m[1]); err == nil {
		u.password, err = url.PathUnescape(m[2])
	}
	if err != nil {
		return u, malformed
	}
	u.options, err = parseOptions(u.name, m[5], "ca", "cert", "key", "registry", "sasl", "tls")
	return u, err
}

// parseOptions parses the query of a URL, which may have the known options.
func parseOptions(name, query string, known ...string) (url.Values, error) {
	options, err := url.ParseQuery(query)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: the options after ? are malformed: write NAME=VALUE&NAME=VALUE, and percent-encode the values", name)
	}
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains(known, key) {
			return nil, param.Errorf(param.Invalid, "%s: unknown option %.20q: the options are %s", name, key, strings.Join(known, ", "))
		}
	}
	return options, nil
}

// mechanisms returns the SASL mechanisms, of which the client uses the first that the broker offers.
func (u *kafkaURL) mechanisms(getenv func(string) string) ([]sasl.Mechanism, error) {
	name := strings.ToUpper(u.options.Get("sasl"))
	if u.user == "" && name == "" {
		return nil, nil
	}
	u.user = cmp.Or(u.user, getenv("KAFKA_USERNAME"))
	password := cmp.Or(u.password, getenv("KAFKA_PASSWORD"))
	if u.user == "" || password == "" {
		return nil, param.Errorf(param.Invalid, "%s: SASL needs a user and a password: write kafka://USER@HOST/TOPIC or set KAFKA_USERNAME, and set KAFKA_PASSWORD", u.name)
	}
	auth := scram.Auth{User: u.user, Pass: password}
	all := []sasl.Mechanism{auth.AsSha512Mechanism(), auth.AsSha256Mechanism(), plain.Auth{User: u.user, Pass: password}.AsMechanism()}
	if all = slices.DeleteFunc(all, func(m sasl.Mechanism) bool { return name != "" && m.Name() != name }); len(all) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: unsupported SASL mechanism %.20q: set sasl to plain, scram-sha-256 or scram-sha-512", u.name, name)
	}
	return all, nil
}

func (u *kafkaURL) hasTLSOption() bool {
	return u.options.Get("tls") != "" || u.options.Has("ca") || u.options.Has("cert")
}

// tlsConfig returns nil without TLS.
func (u *kafkaURL) tlsConfig(getenv func(string) string) (*tls.Config, error) {
	file := func(option string) string {
		return cmp.Or(u.options.Get(option), getenv("KAFKA_"+strings.ToUpper(option)+"_FILE"))
	}
	implied := u.hasTLSOption() || file("ca") != "" || file("cert") != ""
	on, err := strconv.ParseBool(cmp.Or(u.options.Get("tls"), strconv.FormatBool(implied)))
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: the option tls must be true or false", u.name)
	}
	if !on {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := file("ca"); ca != "" {
		pem, err := os.ReadFile(ca)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: the CA certificate: %w", u.name, err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, param.Errorf(param.Invalid, "%s: %s has no CA certificate in the PEM format: give another file", u.name, ca)
		}
	}
	if cert := file("cert"); cert != "" {
		load := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { // for each connection, since it may be rotated
			pair, err := tls.LoadX509KeyPair(cert, cmp.Or(file("key"), cert))
			return &pair, err
		}
		if _, err := load(nil); err != nil {
			return nil, param.Errorf(param.Invalid, "%s: the client certificate: %w", u.name, err)
		}
		config.GetClientCertificate = load
	}
	return config, nil
}
