package source

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// realStore is a server that scripts/stores.sh has started.
type realStore struct {
	bucket string // the URL of a new one, or of a new folder
	remote *Remote
	put    func(key string, data []byte)
}

// realStores returns one for each address in the environment.
func realStores(t *testing.T) map[string]*realStore {
	all := map[string]*realStore{}
	name := fmt.Sprintf("test%d", time.Now().UnixNano())
	add := func(scheme, bucket string, put func(key string, data []byte), pairs ...string) {
		r := New(Options{Backoff: 10 * time.Millisecond, Timeout: patient, Getenv: env(t, nil, pairs...)})
		t.Cleanup(r.Close)
		all[scheme] = &realStore{bucket, r, put}
	}
	if host := os.Getenv("PARLEY_TEST_GOOGLE"); host != "" {
		upload(t, "POST", "http://"+host+"/storage/v1/b?project=p", []byte(`{"name":"`+name+`"}`))
		add("gs", "gs://"+name+"/", func(key string, data []byte) {
			upload(t, "POST", "http://"+host+"/upload/storage/v1/b/"+name+"/o?uploadType=media&name="+url.QueryEscape(key), data)
		}, "STORAGE_EMULATOR_HOST", host)
	}
	if text := os.Getenv("PARLEY_TEST_AZURE"); text != "" {
		client := panics.Must(azblob.NewClientFromConnectionString(text, &azblob.ClientOptions{Transport: http.DefaultClient}))
		panics.Must(client.CreateContainer(t.Context(), name, nil))
		add("az", "az://"+name+"/", func(key string, data []byte) {
			panics.Must(client.UploadBuffer(t.Context(), name, key, data, nil))
		}, "AZURE_STORAGE_CONNECTION_STRING", text)
	}
	if host := os.Getenv("PARLEY_TEST_WEBHDFS"); host != "" {
		put := func(key string, data []byte) {
			upload(t, "PUT", "http://"+host+"/webhdfs/v1/"+name+"/"+escaped(key)+"?op=CREATE&overwrite=true&user.name=ada", data)
		}
		add("webhdfs", "webhdfs://"+host+"/"+name+"/", put, "HADOOP_USER_NAME", "ada")
		add("hdfs", "hdfs://"+os.Getenv("PARLEY_TEST_HDFS")+"/"+name+"/", put, "HADOOP_USER_NAME", "ada")
	}
	if len(all) == 0 {
		t.Skip("scripts/stores.sh hdfs (or azure, or google) starts a server for this test")
	}
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return all
}

// upload writes to a server.
func upload(t *testing.T, method, url string, data []byte) {
	t.Helper()
	req, err := http.NewRequest(method, url, bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode >= 300 {
		t.Fatalf("%s %s: %s\n%s", method, url, resp.Status, body)
	}
}

// TestRealStoresList compares each server with what S3 gives for the same URLs.
func TestRealStoresList(t *testing.T) {
	_, s3 := newFakeS3(t, tree...)
	for scheme, s := range realStores(t) {
		t.Run(scheme, func(t *testing.T) {
			for _, key := range tree {
				if !strings.HasSuffix(key, "/") {
					s.put(key, []byte("data of "+key))
				}
			}
			for _, key := range []string{"", "d/", "d/e/", "a.csv", "d/_SUCCESS", "[x].csv", "*.csv", "_*", ".*.csv", "d*/*.csv", "d/*/*", "d", "x/", "x"} {
				objects, err := s.remote.List(context.Background(), s.bucket+key)
				want, wantErr := s3.List(context.Background(), "s3://bucket/"+key)
				var got, names []string
				for _, o := range objects {
					got = append(got, strings.TrimPrefix(o.Name, s.bucket))
				}
				for _, o := range want {
					names = append(names, strings.TrimPrefix(o.Name, "s3://bucket/"))
				}
				if diff := cmp.Diff(names, got); diff != "" || (err == nil) != (wantErr == nil) || isMissing(err) != isMissing(wantErr) {
					t.Errorf("%s: %v\n%s", key, err, diff)
				}
				for _, o := range objects { // of which the version is the same whether listed or asked for
					if o.Name != s.bucket+key && time.Since(o.Modified).Abs() > time.Hour {
						t.Errorf("%s was just written, but is listed with the time %v", o.Name, o.Modified)
					}
					o.Modified = time.Time{} // only a listing has these
					o.Commit = Object{}.Commit
					if one, err := s.remote.List(context.Background(), o.Name); err != nil || one[0] != o {
						t.Errorf("%+v when listed, then %+v, %v", o, one, err)
					}
				}
			}
		})
	}
}

// TestRealStoresRead reads in parts at once, and notices changes.
func TestRealStoresRead(t *testing.T) {
	data := noise(5 << 20)
	for scheme, s := range realStores(t) {
		t.Run(scheme, func(t *testing.T) {
			const key = "a b/x%y ü+&;=#?,.bin"
			s.put(key, data)
			s.put("empty", nil)
			if got := readAll(t, open(t, s.remote, s.bucket+"empty")); len(got) != 0 {
				t.Errorf("%q", got)
			}
			f := open(t, s.remote, s.bucket+key)
			if got := readAll(t, f); !bytes.Equal(got, data) {
				t.Errorf("%d other bytes", len(got))
			}
			var group sync.WaitGroup
			for i := range 16 {
				group.Go(func() {
					p, from := make([]byte, 300_000), i*310_001
					if n, err := f.ReadAt(p, int64(from)); n != len(p) || err != nil || !bytes.Equal(p, data[from:from+n]) {
						t.Errorf("at %d: %d, %v", from, n, err)
					}
				})
			}
			group.Wait()
			s.put(key, data[1:])
			s.remote.readAhead.forget(f) // what was read is of the version that was listed
			if _, err := f.ReadAt(make([]byte, 10), 10); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "changed since it was listed") {
				t.Error(err)
			}
		})
	}
}

// TestRealErasureCoding: hdfs:// refuses a striped file, and webhdfs:// reads it.
func TestRealErasureCoding(t *testing.T) {
	all := realStores(t)
	web, native := all["webhdfs"], all["hdfs"]
	if web == nil {
		t.Skip("scripts/stores.sh hdfs starts a server for this test")
	}
	host, folder, _ := strings.Cut(strings.TrimPrefix(web.bucket, "webhdfs://"), "/")
	for _, op := range []string{"?op=ENABLEECPOLICY", folder + "?op=MKDIRS", folder + "?op=SETECPOLICY"} {
		upload(t, "PUT", "http://"+host+"/webhdfs/v1/"+op+"&ecpolicy=XOR-2-1-1024k&user.name=ada", nil)
	}
	data := noise(3 << 20)
	web.put("striped", data)
	if got := readAll(t, open(t, web.remote, web.bucket+"striped")); !bytes.Equal(got, data) {
		t.Errorf("%d other bytes", len(got))
	}
	if _, err := native.remote.List(t.Context(), native.bucket+"striped"); err == nil || !strings.Contains(err.Error(), "is an erasure-coded file") {
		t.Errorf("got %v", err)
	}
}
