package datashard

import (
	"context"
	"strings"
	"testing"

	"parley/datashard/connector/objectstore"
)

// signedBucket is a bucket that has its files only for the URLs with a password and a signature.
type signedBucket struct{ bucket }

func (b signedBucket) List(ctx context.Context, url string) ([]objectstore.Object, error) {
	name := strings.TrimSuffix(strings.TrimPrefix(url, "https://me:secret@bucket/"), "?sig=secret")
	return b.bucket.List(ctx, "https://bucket/"+name)
}

func TestErrorsHaveNoSecrets(t *testing.T) {
	for _, text := range []string{"", "a,b\n1,2\n"} {
		source := Source{Path: "https://me:secret@bucket/rows.csv?sig=secret", Format: "csv", Spec: label(numberX)}
		d, err := Open(t.Context(), source, Options{Remote: signedBucket{bucket(folder(t, "rows.csv", text))}})
		if err == nil {
			d.Close()
			t.Fatalf("%q is accepted", text)
		}
		if got := err.Error(); strings.Contains(got, "secret") || !strings.Contains(got, "bucket/rows.csv") || strings.Contains(got, "not exist") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
