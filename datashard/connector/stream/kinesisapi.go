package stream

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"parley/datashard/connector/store"
	"parley/internal/param"
	"parley/internal/storage/source"
)

// kinesisAPI calls the four operations of Kinesis that reading needs, with the credentials and the signer of
// the AWS SDK. The SDK's generated client would add 2 MB to the binary, and a millisecond to each start.
type kinesisAPI struct {
	name             string // of the stream, as a URL without options
	endpoint, region string
	arn              string // if set, requests name the stream by it, as other accounts must
	login            *source.AWSLogin
	signer           *signer.Signer
	http             http.Client
}

// kinesisRequest has the parameters of all four operations.
type kinesisRequest struct {
	StreamName             string    `json:",omitempty"`
	StreamARN              string    `json:",omitempty"`
	NextToken              string    `json:",omitempty"`
	ShardID                string    `json:"ShardId,omitempty"`
	ShardIteratorType      string    `json:",omitempty"`
	StartingSequenceNumber string    `json:",omitempty"`
	Timestamp              epochTime `json:",omitempty"`
	ShardIterator          string    `json:",omitempty"`
	Limit                  int64     `json:",omitempty"`
}

// kinesisResponse has the results of all four operations.
type kinesisResponse struct {
	StreamDescriptionSummary streamSummary
	Shards                   []shard
	NextToken                string
	ShardIterator            string
	Records                  []kinesisRecord
	NextShardIterator        string // empty at the end of a closed shard
	MillisBehindLatest       int64

	Fault   string `json:"__type"`
	Message string

	date time.Time // of the server, in whole seconds; zero if unknown
}

// epochTime is in seconds since 1970.
type epochTime float64

func (t epochTime) millis() int64 { return int64(math.Round(float64(t) * 1000)) }

type streamSummary struct {
	StreamCreationTimestamp epochTime
	RetentionPeriodHours    int64
}

func (s streamSummary) retention() time.Duration {
	return time.Duration(s.RetentionPeriodHours) * time.Hour
}

type shard struct {
	ID                  string `json:"ShardId"`
	Parent              string `json:"ParentShardId"`
	AdjacentParent      string `json:"AdjacentParentShardId"`
	SequenceNumberRange struct{ EndingSequenceNumber string }
}

func (s *shard) closed() bool { return s.SequenceNumberRange.EndingSequenceNumber != "" }

type kinesisRecord struct {
	SequenceNumber              string
	Data                        []byte
	ApproximateArrivalTimestamp epochTime
}

func newKinesisAPI(c Config, name, region string) (*kinesisAPI, error) {
	login, err := source.NewAWSLogin(c.Getenv, "kinesis")
	if err != nil {
		return nil, err
	}
	a := &kinesisAPI{name: name, endpoint: login.Endpoint, region: cmp.Or(region, login.Region), login: login, signer: signer.NewSigner()}
	transport := source.NewIdleTimeoutTransport(c.Timeout)
	login.Trust(transport)
	a.http.Transport = transport
	a.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	switch {
	case a.endpoint != "":
		a.region = cmp.Or(a.region, "us-east-1")
	case strings.HasPrefix(a.region, "cn-"):
		a.endpoint = "https://kinesis." + a.region + ".amazonaws.com.cn"
	default:
		a.endpoint = "https://kinesis." + a.region + ".amazonaws.com"
	}
	if a.region == "" || strings.Trim(a.region, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return nil, param.Errorf(param.Invalid, "%s: the region is missing or malformed: set AWS_REGION, or add ?region=us-east-1 to the path", name)
	}
	if at, err := url.Parse(a.endpoint); err != nil || at.Host == "" || at.User != nil || at.Scheme != "http" && at.Scheme != "https" {
		return nil, param.Errorf(param.Invalid, "%s: the endpoint (AWS_ENDPOINT_URL_KINESIS or AWS_ENDPOINT_URL) is not of the form https://host:port: correct it", name)
	}
	return a, nil
}

// send calls an operation once. With an error, the response may have a Fault.
func (a *kinesisAPI) send(ctx context.Context, operation string, in kinesisRequest) (out kinesisResponse, err error) {
	const maxResponse = 64 << 20 // 10 MiB of records, in base64
	keys, err := a.login.Retrieve(ctx)
	if err != nil {
		return out, param.Errorf(param.KindOf(err), "%s: %w", a.name, err)
	}
	if a.arn != "" {
		in.StreamName, in.StreamARN = "", a.arn
	}
	body, _ := json.Marshal(in) // plain values
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, a.endpoint, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	request.Header.Set("Content-Type", "application/x-amz-json-1.1")
	request.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	sum := sha256.Sum256(body)
	if err := a.signer.SignHTTP(ctx, keys, request, hex.EncodeToString(sum[:]), "kinesis", a.region, time.Now()); err != nil {
		return out, err
	}
	response, err := a.http.Do(request)
	if err == nil {
		defer response.Body.Close()
		body, err = io.ReadAll(io.LimitReader(response.Body, maxResponse))
	}
	if err != nil {
		return out, param.Errorf(param.Retryable, "%s: Kinesis is unavailable: %w", a.name, store.CauseOf(err))
	}
	if err := json.Unmarshal(body, &out); err == nil && response.StatusCode == http.StatusOK {
		out.date, _ = http.ParseTime(response.Header.Get("Date"))
		return out, nil
	}
	out.Fault = out.Fault[strings.LastIndexByte(out.Fault, '#')+1:] // after its namespace
	return out, a.explain(response, &out)
}

// explain returns the error of a response.
func (a *kinesisAPI) explain(response *http.Response, out *kinesisResponse) error {
	switch out.Fault {
	case "ResourceNotFoundException":
		return param.Errorf(param.Invalid, "%s: there is no such stream in the region %s: correct its name or AWS_REGION (%.200s)", a.name, a.region, out.Message)
	case "ExpiredTokenException", "UnrecognizedClientException", "InvalidSignatureException", "AccessDeniedException":
		from, renewable := a.login.Rejected()
		if renewable && (out.Fault == "ExpiredTokenException" || out.Fault == "UnrecognizedClientException") {
			return param.Errorf(param.Retryable, "%s: %s are no longer valid, and have not been renewed yet (%s)", a.name, from, out.Fault)
		}
		return param.Errorf(param.Invalid, "%s: access is denied (%s) to %s: check them and the clock, and allow DescribeStreamSummary, ListShards, GetShardIterator and GetRecords", a.name, out.Fault, from)
	case "ProvisionedThroughputExceededException", "LimitExceededException", "ThrottlingException", "KMSThrottlingException":
		return param.Errorf(param.Retryable, "%s: Kinesis throttles requests (%s)", a.name, out.Fault)
	case expiredIterator, "ResourceInUseException":
	default:
		if code := response.StatusCode; code < 500 && code != http.StatusTooManyRequests && code != http.StatusRequestTimeout {
			return param.Errorf(param.Invalid, "%s: Kinesis rejected the request, or %s is another service (%.200s)", a.name, a.endpoint, strings.TrimSpace(response.Status+" "+out.Fault+" "+out.Message))
		}
	}
	return param.Errorf(param.Retryable, "%s: Kinesis is unavailable (%.100s)", a.name, cmp.Or(out.Fault, response.Status))
}

const expiredIterator = "ExpiredIteratorException"
