package source

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// fakeStore answers as the stores of Google, Azure and HDFS do, by the path that is asked for.
// Its one bucket is named "bucket", and pages of listings have two entries. How real servers
// behave is tested in real_test.go.
type fakeStore struct {
	*httptest.Server
	mu struct {
		sync.Mutex
		files  map[string]fakeFile
		script []fault // the next requests get one each
		seen   []*http.Request
	}
}

type fakeFile struct {
	data     string
	version  int64
	encoding string
}

func newFakeStore(t *testing.T, keys ...string) *fakeStore {
	s := &fakeStore{}
	s.mu.files = map[string]fakeFile{}
	for _, key := range keys {
		s.put(key, "data of "+key)
	}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

// put writes a file, as a new version.
func (s *fakeStore) put(key, data string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.files[key] = fakeFile{data: data, version: s.mu.files[key].version + 1}
}

// play sets what the next requests get, and forgets those that came.
func (s *fakeStore) play(script ...fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.script, s.mu.seen = script, nil
}

func (s *fakeStore) requests() []*http.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.seen
}

func (s *fakeStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.mu.seen = append(s.mu.seen, r)
	next := fault(fine)
	if len(s.mu.script) > 0 {
		next, s.mu.script = s.mu.script[0], s.mu.script[1:]
	}
	s.mu.Unlock()
	next(w, r, func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch first, _, _ := strings.Cut(r.URL.Path[1:], "/"); first {
		case "storage":
			s.google(w, r)
		case "account":
			s.azure(w, r)
		default:
			s.hdfs(w, r)
		}
	})
}

// page returns some of the names behind a prefix, and what comes next. Names of folders, which
// end with /, stand for what is below them if there is a delimiter.
func (s *fakeStore) page(prefix, delimiter, after string) (names []string, next string) {
	last := ""
	for _, key := range slices.Sorted(maps.Keys(s.mu.files)) {
		rest, ok := strings.CutPrefix(key, prefix)
		if dir, _, inDir := strings.Cut(rest, "/"); ok && inDir && delimiter != "" {
			key = prefix + dir + "/"
		}
		if !ok || key <= after || key == last {
			continue
		}
		if last = key; len(names) == 2 {
			return names, names[1]
		}
		names = append(names, key)
	}
	return names, ""
}

func (s *fakeStore) serve(w http.ResponseWriter, r *http.Request, f fakeFile) {
	if f.encoding != "" {
		w.Header().Set("Content-Encoding", f.encoding)
	}
	http.ServeContent(w, r, "x", time.Time{}, strings.NewReader(f.data))
}

func (s *fakeStore) google(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	bucket, key, isObject := strings.Cut(strings.TrimPrefix(r.URL.Path, "/storage/v1/b/"), "/o/")
	if bucket = strings.TrimSuffix(bucket, "/o"); bucket != "bucket" {
		http.Error(w, "The specified bucket does not exist.", 404)
		return
	}
	if isObject {
		f, ok := s.mu.files[key]
		switch want := q.Get("ifGenerationMatch"); {
		case !ok:
			http.Error(w, "No such object", 404)
		case want != "" && want != fmt.Sprint(f.version):
			http.Error(w, "conditionNotMet", http.StatusPreconditionFailed)
		default:
			w.Header().Set("X-Goog-Generation", fmt.Sprint(f.version))
			s.serve(w, r, f)
		}
		return
	}
	type item struct{ Name, Size, Generation, ContentEncoding string }
	var page struct {
		NextPageToken string
		Items         []item
		Prefixes      []string
	}
	var names []string
	names, page.NextPageToken = s.page(q.Get("prefix"), q.Get("delimiter"), q.Get("pageToken"))
	for _, name := range names {
		if f, ok := s.mu.files[name]; ok {
			page.Items = append(page.Items, item{name, fmt.Sprint(len(f.data)), fmt.Sprint(f.version), f.encoding})
		} else if strings.Contains(q.Get("fields"), "prefixes") {
			page.Prefixes = append(page.Prefixes, name)
		}
	}
	json.NewEncoder(w).Encode(page)
}

