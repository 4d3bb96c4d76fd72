package source

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"parley/internal/param"
)

// zipped returns what gzip makes of data.
func zipped(t *testing.T, data []byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// encoded serves files with a header Content-Encoding.
func encoded(encoding string) fault {
	return func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		w.Header().Set("Content-Encoding", encoding)
		serve(w, r)
	}
}

// TestContentEncoding reads files that are stored compressed, with and without a suffix
// that says so.
func TestContentEncoding(t *testing.T) {
	data := noise(50_000)
	for _, c := range []struct {
		name, encoding string
		packed         bool
	}{
		{"/data.csv", "gzip", true}, {"/data.csv", "aws-chunked, X-Gzip", true}, {"/data", "gzip", true},
		{"/data.csv.gz", "gzip", false}, {"/data.CSV.GZ", "x-gzip", false}, {"/data.csv", "identity", false}, {"/data.csv", "", false},
	} {
		stored, want := zipped(t, data), zipped(t, data)
		if c.packed {
			want = data
		}
		s := newServer(t, stored)
		s.play(encoded(c.encoding))
		f := open(t, quick(t, patient), s.URL+c.name)
		s.play(encoded(c.encoding), drop, encoded(c.encoding))
		if got := readAll(t, f); !bytes.Equal(got, want) {
			t.Errorf("%s as %q: %d other bytes", c.name, c.encoding, len(got))
		}
		if o := f.Object(); o.Packed != c.packed || o.Sequential != c.packed || o.Size != int64(len(stored)) {
			t.Errorf("%s as %q: %+v", c.name, c.encoding, o)
		}
		if _, err := f.ReadAt(make([]byte, 10), 5); (err != nil) != c.packed {
			t.Errorf("%s as %q: a part: %v", c.name, c.encoding, err)
		}
	}
}

func TestContentEncodingErrors(t *testing.T) {
	s := newServer(t, noise(1000), encoded("br"), encoded("gzip"))
	r := quick(t, patient)
	if _, err := r.List(context.Background(), s.URL+"/data.csv"); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "Content-Encoding: br") {
		t.Error(err)
	}
	stored := zipped(t, noise(1000))
	for name, data := range map[string][]byte{"no gzip": noise(1000), "cut": stored[:500], "nothing": {}, "damaged": append(bytes.Clone(stored[:len(stored)-8]), "12345678"...)} {
		s.replace(data, `"one"`)
		s.play(encoded("gzip"))
		stream := open(t, r, s.URL+"/data.csv").Stream(context.Background())
		if _, err := io.ReadAll(stream); param.KindOf(err) != param.Corrupt || !strings.Contains(err.Error(), "/data.csv: the server says that it is compressed") {
			t.Errorf("%s: %v", name, err)
		}
		stream.Close()
	}
}
