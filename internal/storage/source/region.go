package source

import (
	"github.com/minio/minio-go/v7"

	"parley/internal/param"
)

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
