package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"parley/internal/param"
)

// s3Store reads and writes s3:// URLs.
type s3Store struct {
	options minio.Options
	host    string
	login   *awsCredentials
	payer   string // the value of x-amz-request-payer, or empty
	writing minio.PutObjectOptions
	// beganInOutage says that no credentials could be obtained at first.
	beganInOutage bool
	// elsewhere has the clients of buckets outside the configured region.
	elsewhere sync.Map    // from the name of a bucket to its *minio.Core
	client    *minio.Core // of all other buckets
}

func newS3Store(getenv func(string) string, transport *IdleTimeoutTransport) (*s3Store, error) {
	l, err := NewAWSLogin(getenv, "s3")
	if err != nil {
		return nil, err
	}
	l.Trust(transport)
	a := l.keys.current(false)
	host, secure, err := a.host()
	if err != nil {
		return nil, err
	}
	s := &s3Store{login: l.keys, beganInOutage: l.keys.failure() != nil, payer: a.payer, host: host, options: minio.Options{
		Creds:      credentials.New(l.keys),
		Secure:     secure,
		Transport:  &transientTransport{transport},
		Region:     a.region, // if empty, each bucket is asked for its own
		MaxRetries: 1,        // this package does the retries
	}}
	if s.client, err = minio.NewCore(host, &s.options); err != nil {
		return nil, param.Errorf(param.Invalid, "the S3 endpoint %s is invalid: %w: correct AWS_ENDPOINT_URL", host, redact(err))
	}
	s.writing.ServerSideEncryption, err = encryptionOf(getenv)
	return s, err
}

// encryptionOf returns the server-side encryption that uploads ask for, or nil for the bucket's default.
func encryptionOf(getenv func(string) string) (encrypt.ServerSide, error) {
	kind := getenv("AWS_SERVER_SIDE_ENCRYPTION")
	switch key := getenv("AWS_SSE_KMS_KEY_ID"); {
	case kind == "" && key == "":
		return nil, nil
	case kind == "AES256" && key == "":
		return encrypt.NewSSE(), nil
	case kind == "aws:kms" || kind == "":
		return encrypt.NewSSEKMS(key, nil)
	}
	return nil, param.Errorf(param.Invalid, "AWS_SERVER_SIDE_ENCRYPTION is %q: set it to aws:kms, or to AES256 without AWS_SSE_KMS_KEY_ID", kind)
}

// host returns the host of the endpoint, and whether it speaks TLS.
func (a awsAccount) host() (host string, secure bool, err error) {
	if a.endpoint == "" {
		return "s3.amazonaws.com", true, nil
	}
	u, err := url.Parse(a.endpoint)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" ||
		u.Scheme != "http" && u.Scheme != "https" {
		return "", false, param.Errorf(param.Invalid, "the S3 endpoint (AWS_ENDPOINT_URL, or endpoint_url in ~/.aws/config) is not of the form https://host:port: correct it")
	}
	return u.Host, u.Scheme == "https", nil
}

func (s *s3Store) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	o := s.reading()
	o.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	if tag != "" {
		o.Set("If-Match", tag)
	}
	body, _, header, err := s.of(at.bucket).GetObject(ctx, at.bucket, at.key, o)
	if err == nil {
		return newRangeResponse(at.name, header, body)
	}
	var refusal minio.ErrorResponse
	if errors.As(err, &refusal) && refusal.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return s.empty(ctx, at)
	}
	return nil, s.explain(at, err)
}

// maxPage bounds what a pager returns at once.
const maxPage = 1000

func (s *s3Store) pages(at location, prefix string, deep bool) listPager {
	if strings.HasSuffix(at.bucket, "--x-s3") {
		return s.directoryPages(at, prefix, deep)
	}
	last := ""
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		o := minio.ListObjectsOptions{Prefix: prefix, Recursive: deep, StartAfter: last}
		if s.payer != "" {
			o.Set(payerHeader, s.payer)
		}
		for info := range s.of(at.bucket).ListObjectsIter(ctx, at.bucket, o) {
			if info.Err != nil {
				return found, true, s.explain(at, info.Err)
			}
			last = max(last, info.Key)
			found = append(found, listEntry{key: info.Key, size: info.Size, tag: quoted(info.ETag), modified: info.LastModified})
			// Within a page the prefixes follow the keys, so a listing with a delimiter cannot be resumed halfway.
			if deep && len(found) == maxPage || len(found) > maxListed {
				return found, true, nil
			}
		}
		return found, false, context.Cause(ctx) // cancellation ends the iterator without an error
	}
}

// directoryPages lists a directory bucket, which takes only prefixes that end with a slash. Its keys come in no
// order, so a listing that fails starts over.
func (s *s3Store) directoryPages(at location, prefix string, deep bool) listPager {
	o := minio.ListObjectsOptions{Prefix: prefix[:strings.LastIndexByte(prefix, '/')+1], Recursive: deep}
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		for info := range s.of(at.bucket).ListObjectsIter(ctx, at.bucket, o) {
			if info.Err != nil {
				return nil, true, s.explain(at, info.Err)
			}
			if strings.HasPrefix(info.Key, prefix) && len(found) <= maxListed { // the caller rejects more
				found = append(found, listEntry{key: info.Key, size: info.Size, tag: quoted(info.ETag), modified: info.LastModified})
			}
		}
		return found, false, context.Cause(ctx)
	}
}

