package source

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// remotes returns a Remote for each kind of store, by the URL of the bucket there.
func remotes(t *testing.T, s *fakeStore) map[string]*Remote {
	host := strings.TrimPrefix(s.URL, "http://")
	all := map[string]*Remote{}
	for url, pairs := range map[string][]string{
		"gs://bucket/":            {"STORAGE_EMULATOR_HOST", host},
		"az://bucket/":            {"AZURE_STORAGE_CONNECTION_STRING", "AccountName=account;AccountKey=" + azureKey + ";BlobEndpoint=" + s.URL + "/account;"},
		"webhdfs://" + host + "/": {"HADOOP_USER_NAME", "ada"},
	} {
		r := New(Options{Timeout: patient, Backoff: time.Millisecond, Patience: 100 * time.Millisecond, Getenv: env(t, nil, pairs...)})
		t.Cleanup(r.Close)
		all[url] = r
	}
	return all
}

var azureKey = base64.StdEncoding.EncodeToString([]byte("secret"))

// TestStoresList holds all kinds of stores to what S3 gives for the same URLs.
func TestStoresList(t *testing.T) {
	_, s3 := newFakeS3(t, tree...)
	var files []string
	for _, key := range tree {
		if !strings.HasSuffix(key, "/") {
			files = append(files, key)
		}
	}
	for bucket, r := range remotes(t, newFakeStore(t, files...)) {
		for _, key := range []string{"", "d/", "d/e/", "a.csv", "d/_SUCCESS", "[x].csv", "*.csv", "[ab].csv", "_*", ".*.csv", "?.*", "d*/*.csv", "d/*/*", "*/[^a-d]/*.c", "d", "x/", "x"} {
			objects, err := r.List(context.Background(), bucket+key)
			want, wantErr := s3.List(context.Background(), "s3://bucket/"+key)
			var got, names []string
			for _, o := range objects {
				got = append(got, strings.TrimPrefix(o.Name, bucket))
				if o.Size != int64(len("data of "+got[len(got)-1])) || o.Tag == "" {
					t.Errorf("%+v", o)
				}
			}
			for _, o := range want {
				names = append(names, strings.TrimPrefix(o.Name, "s3://bucket/"))
			}
			if diff := cmp.Diff(names, got); diff != "" || (err == nil) != (wantErr == nil) || isMissing(err) != isMissing(wantErr) {
				t.Errorf("%s%s: %v\n%s", bucket, key, err, diff)
			}
		}
	}
}

// TestStoresReadRightBytes reads through faults of all kinds, in parts and as a stream.
func TestStoresReadRightBytes(t *testing.T) {
	data := string(noise(100_000))
	s := newFakeStore(t)
	s.put("a/x y%ü+.bin", data)
	s.put("empty", "")
	for bucket, r := range remotes(t, s) {
		s.play(status(503), drop)
		f := open(t, r, bucket+"a/x y%ü+.bin")
		s.play(status(500), cut(1000), status(429, "Retry-After", "0"), drop, fine, cut(60_000))
		if got := string(readAll(t, f)); got != data {
			t.Errorf("%s: %d other bytes", bucket, len(got))
		}
		p := make([]byte, 1000)
		s.play(cut(10))
		if n, err := f.ReadAt(p, 70_000); n != 1000 || err != nil || string(p) != data[70_000:71_000] {
			t.Errorf("%s: %d, %v", bucket, n, err)
		}
		if got := readAll(t, open(t, r, bucket+"empty")); len(got) != 0 {
			t.Errorf("%s: %q", bucket, got)
		}
	}
}

func TestStoresPinObjects(t *testing.T) {
	for url := range remotes(t, newFakeStore(t)) {
		for _, data := range []string{"DATA OF KEY", "longer than it was", ""} {
			s := newFakeStore(t, "key")
			r := remotes(t, s)
			if strings.HasPrefix(url, "webhdfs") {
				url = "webhdfs://" + strings.TrimPrefix(s.URL, "http://") + "/"
			}
			f := open(t, r[url], url+"key")
			s.put("key", data)
			if _, err := f.ReadAt(make([]byte, 5), 2); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "changed since it was listed") {
				t.Errorf("%s: %v", url, err)
			}
		}
	}
}

