package source

import (
	"errors"
	"net/url"
	"regexp"
	"sync"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// schemeInfo describes the URLs of one kind of listable store.
type schemeInfo struct {
	noun, example, key string // of a bucket and of a key in it, for messages
	login              string // where credentials come from
	check              func(bucket string) error
	make               func(*Remote) (listableStore, error)
}

// buckets maps URL schemes to their kinds of store.
var buckets map[string]*schemeInfo

func init() { // avoids an initialization cycle
	hdfsLogin := "the user name comes from HADOOP_USER_NAME"
	buckets = map[string]*schemeInfo{
		"s3": {"bucket", "bucket", "key", "S3 credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or from AWS_PROFILE", s3utils.CheckValidBucketName,
			func(r *Remote) (listableStore, error) { return newS3Store(r.options.Getenv, r.s3) }},
		"gs": {"bucket", "bucket", "key", "Google credentials come from GOOGLE_APPLICATION_CREDENTIALS or from gcloud", named(googleName),
			func(r *Remote) (listableStore, error) { return newGoogleStore(r.options.Getenv, r.transport.bounded()) }},
		"az": {"container", "container", "path", "the account comes from AZURE_STORAGE_ACCOUNT, with AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN", named(azureName),
			func(r *Remote) (listableStore, error) { return newAzureStore(r.options.Getenv, r.transport.bounded()) }},
		"webhdfs": {"namenode", "namenode:9870", "path", hdfsLogin, isHost,
			func(r *Remote) (listableStore, error) { return newWebHDFS(r.options.Getenv, r.transport), nil }},
		"hdfs": {"namenode", "namenode:8020", "path", hdfsLogin, isHost,
			func(r *Remote) (listableStore, error) { return newNativeHDFS(r.options.Getenv, r.options.Timeout) }},
	}
}

// These are the names that Google and Azure allow.
var (
	googleName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`) })
	azureName  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\$root|\$web|\$logs|[a-z0-9](-?[a-z0-9]){2,62})$`) })
)

func named(pattern func() *regexp.Regexp) func(string) error {
	return func(name string) error {
		if !pattern().MatchString(name) {
			return errors.New("names have at least 3 characters: lowercase letters, digits and dashes")
		}
		return nil
	}
}

// isHost checks the address of a namenode, of which the port may be left out.
func isHost(address string) error {
	u, err := url.Parse("http://" + address)
	if err != nil || u.Hostname() == "" || u.Host != address {
		return errors.New("it is not of the form host:port")
	}
	return nil
}
