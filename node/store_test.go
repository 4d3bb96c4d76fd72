package node

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/net/rpc"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// storeWaitWatcher notes whether the status of a job says that it waits for a store.
type storeWaitWatcher struct {
	recordingWatcher
	why string
}

func (w *storeWaitWatcher) Status(s *parleyv1.JobStatus) {
	if s.GetStore() != "" {
		w.why = s.GetWhy()
	}
	w.recordingWatcher.Status(s)
}

// TestStoresThatHaveJobsWait: while a job reads its data, its session at S3 ends. Later the credentials file
// has new keys, but the store is busy for some time more. The job waits, says so, and ends well.
func TestStoresThatHaveJobsWait(t *testing.T) {
	skipIfShort(t)
	path := dataset(t, 600)
	rows, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "credentials")
	write := func(key string) {
		if err := os.WriteFile(file, []byte("[default]\naws_access_key_id = "+key+"\naws_secret_access_key = secret\n"), 0o600); err != nil {
			t.Error(err)
		}
	}
	var ended, busy atomic.Bool
	var served atomic.Int32
	refused := map[string]*atomic.Int32{"ExpiredToken": {}, "SlowDown": {}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refuse := func(status int, code string) {
			refused[code].Add(1)
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}
		switch first := strings.Contains(r.Header.Get("Authorization"), "Credential=first/"); {
		case ended.Load() && first:
			refuse(http.StatusBadRequest, "ExpiredToken")
		case busy.Load():
			refuse(http.StatusServiceUnavailable, "SlowDown")
		default:
			if served.Add(1) == 3 { // the data was found, but not all of it was read
				ended.Store(true)
				busy.Store(true)
				time.AfterFunc(time.Second, func() { write("second") })
				time.AfterFunc(4*time.Second, func() { busy.Store(false) })
			}
			w.Header().Set("ETag", `"one"`)
			http.ServeContent(w, r, "rows.svm", time.Unix(1, 0), bytes.NewReader(rows))
		}
	}))
	defer server.Close()
	write("first")
	for name, value := range map[string]string{"AWS_ENDPOINT_URL": server.URL, "AWS_REGION": "us-east-1", "AWS_SHARED_CREDENTIALS_FILE": file, "AWS_CONFIG_FILE": os.DevNull,
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_DEFAULT_PROFILE": ""} {
		t.Setenv(name, value)
	}
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	j := jobOf(t, path, "data.train.path=s3://bucket/train.svm", "data.test.path=s3://bucket/test.svm", "data.cache=off")
	cl, err := client.Connect(t.Context(), c.network, c.address)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	id, err := cl.Submit(t.Context(), j, false)
	if err != nil {
		t.Fatal(err)
	}
	w := &storeWaitWatcher{}
	o, err := cl.Follow(t.Context(), id, w)
	if err != nil || o.GetFault() != nil {
		t.Fatalf("%v, %v", o, err)
	}
	if !strings.Contains(w.why, "and waits for the store: s3://bucket/t") {
		t.Errorf("the job has said %q", w.why)
	}
	for code, n := range refused {
		if n.Load() == 0 {
			t.Errorf("nobody was refused with %s", code)
		}
	}
}
