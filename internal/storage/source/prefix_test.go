package source

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"testing"

	"parley/internal/process/panics"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// TestCreate gives each PUT the next of some statuses. The object "there" exists, and "new" does not.
func TestCreate(t *testing.T) {
	for _, c := range []struct {
		why, key, text string
		statuses       []int
		want           error
	}{
		{"a conflict is retried", "new", "", []int{409, 200}, nil},
		{"the object exists", "there", "data of there", []int{412}, fs.ErrExist},
		{"the first attempt has written it", "there", "data of there", []int{500, 412}, nil},
		{"another client has written it meanwhile", "there", "other", []int{500, 412}, fs.ErrExist},
		{"the store has no conditions", "new", "", []int{501, 200}, nil},
		{"the store has no conditions, but the object", "there", "", []int{501}, fs.ErrExist},
	} {
		s3, r := newFakeS3(t, "there")
		puts := 0
		s3.mu.Lock()
		s3.mu.refuse = func(r *http.Request) (int, string) {
			if r.Method != http.MethodPut {
				return 0, ""
			}
			puts++
			if (r.Header.Get("If-None-Match") == "*") != (puts == 1 || c.statuses[0] != 501) {
				t.Errorf("%s: PUT %d has the headers %v", c.why, puts, r.Header)
			}
			return c.statuses[min(puts, len(c.statuses))-1], "Code"
		}
		s3.mu.Unlock()
		err := panics.Must(r.Prefix("s3://bucket")).Create(t.Context(), c.key, func(w io.Writer) error {
			_, err := io.WriteString(w, c.text)
			return err
		})
		s3.mu.Lock()
		if !errors.Is(err, c.want) || puts != len(c.statuses) {
			t.Errorf("%s: %d requests, and the error %v", c.why, puts, err)
		}
		s3.mu.Unlock()
	}
}

func TestListingsSayWhatIsCommitted(t *testing.T) {
	_, r := newFakeS3(t, "t/_SUCCESS", "t/_temporary/0/task/d=4/b.csv", "t/d=1/a.csv", "t/d=2/_SUCCESS", "t/d=2/a.csv",
		"t/d=3/_temporary/0/b.csv", "t/d=3/a.csv", "t/d=4/a.csv")
	want := []datafile.Commit{datafile.Unmarked, datafile.Committed, datafile.Pending, datafile.Pending}
	for _, url := range []string{"s3://bucket/t/", "s3://bucket/t/*/a.csv"} {
		for _, last := range []int{0, 4} {
			objects := panics.Must(r.ListPartitions(t.Context(), url, partition.NewSelector(partition.Rules{Last: last})))
			for i, commit := range want {
				if objects[i].Commit != commit {
					t.Errorf("%s, the last %d: %s has the state %d, want %d", url, last, objects[i].Name, objects[i].Commit, commit)
				}
			}
		}
	}
}
