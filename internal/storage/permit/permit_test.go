package permit

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/param"
)

// folder makes a folder with these files, and links where a name has "->" in it. It returns its
// path without links.
func folder(t *testing.T, names ...string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		name, target, isLink := strings.Cut(name, "->")
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil && isLink {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(name), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// refused checks that an error is Invalid, on one line, and has the words.
func refused(t *testing.T, what string, err error, words ...string) {
	t.Helper()
	if param.KindOf(err) != param.Invalid || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s: %v", what, err)
		return
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%s: %v: no %q", what, err, word)
		}
	}
}

func TestRead(t *testing.T) {
	dir := folder(t, "in/a.csv", "in/b/c.csv", "in/out->../secret", "in/file->../secret/x", "in/home->b", "secret/x", "in2/x", "link->in", "one")
	p := &Policy{Reads: []string{dir + "/link/", dir + "/one", "s3://bucket/rows"}}
	for _, name := range []string{"in", "in/a.csv", "in/*.csv", "in/b/c.csv", "in/home/c.csv", "in/none", "link/a.csv", "one", "secret/../in/a.csv"} {
		if err := p.Read(dir + "/" + name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range []string{"", "secret/x", "secret/none", "in2/x", "*/a.csv", "in*/a.csv", "in/out", "in/out/x", "in/out/*", "in/file", "in/../secret/x", "one2"} {
		refused(t, name, p.Read(dir+"/"+name), dir+"/"+name+":", "under "+dir+"/link/ or "+dir+"/one", "--data-roots")
	}
	refused(t, "none", (&Policy{Reads: []string{}}).Read(dir), "may read nothing")
	if err := (*Policy)(nil).Read(dir); err != nil {
		t.Error(err)
	}
}

func TestOpen(t *testing.T) {
	dir := folder(t, "in/a.csv", "in/file->../secret/x", "in/home->a.csv", "secret/x")
	limited := &Policy{Reads: []string{dir + "/in"}}
	for _, p := range []*Policy{nil, {}, limited, {Reads: []string{dir + "/in/a.csv"}}} {
		f, err := p.Open(dir + "/in/home")
		if err != nil {
			t.Fatal(err)
		}
		if text := make([]byte, 8); true {
			if n, _ := f.Read(text); string(text[:n]) != "in/a.csv" {
				t.Errorf("it reads %q", text[:n])
			}
		}
		f.Close()
	}
	_, err := limited.Open(dir + "/in/file")
	refused(t, "a link that leads out", err, "in/file")
	if _, err := limited.Open(dir + "/in/none"); !os.IsNotExist(err) {
		t.Errorf("a file that is missing: %v", err)
	}
}

func TestWrite(t *testing.T) {
	dir := folder(t, "out/a", "out/away->../etc", "out/later->../none", "etc/x")
	p := &Policy{Writes: []string{dir + "/out", "s3://bucket/models"}}
	for _, place := range []string{dir + "/out", dir + "/out/new/er", "s3://bucket/models/a"} {
		if err := p.Write(place); err != nil {
			t.Errorf("%s: %v", place, err)
		}
	}
	for _, place := range []string{dir, dir + "/etc/new", dir + "/out/away", dir + "/out/away/new", "s3://bucket/modelsx", "s3://other/models"} {
		refused(t, place, p.Write(place), place+":", "--outputs")
	}
	refused(t, "a link to what will be made", p.Write(dir+"/out/later"), "is a broken symbolic link")
	refused(t, "..", p.Write(dir+"/out/away/../x"), "must not contain ..")
}

func TestNever(t *testing.T) {
	dir := folder(t, "data/security/key", "data/other", "link->data/security")
	p := &Policy{Never: []string{dir + "/link", "/proc"}}
	for _, place := range []string{dir + "/data/security", dir + "/data/security/key", dir + "/link/key", "/proc/self/environ", "/proc"} {
		refused(t, place, p.Read(place), place+": contains the node's secrets")
		refused(t, place, p.Write(place), place+": contains the node's secrets")
	}
	for _, place := range []string{dir + "/data/other", dir + "/data", "/", "https://host/proc", "postgres://host/db?sslmode=disable"} {
		if err := p.Read(place); err != nil {
			t.Errorf("%s: %v", place, err)
		}
	}
	refused(t, "a file with passwords", p.Read("postgres://ann:pw@host/db?passfile="+dir+"/data/security/key"), "postgres://host/db: its options refer to "+dir+"/data/security/key, which contains the node's secrets")
}

func TestURLs(t *testing.T) {
	p := &Policy{Reads: []string{"/data", "s3://bucket/a", "https://Host/x/", "postgres://db/shop", "mongodb://m1:1,m2:2/db", "gs://all"}}
	for _, url := range []string{"s3://bucket/a", "s3://bucket/a/b/*.csv", "s3://bucket/a/", "https://user:pw@host/x/rows.csv?sig=1", "HTTPS://host/x/y", "gs://all/x", "gs://all",
		"postgres://ann:pw@db/shop?sslmode=disable", "mongodb://m2:2/db", "mongodb://m1:1,m2:2/db?replicaSet=rs"} {
		if err := p.Read(url); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
	for _, url := range []string{"s3://bucket/ab", "s3://bucket", "s3://bucket/", "s3://bucket//a", "s3://bucket/a*/x", "s3://bucket2/a", "s3://bucket/a/../b", "s3://bucket/a#/b",
		"https://host/xy", "https://host/x/%2e%2e/y", "https://host/x%2Fy", "https://host:444/x/y", "http://host/x/y", "https://host.evil/x/y", "https://evil?x@host/x/y", "https://evil#@host/x/y",
		"postgres://db/shop2", "postgres://db", "postgres://db,evil/shop", "postgres://evil?x@db/shop", "postgres://evil#@db/shop", "postgres://evil/x@db/shop", "mongodb://m1:2/db", "gs://", "file:///data/x"} {
		refused(t, url, p.Read(url), "only locations under /data or s3://bucket/a or")
	}
	refused(t, "another host", p.Read("postgres://db/shop?host=evil"), "postgres://db/shop: the option host could redirect the connection")
	if err := p.Read("postgres://ann:secret@evil/shop?password=secret"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a password is shown, or the address taken: %v", err)
	}
	if err := p.Also("s3://stage/1/").Read("s3://stage/1/rows"); err != nil {
		t.Error(err)
	}
}

func TestFolderThatAppearsMeanwhileIsNoBrokenLink(t *testing.T) {
	dir, done := filepath.Join(folder(t), "out"), make(chan struct{})
	go func() {
		defer close(done)
		for range 1000 {
			if err := cmp.Or(os.Mkdir(dir, 0o755), os.Remove(dir)); err != nil {
				t.Error(err)
			}
		}
	}()
	var err error
	for {
		select {
		case <-done:
			if err != nil {
				t.Error(err)
			}
			return
		default:
			err = cmp.Or(err, new(Policy).Write(filepath.Join(dir, "model")))
		}
	}
}
