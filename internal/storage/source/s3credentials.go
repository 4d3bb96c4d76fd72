package source

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"parley/internal/param"
)

// expiredToken is S3's error code for expired session credentials.
const expiredToken = "ExpiredToken"

// credentialsMaxAge is how often credentials are reloaded. A credentials file does not say when its session expires,
// but it is renewed some minutes before that, so this interval picks up the new keys in time.
const credentialsMaxAge = time.Minute

// awsCredentials is the credentials.Provider that signs requests to S3. It reloads the credentials
// while the process runs, since their files may be renewed.
type awsCredentials struct {
	getenv func(string) string
	used   atomic.Bool
	mu     struct {
		sync.Mutex
		account awsAccount
		read    time.Time
		failure error // why there have been no keys yet, if there should be
	}
}

func newAWSCredentials(getenv func(string) string, a awsAccount) *awsCredentials {
	l := &awsCredentials{getenv: getenv}
	l.mu.account, l.mu.read = a, time.Now()
	return l
}

func (l *awsCredentials) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.failure
}

// IsExpired reports whether the keys are to be read again.
func (l *awsCredentials) IsExpired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	const early = 5 * time.Minute
	expires := l.mu.account.expires
	return time.Since(l.mu.read) > credentialsMaxAge && (expires.IsZero() || time.Until(expires) < early)
}

// current returns the credentials, after reading them again if reload is set. If that finds no keys, the earlier ones
// are kept, since the file may be half written.
func (l *awsCredentials) current(reload bool) awsAccount {
	var a awsAccount
	var err error
	if reload {
		a, err = readAWSAccount(l.getenv, "s3") // the keys are those of all services
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.key != "" || reload && l.mu.failure != nil {
		l.mu.account, l.mu.failure = a, err
	}
	if reload {
		l.mu.read = time.Now()
	}
	return l.mu.account
}

// RetrieveWithCredContext returns the credentials, reloading them unless they are fresh and unused.
func (l *awsCredentials) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	a := l.current(l.used.Swap(true) || l.IsExpired())
	if a.key == "" {
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	return credentials.Value{AccessKeyID: a.key, SecretAccessKey: a.secret, SessionToken: a.token, SignerType: credentials.SignatureV4}, nil
}

// Retrieve implements the rest of credentials.Provider.
func (l *awsCredentials) Retrieve() (credentials.Value, error) { return l.RetrieveWithCredContext(nil) }

// explainExpired handles rejected credentials. Renewable ones are reloaded, and an expired session is given time to be renewed.
func (s *s3Store) explainExpired(at location, r minio.ErrorResponse) error {
	a := s.login.current(false)
	switch {
	case a.renewable && r.Code == expiredToken:
		s.options.Creds.Expire()
		return &transientError{busy: true, err: param.Errorf(param.Retryable, "the session of %s has expired, and they have not been renewed yet (%d %s)", a.source, r.StatusCode, r.Code)}
	case a.renewable: // they may just be wrong, so do not wait
		s.options.Creds.Expire()
		return &transientError{now: true, err: s.denied(at, r)}
	case r.Code == expiredToken:
		return param.Errorf(param.Invalid, "%s: the session of %s has expired (%d %s): log in and restart this process, or use a profile, which is reloaded", at.name, a.source, r.StatusCode, r.Code)
	}
	return s.denied(at, r)
}

// explainDenied waits for credentials if the request was anonymous because of an outage. Public data needs none.
func (s *s3Store) explainDenied(at location, r minio.ErrorResponse) error {
	switch err := s.login.failure(); {
	case param.KindOf(err) == param.Retryable:
		s.options.Creds.Expire()
		return &transientError{busy: true, err: err}
	case err != nil:
		return err
	case s.beganInOutage: // the keys may have come while the request was under way
		return &transientError{now: true, err: s.denied(at, r)}
	}
	return s.denied(at, r)
}