func TestStoreErrors(t *testing.T) {
	s := newFakeStore(t, "a.csv", "d/b.csv")
	remotes := remotes(t, s)
	hdfs := "webhdfs://" + strings.TrimPrefix(s.URL, "http://") + "/"
	exception := func(status int, name string) fault {
		return func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
			w.WriteHeader(status)
			w.Write([]byte(`{"RemoteException":{"exception":"` + name + `","message":"go away\n\tat org.apache"}}`))
		}
	}
	for _, c := range []struct {
		bucket, key string
		fault       fault
		kind        param.ErrorKind
		says        string
	}{
		{"gs://bucket/", "x", fine, param.Invalid, "gs://bucket/x: there is no such object: correct the URL; to read everything under a prefix, end it with /"},
		{"gs://bucket/", "../other/a.csv", fine, param.Invalid, "there is no such object"},
		{"gs://bucket/", "a.csv", status(403), param.Invalid, "denies access (403) to an anonymous request"},
		{"gs://bucket/", "a.csv", status(418), param.Invalid, `rejected the request (418): "a page that says what is wrong"`},
		{"gs://bucket/", "a.csv", status(302, "Location", "/login"), param.Invalid, "rejected the request (302)"},
		{"gs://bucket/", "a.csv", send(206, "x"), param.Corrupt, "without a Content-Range"},
		{"gs://bucket/", "", send(200, "<html>"), param.Corrupt, "cannot parse the server's response"},
		{"gs://bucket/", "", status(503), param.Retryable, "gave up after 0s: the server returned 503"},
		{"az://bucket/", "x", fine, param.Invalid, "az://bucket/x: there is no such object"},
		{"az://bucket/", "a.csv", status(403, "X-Ms-Error-Code", "AuthenticationFailed"), param.Invalid, "denies access (403 AuthenticationFailed) to the key in AZURE_STORAGE_CONNECTION_STRING"},
		{"az://bucket/", "a.csv", status(409, "X-Ms-Error-Code", "BlobArchived"), param.Invalid, "in the archive"},
		{"az://bucket/", "d", status(200, "X-Ms-Meta-Hdi_isfolder", "true", "Content-Length", "0"), param.Invalid, "is a directory: to read everything under it, end the URL with /"},
		{"az://bucket/", "*.csv", status(400, "X-Ms-Error-Code", "Odd"), param.Invalid, "rejected the request (400 Odd)"},
		{hdfs, "x", fine, param.Invalid, "there is no such file"},
		{hdfs, "d", fine, param.Invalid, "is a directory: to read everything under it, end the URL with /"},
		{hdfs, "a.csv", exception(403, "AccessControlException"), param.Invalid, "denies access to the user ada (go away): set HADOOP_USER_NAME"},
		{hdfs, "a.csv", exception(403, "StandbyException"), param.Retryable, "on standby: give the active one"},
		{hdfs, "a.csv", status(401), param.Invalid, "requires Kerberos"},
		{hdfs, "a.csv", status(404), param.Invalid, "give the WebHDFS port"},
	} {
		s.play(times(1000, c.fault)...)
		_, err := remotes[c.bucket].List(context.Background(), c.bucket+c.key)
		if param.KindOf(err) != c.kind || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), azureKey) {
			t.Errorf("%s%s: %v error %v", c.bucket, c.key, param.KindOf(err), err)
		}
	}
	s.play()
	for bucket, says := range map[string]string{"gs://other/": `there is no bucket "other"`, "az://other/": `the account has no container "other"`} {
		for _, key := range []string{"a.csv", "", "*"} {
			_, err := remotes[strings.Replace(bucket, "other", "bucket", 1)].List(context.Background(), bucket+key)
			if !isMissing(err) || !strings.Contains(err.Error(), says) {
				t.Errorf("%s%s: %v", bucket, key, err)
			}
		}
	}
}