func (s *fakeStore) azure(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) {
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
	}
	q := r.URL.Query()
	container, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/account/"), "/")
	switch f, ok := s.mu.files[key]; {
	case container != "bucket":
		refuse(404, "ContainerNotFound")
	case key != "" && !ok:
		refuse(404, "BlobNotFound")
	case key != "":
		w.Header().Set("ETag", fmt.Sprintf(`"%d"`, f.version))
		s.serve(w, r, f)
	default:
		w.Header().Set("Content-Type", "application/xml")
		names, next := s.page(q.Get("prefix"), q.Get("delimiter"), q.Get("marker"))
		fmt.Fprint(w, `<?xml version="1.0" encoding="utf-8"?><EnumerationResults><Blobs>`)
		for _, name := range names {
			if f, ok := s.mu.files[name]; ok {
				fmt.Fprintf(w, `<Blob><Name>%s</Name><Properties><Content-Length>%d</Content-Length><Etag>%d</Etag><Content-Encoding>%s</Content-Encoding></Properties></Blob>`,
					name, len(f.data), f.version, f.encoding)
			} else {
				fmt.Fprintf(w, `<BlobPrefix><Name>%s</Name></BlobPrefix>`, name)
			}
		}
		fmt.Fprintf(w, `</Blobs><NextMarker>%s</NextMarker></EnumerationResults>`, next)
	}
}

func (s *fakeStore) hdfs(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	key, atNamenode := strings.CutPrefix(r.URL.Path, "/webhdfs/v1/")
	if !atNamenode {
		s.datanode(w, r)
		return
	}
	missing := func() {
		w.WriteHeader(404)
		fmt.Fprint(w, `{"RemoteException":{"exception":"FileNotFoundException","message":"File does not exist"}}`)
	}
	f, isFile := s.mu.files[key]
	folder := strings.TrimSuffix(key, "/") + "/"
	if folder == "/" {
		folder = ""
	}
	children, next := s.page(folder, "/", folder+q.Get("startAfter")+"0") // which is the character behind /
	if q.Get("startAfter") == "" {
		children, next = s.page(folder, "/", "")
	}
	switch q.Get("op") {
	case "OPEN":
		if !isFile {
			missing()
			return
		}
		if from := number(q.Get("offset")); from > 0 && from >= int64(len(f.data)) {
			w.WriteHeader(403)
			fmt.Fprint(w, `{"RemoteException":{"exception":"IOException","message":"Offset out of the range"}}`)
			return
		}
		there := url.URL{Path: "/data/" + key, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, there.String(), http.StatusTemporaryRedirect)
	case "GETFILESTATUS":
		if !isFile && len(children) == 0 {
			missing()
			return
		}
		json.NewEncoder(w).Encode(map[string]any{"FileStatus": statusOf("", f, !isFile)})
	case "LISTSTATUS_BATCH":
		if len(children) == 0 {
			missing()
			return
		}
		var all []map[string]any
		for _, name := range children {
			f, isFile := s.mu.files[name]
			all = append(all, statusOf(strings.TrimSuffix(name[len(folder):], "/"), f, !isFile))
		}
		json.NewEncoder(w).Encode(map[string]any{"DirectoryListing": map[string]any{
			"partialListing": map[string]any{"FileStatuses": map[string]any{"FileStatus": all}}, "remainingEntries": len(next)}})
	}
}

func statusOf(name string, f fakeFile, folder bool) map[string]any {
	kind := "FILE"
	if folder {
		kind = "DIRECTORY"
	}
	return map[string]any{"pathSuffix": name, "type": kind, "length": len(f.data), "modificationTime": f.version, "fileId": 7}
}

// datanode sends a part of a file.
func (s *fakeStore) datanode(w http.ResponseWriter, r *http.Request) {
	data := s.mu.files[strings.TrimPrefix(r.URL.Path, "/data/")].data
	from, _ := strconv.Atoi(r.URL.Query().Get("offset"))
	length, _ := strconv.Atoi(cmp.Or(r.URL.Query().Get("length"), strconv.Itoa(len(data))))
	io.WriteString(w, data[from:min(from+length, len(data))])
}
