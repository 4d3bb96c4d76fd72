package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"

	"parley/internal/param"
)

// chainTimeout bounds the search for credentials, which may start a program or ask a server.
const chainTimeout = 30 * time.Second

// usesInstanceMetadata reports whether credentials may come from the EC2 instance metadata service. Unlike in the SDK,
// this is off by default: outside EC2, every read of public data would first wait for that service to time out.
func usesInstanceMetadata(getenv func(string) string) bool {
	disabled := strings.ToLower(getenv("AWS_EC2_METADATA_DISABLED"))
	return disabled == "false" || disabled == "" && getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT") != ""
}

// retrieve runs the credential chain of the AWS SDK: web identity, the profile (keys, role, SSO or process),
// the container's role, and the instance's. It returns no keys if nothing is configured.
func (p *awsProfile) retrieve(getenv func(string) string, region string) (aws.Credentials, error) {
	if strings.ContainsAny(p.name, " \t'\"") { // the SDK does not find such a section
		for _, s := range []configSection{p.credentials, p.config} {
			if c := (aws.Credentials{AccessKeyID: s["aws_access_key_id"], SecretAccessKey: s["aws_secret_access_key"], SessionToken: s["aws_session_token"]}); c.HasKeys() {
				return c, nil
			}
		}
	}
	options := []func(*config.LoadOptions) error{
		config.WithSharedCredentialsFiles([]string{p.credentialsFile}), config.WithSharedConfigFiles([]string{p.configFile}),
		config.WithRegion(cmp.Or(region, "us-east-1")), config.WithLogger(logging.Nop{}),
		config.WithEC2IMDSEndpoint(getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")),
	}
	if p.named {
		options = append(options, config.WithSharedConfigProfile(p.name))
	}
	// A profile whose credential_source is the instance also enables the metadata service.
	instance := usesInstanceMetadata(getenv) || p.config["credential_source"] == "Ec2InstanceMetadata"
	if !instance {
		options = append(options, config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	}
	ctx, cancel := context.WithTimeout(context.Background(), chainTimeout)
	defer cancel()
	c, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil || !instance && aws.IsCredentialsProvider(c.Credentials, (*ec2rolecreds.Provider)(nil)) {
		return aws.Credentials{}, err
	}
	return c.Credentials.Retrieve(ctx)
}

// chainError returns the text of an error of the chain, without the output of a credential_process.
func chainError(err error) string {
	text, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "failed to refresh cached credentials, "), "process output")
	return strings.Join(strings.Fields(text), " ")
}

// isOutage reports whether the chain has failed because a server was down, slow or throttling.
func isOutage(err error) bool {
	var untrusted *tls.CertificateVerificationError
	return err != nil && !errors.As(err, &untrusted) &&
		retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err).Bool()
}

// use takes the credentials that the chain finds. Without any, requests are anonymous, unless the user has
// named a profile.
func (a *awsAccount) use(p *awsProfile, getenv func(string) string) error {
	if p.named && p.credentials == nil && p.config == nil {
		return param.Errorf(param.Invalid, "AWS_PROFILE names the profile %q, which is in neither ~/.aws/credentials nor ~/.aws/config: correct it", p.name)
	}
	c, err := p.retrieve(getenv, a.region)
	switch {
	case err == nil && c.HasKeys():
		a.key, a.secret, a.token, a.renewable = c.AccessKeyID, c.SecretAccessKey, c.SessionToken, true
		a.source = "the credentials of the profile " + p.name
		if p.credentials == nil && p.config == nil {
			a.source = "the credentials of the IAM role"
		}
		if c.CanExpire {
			a.expires = c.Expires
		}
	case isOutage(err):
		a.source, a.renewable = "an anonymous request", true
		return param.Errorf(param.Retryable, "the service that issues AWS credentials is unavailable: %s", chainError(err))
	case p.named && err != nil:
		return param.Errorf(param.Invalid, "the profile %q of AWS_PROFILE gives no credentials: correct it, or log in with aws sso login (%s)", p.name, chainError(err))
	case p.named:
		return param.Errorf(param.Invalid, "the profile %q of AWS_PROFILE has no aws_access_key_id and aws_secret_access_key, and no role, SSO session or credential_process: add one of them, or set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN", p.name)
	case err != nil: // public data can still be read, and the next try may succeed
		a.source, a.renewable = "an anonymous request (no credentials could be obtained: "+chainError(err)+")", true
	default:
		a.source = "an anonymous request (there are no credentials in AWS_ACCESS_KEY_ID or the profile " + p.name + ")"
	}
	return nil
}

// AWSLogin is the region, the endpoint and the credentials of an AWS service, found as those of S3 are. It
// is an aws.CredentialsProvider, and safe for concurrent use.
type AWSLogin struct {
	Region   string      // empty if not given
	Endpoint string      // empty for Amazon
	tls      *tls.Config // nil without a CA bundle
	keys     *awsCredentials
}

// NewAWSLogin returns the login for a service, such as "kinesis". Errors are Invalid.
func NewAWSLogin(getenv func(string) string, service string) (*AWSLogin, error) {
	a, err := readAWSAccount(getenv, service)
	if err != nil && param.KindOf(err) != param.Retryable {
		return nil, err
	}
	l := &AWSLogin{Region: a.region, Endpoint: a.endpoint, keys: newAWSCredentials(getenv, a)}
	l.keys.mu.failure = err
	l.tls, err = readCABundle(getenv)
	return l, err
}

// Trust makes a transport that is not in use yet accept the certificates of the account's CA bundle.
func (l *AWSLogin) Trust(t *IdleTimeoutTransport) { t.pool.TLSClientConfig = l.tls }

// readCABundle returns a configuration that trusts the account's CA bundle besides the system's roots, or nil.
func readCABundle(getenv func(string) string) (*tls.Config, error) {
	p, err := readProfile(getenv)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(getenv("AWS_CA_BUNDLE"), p.setting("ca_bundle"))
	if name == "" {
		return nil, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	text, _ := os.ReadFile(name) // a job that needs none of its certificates runs; others report an unknown authority
	roots.AppendCertsFromPEM(text)
	return &tls.Config{RootCAs: roots}, nil
}

// Retrieve returns the current credentials. Without any, the error is Retryable during an outage, and else Invalid.
func (l *AWSLogin) Retrieve(context.Context) (aws.Credentials, error) {
	l.keys.current(l.keys.IsExpired() || l.keys.failure() != nil)
	if err := l.keys.failure(); err != nil {
		return aws.Credentials{}, err
	}
	a := l.keys.current(false) // another call may have obtained them
	if a.key == "" {
		return aws.Credentials{}, param.Errorf(param.Invalid, "AWS does not accept %s: set AWS_PROFILE, or on EC2 AWS_EC2_METADATA_DISABLED=false", a.source)
	}
	return aws.Credentials{AccessKeyID: a.key, SecretAccessKey: a.secret, SessionToken: a.token}, nil
}

// Rejected reloads credentials that a server has rejected. It says where they are from, and whether others
// may be there later.
func (l *AWSLogin) Rejected() (source string, renewable bool) {
	a := l.keys.current(true)
	return a.source, a.renewable
}