// TestAzureRequests: the client makes one signed request for each attempt, and a signature stays out of errors.
func TestAzureRequests(t *testing.T) {
	s := newFakeStore(t, "a.csv")
	s.play(times(1000, status(500))...)
	_, err := remotes(t, s)["az://bucket/"].List(t.Context(), "az://bucket/a.csv")
	seen := s.requests()
	if len(seen) != 5 || seen[0].Header.Get("Range") != "bytes=0-0" || !strings.HasPrefix(seen[0].Header.Get("Authorization"), "SharedKey account:") {
		t.Errorf("%v after the requests %v", err, seen)
	}

	r := New(Options{Backoff: time.Millisecond, Getenv: env(t, nil, "AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint="+s.URL+"/account;SharedAccessSignature=sig=planted\n")})
	defer r.Close()
	for _, f := range []fault{drop, status(403), send(200, "<html")} {
		s.play(times(1000, f)...)
		_, err := r.List(t.Context(), "az://bucket/")
		if err == nil || strings.Contains(err.Error(), "planted") || s.requests()[0].URL.Query().Get("sig") != "planted" {
			t.Errorf("%v after the requests %v", err, s.requests())
		}
	}
}

func TestAzurePublicContainerAtEndpoint(t *testing.T) {
	s := newFakeStore(t, "a.csv")
	r := New(Options{Getenv: env(t, nil, "AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint="+s.URL+"/account;SharedAccessSignature=")})
	defer r.Close()
	if got := string(readAll(t, open(t, r, "az://bucket/a.csv"))); got != "data of a.csv" || s.requests()[0].Header.Get("Authorization") != "" {
		t.Errorf("%q after the requests %v", got, s.requests())
	}
}

func TestStoresAreReadOnly(t *testing.T) {
	for bucket, r := range remotes(t, newFakeStore(t)) {
		err := r.Put(context.Background(), bucket+"x", strings.NewReader("abc"), 3)
		if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "is read-only") {
			t.Error(err)
		}
		if _, err := r.Prefix(bucket); param.KindOf(err) != param.Invalid {
			t.Error(err)
		}
	}
}

// TestStoresUnpack reads what a server labels as compressed, also when it is one of several.
func TestStoresUnpack(t *testing.T) {
	s := newFakeStore(t, "d/plain.csv")
	s.mu.files["d/packed.csv"] = fakeFile{string(zipped(t, []byte("a,b\n1,2\n"))), 1, "gzip"}
	for _, bucket := range []string{"gs://bucket/", "az://bucket/"} {
		r := remotes(t, s)[bucket]
		for _, key := range []string{"d/packed.csv", "d/"} {
			objects, err := r.List(context.Background(), bucket+key)
			if err != nil || !objects[0].Packed {
				t.Fatalf("%s%s: %+v, %v", bucket, key, objects, err)
			}
			f, err := r.Open(context.Background(), objects[0])
			if err != nil {
				t.Fatal(err)
			}
			if got := string(readAll(t, f)); got != "a,b\n1,2\n" {
				t.Errorf("%s%s: %q", bucket, key, got)
			}
			f.Close()
		}
	}
}

// TestDeadDatanode has the namenode asked for another datanode at once.
func TestDeadDatanode(t *testing.T) {
	s := newFakeStore(t, "key")
	url := "webhdfs://" + strings.TrimPrefix(s.URL, "http://") + "/"
	s.play(fine, status(503))
	open(t, remotes(t, s)[url], url+"key")
	if q := s.requests()[2].URL.Query(); q.Get("excludedatanodes") != "127.0.0.1" || q.Get("user.name") != "ada" {
		t.Error(q)
	}
}