// empty builds the response for an unsatisfiable range.
func (s *s3Store) empty(ctx context.Context, at location) (*rangeResponse, error) {
	info, err := s.of(at.bucket).StatObject(ctx, at.bucket, at.key, s.reading())
	if err != nil {
		return nil, s.explain(at, err)
	}
	return &rangeResponse{body: http.NoBody, first: -1, last: -1, total: info.Size, tag: quoted(info.ETag)}, nil
}

// quoted returns an ETag as HTTP writes it, or "" if the server has sent none.
func quoted(tag string) string {
	if tag == "" {
		return ""
	}
	return `"` + tag + `"`
}

// explain turns an error of the client into one that is transient or final, and
// says what to do. It returns nil for nil.
func (s *s3Store) explain(at location, err error) error {
	if err == nil {
		return nil
	}
	var refusal minio.ErrorResponse
	if !errors.As(err, &refusal) {
		return classifyConnError(at.name, err)
	}
	switch refusal.Code {
	case minio.NoSuchBucket:
		return missing("%s: there is no bucket %q: correct the URL, or AWS_ENDPOINT_URL if it is elsewhere", at.name, at.bucket)
	case minio.NoSuchKey:
		return missing("%s: there is no such key: correct the URL; to read everything under a prefix, end it with /", at.name)
	case minio.InvalidBucketName, minio.XMinioInvalidObjectName:
		return param.Errorf(param.Invalid, "%s: not a valid S3 name: %s", at.name, refusal.Message)
	case minio.PreconditionFailed:
		return retagged(at.name, "another version", "a new one")
	case "SlowDown", "ServiceUnavailable", "Throttling", "ThrottlingException", "RequestThrottled", "RequestLimitExceeded":
		return &transientError{busy: true, err: param.Errorf(param.Retryable, "the server returned %s", refusal.Code)}
	case "RequestTimeout", "InternalError":
		return &transientError{err: param.Errorf(param.Retryable, "the server returned %s", refusal.Code)}
	case expiredToken, "TokenRefreshRequired", "InvalidToken", "InvalidAccessKeyId":
		return s.explainExpired(at, refusal)
	case "InvalidObjectState":
		return param.Errorf(param.Invalid, "%s: the object is in the archive tier: restore it first", at.name)
	}
	return s.explainStatus(at, refusal)
}

// explainStatus is explain for errors that are identified by their HTTP status.
func (s *s3Store) explainStatus(at location, r minio.ErrorResponse) error {
	if err := transientStatus(r.StatusCode, nil); err != nil {
		return err
	}
	switch {
	case r.Region != "" && (r.StatusCode/100 == 3 || r.Code == minio.AuthorizationHeaderMalformed || r.Code == minio.InvalidRegion):
		return s.moved(at, r.Region)
	case r.StatusCode == http.StatusForbidden || r.StatusCode == http.StatusUnauthorized:
		return s.explainDenied(at, r)
	}
	return param.Errorf(param.Invalid, "%s: the server rejected the request (%d %s): %.200q", at.name, r.StatusCode, r.Code, r.Message)
}

// denied says that the credentials are not enough.
func (s *s3Store) denied(at location, r minio.ErrorResponse) error {
	source := s.login.current(false).source
	pay := ""
	if r.StatusCode == http.StatusForbidden && s.payer == "" {
		pay = "; if it is a Requester Pays bucket, set AWS_REQUEST_PAYER=requester"
	}
	return param.Errorf(param.Invalid, "%s: the server denies access (%d %s) to %s: check the credentials and their permissions%s", at.name, r.StatusCode, r.Code, source, pay)
}

// of returns the client for a bucket's region.
func (s *s3Store) of(bucket string) *minio.Core {
	if c, ok := s.elsewhere.Load(bucket); ok {
		return c.(*minio.Core)
	}
	return s.client
}

// moved records a bucket's region, and returns an error that causes an immediate retry there.
func (s *s3Store) moved(at location, region string) error {
	options := s.options
	options.Region = region
	c, err := minio.NewCore(s.host, &options)
	if err != nil {
		return param.Errorf(param.Invalid, "%s: the bucket is in the region %q: %w", at.name, region, redact(err))
	}
	s.elsewhere.Store(at.bucket, c)
	return &transientError{now: true, err: param.Errorf(param.Invalid, "%s: the server reports that the bucket is in the region %s, but rejects requests for that region too: correct AWS_REGION or AWS_ENDPOINT_URL", at.name, region)}
}

// payerHeader says who pays for a request.
const payerHeader = "x-amz-request-payer"

// reading returns the options of requests that read an object.
func (s *s3Store) reading() (o minio.GetObjectOptions) {
	if s.payer != "" {
		o.Set(payerHeader, s.payer)
	}
	return o
}
