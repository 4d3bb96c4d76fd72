package datashard

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/ianaindex"

	"parley/datashard/rawfile"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/process/panics"
)

// encoded returns text in an encoding.
func encoded(text, name string) string {
	return panics.Must(panics.Must(ianaindex.IANA.Encoding(name)).NewEncoder().String(text))
}

// scanHash returns the data hash of a source, or the error of its scan.
func scanHash(t *testing.T, source Source) (string, error) {
	t.Helper()
	d, err := Open(t.Context(), source, Options{})
	if err != nil {
		return "", err
	}
	defer d.Close()
	scan, err := d.Scan(t.Context())
	if err != nil {
		return "", err
	}
	return scan.Manifest.SHA256, nil
}

func TestEncodedFilesHaveTheRowsOfTheirTwins(t *testing.T) {
	words := map[string]string{"windows-1252": "€Zürich", "windows-1250": "Łódź", "shift_jis": "東京ソポ", "utf-16": "🚲\uFFFD",
		"utf-16le": "Łódź", "iso-2022-jp": "東京あ"}
	for format, text := range map[string]string{
		"csv": "W,y\n\"W, W\",1\nW,0\n", "tsv": "c\ty\nW\t1\n", "jsonl": `{"c":"W"}` + "\n", "text": "W\nW W\n",
		"libsvm": "1 1:2 # W\n", "vw": "1 |W W:2\n", "documents": "W W", "uci-bow": "1\n1\n1\n1 1 3\n",
	} {
		for encoding, word := range words {
			text := strings.ReplaceAll(text, "W", word)
			source := Source{Path: job.Location(write(t, "a", text)), Format: format}
			want, err := scanHash(t, source)
			if err != nil {
				t.Fatal(err)
			}
			source.Encoding = encoding
			for _, stored := range []string{encoded(text, encoding), gzipped(encoded(text, encoding)), "\uFEFF" + text} {
				source.Path = job.Location(write(t, "a", stored))
				if got, err := scanHash(t, source); got != want {
					t.Errorf("%s in %s, %q: another hash: %v", format, encoding, stored, err)
				}
			}
		}
	}
}

func TestInvalidBytesNameTheLineAndTheKey(t *testing.T) {
	many := strings.Repeat("abcdefgh,1\n", 400_000) // several chunks
	for _, c := range []struct{ format, encoding, text, want string }{
		{"csv", "", "c,y\na,1\nZ\xFCrich,0\n", "a:3: is not valid UTF-8"},
		{"csv", "", "c,y\n\"a\nb\",1\nZ\xFCrich,0\n", "a:4: is not valid UTF-8"},
		{"csv", "", "c,y\n" + many + "\xFC,0\n", "a:400002: is not valid UTF-8"},
		{"csv", "", "Stra\xDFe,y\na,1\n", "a:1: the name of column 1 is not valid text"},
		{"csv", "", inUTF16("c,y\na,1\n", binary.LittleEndian), "utf-16le"},
		{"csv", "", inUTF16("\uFEFFc\nx\n", binary.LittleEndian) + "\x3D\xD8y\x00", "a:3: is not valid utf-16le"},
		{"csv", "shift_jis", "c,y\n\x93\x8C,1\n\xFF,0\n", "a:3: is not valid shift_jis"},
		{"jsonl", "", "{\"c\":\"a\"}\n{\"c\":\"\xFC\"}\n", "a:2: is not valid UTF-8"},
		{"jsonl", "", "{\"c\":\"\xFC\"}\n", "a:1: "},
		{"text", "", "a\ncaf\xE9\n", "a:2: is not valid UTF-8"},
		{"vw", "", "1 | caf\xE9\n", "a:1: is not valid UTF-8"},
		{"libsvm", "", inUTF16("1 1:1\n", binary.BigEndian), "utf-16be"},
		{"documents", "", "a\ncaf\xE9\n", "a:2: is not valid UTF-8"},
		{"documents", "windows-1252", "\x81", "a:1: is not valid windows-1252"},
	} {
		source := Source{Path: job.Location(write(t, "a", c.text)), Format: c.format, Encoding: c.encoding}
		d, err := Open(t.Context(), source, Options{})
		if err == nil {
			_, err = d.Describe(t.Context())
			d.Close()
		}
		text := fmt.Sprint(err)
		if param.KindOf(err) != param.Invalid || !strings.Contains(text, c.want) ||
			!strings.Contains(text, "data.train.encoding") {
			t.Errorf("%s, %.30q: got %v, want %s", c.format, c.text, err, c.want)
		}
	}
}

// TestMixedEncoding checks what an interrupted job of release 0.7.0 needs: its cells, and the hash of the stored bytes.
func TestMixedEncoding(t *testing.T) {
	source := Source{Path: job.Location(write(t, "a", "sep=;\nStra\xDFe;y\nZ\xFCrich;1\nKöln;0\n")), Format: "csv",
		Encoding: charset.Mixed}
	if got := cellsOf(t, source, rawfile.DefaultLimits); !slices.Equal(got, []string{"Zürich", "Köln"}) {
		t.Errorf("%q", got)
	}
	if got := openAs(t, source, Options{}).Schema().Columns(); got[0] != "Straße" {
		t.Errorf("%q", got)
	}
	const ofRelease = "59ace5ecb0669de7102cea7a57ccd1ff3e27262ab9d120a1eb45762f9404c69b"
	if got, err := scanHash(t, source); got != ofRelease {
		t.Errorf("the hash is %s: %v", got, err)
	}
}
