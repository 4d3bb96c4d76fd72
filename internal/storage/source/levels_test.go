package source

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/storage/partition"
)

// partitioned has enough directories for several pages of a fake store.
var partitioned = []string{
	"t/dt=2026-03-01/h=0/a.csv", "t/dt=2026-03-02/h=0/a.csv", "t/dt=2026-03-03/h=0/a.csv", "t/dt=2026-03-03/h=1/a.csv",
	"t/dt=2026-03-03/h=1/b.csv", "t/dt=2026-03-03/h=1/_SUCCESS", "t/dt=2026-03-03/_temporary/h=1/a.csv",
	"t/dt=2026-03-04/h=1/a.csv", "t/dt=2026-03-05/h=1/a.csv", "t/_SUCCESS",
}

const partitionedWhere = "dt = '2026-03-03' and h = 1 and price > 0"

// checkSelected lists the keys of partitioned that partitionedWhere selects, by several URLs.
func checkSelected(t *testing.T, r *Remote, bucket string) {
	t.Helper()
	for _, key := range []string{"t/", "t/*/*/*.csv", "t/dt=*/h=?/*"} {
		selected := partition.NewSelector(partition.Rules{Where: partitionedWhere})
		objects, err := r.ListPartitions(t.Context(), bucket+key, selected)
		var got []string
		for _, o := range objects {
			got = append(got, strings.TrimPrefix(o.Name, bucket))
		}
		if want := partitioned[3:5]; !slices.Equal(got, want) || err != nil {
			t.Errorf("%s%s: got %q, want %q: %v", bucket, key, got, want, err)
		}
	}
}

// checkNotBelowExcluded fails if a request names a directory that partitionedWhere excludes, or lists all levels.
func checkNotBelowExcluded(t *testing.T, request *url.URL) {
	t.Helper()
	query := request.Query()
	if query.Has("prefix") && query.Get("delimiter") != "/" {
		t.Errorf("%s lists all levels", request)
	}
	if excluded.MatchString(request.Path + " " + query.Get("prefix")) {
		t.Errorf("%s goes below an excluded directory", request)
	}
}

var excluded = regexp.MustCompile(`dt=2026-03-0[^3]|h=0`)

func TestNoRequestGoesBelowExcludedDirectories(t *testing.T) {
	s3, r := newFakeS3(t, slices.Clone(partitioned)...)
	checkSelected(t, r, "s3://bucket/")
	s3.mu.Lock()
	defer s3.mu.Unlock()
	for _, request := range s3.mu.requests {
		_, address, _ := strings.Cut(request, " ")
		parsed, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		checkNotBelowExcluded(t, parsed)
	}
	others := newFakeStore(t, partitioned...)
	for bucket, r := range remotes(t, others) {
		checkSelected(t, r, bucket)
	}
	for _, request := range others.requests() {
		checkNotBelowExcluded(t, request.URL)
	}
}

func TestRealStoresSelectPartitions(t *testing.T) {
	for scheme, s := range realStores(t) {
		t.Run(scheme, func(t *testing.T) {
			for _, key := range partitioned {
				s.put(key, []byte("data"))
			}
			checkSelected(t, s.remote, s.bucket)
		})
	}
}

// TestSelectedPartitionsAreChecked: listing by levels notices what a listing of all keys does.
func TestSelectedPartitionsAreChecked(t *testing.T) {
	selected := partition.NewSelector(partition.Rules{Where: "d = 1"})
	for _, c := range []struct{ extra, url, want string }{
		{"t/x/_delta_log/0.json", "t/", "Delta format"},
		{"t/x/_delta_log/0.json", "t/*/*/*.csv", "Delta format"},
		{"t/x/metadata/v1.metadata.json", "t/*/d=*/*.csv", "Iceberg format"},
		{"t/x/d=1/_unfinished", "t/", "is incomplete"},
		{"t/x/d=2/_unfinished", "t/", ""},
		{"t/x/d=2/a.csv", "t/x/d=1", ""}, // a partition needs no slash
	} {
		store := newFakeStore(t, "t/x/d=1/a.csv", c.extra)
		objects, err := remotes(t, store)["gs://bucket/"].ListPartitions(t.Context(), "gs://bucket/"+c.url, selected)
		if c.want == "" && (err != nil || len(objects) != 1) ||
			c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s with %s: %v, %v", c.url, c.extra, objects, err)
		}
	}
}
