package text

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"parley/internal/linalg/buffer"
)

func analyzing(analyzer string, least, most int) Options {
	return Options{Analyzer: analyzer, Lowercase: true, Stop: "none", NGramMin: least, NGramMax: most, MinDF: 1, MaxDF: 1, Weight: "count", IDF: "smooth"}
}

func analyzed(o Options, doc string) string {
	var terms []string
	newScanner(o, func(term []byte) { terms = append(terms, string(term)) }).scan([]byte(doc))
	return strings.Join(terms, "|")
}

func TestAnalyzers(t *testing.T) {
	word, old := analyzing("word", 1, 1), analyzing("", 1, 1)
	stopped := word
	stopped.Stop = "english"
	for _, c := range []struct {
		name      string
		o         Options
		doc, want string
	}{
		{"vowel signs", word, "यह बुरा न था।", "यह|बुरा|न|था|।"},
		{"vowel signs without an analyzer", old, "यह बुरा न था।", "यह"},
		{"Arabic marks", word, "كَتَبَ و", "كَتَبَ"},
		{"Han", word, "很好用", "很|好|很好|用|好用"},
		{"Han without an analyzer", old, "很好用。", "很好用"},
		{"Han beside words and punctuation", word, "新iPhone好!", "新|iphone|新iphone|好|iphone好|!|好!"},
		{"kana has trigrams", word, "良くない", "良|く|良く|な|くな|良くな|い|ない|くない"},
		{"Thai keeps marks with their letter", word, "ดีมา", "ดี|ม|ดีม|า|มา|ดีมา"},
		{"Korean", word, "안 \n좋", "안|안 |좋| 좋|안 좋"},
		{"runs of words", analyzing("word", 1, 2), "über, uns 好 ab", "über|uns|über uns|,|好| 好|好 |ab"},
		{"English typography", stopped, "It’s a Parley™ x² → “fine”…", "parley|x²|fine"},
		{"Turkish and Greek", word, "İzmir ΟΔΟΣ", "izmir|οδος"},
		{"not UTF-8", word, "ab\xffcd", "ab|cd"},
		{"characters", analyzing("char", 1, 2), "Aé\t\tb", "a|é|aé| |é |b| b"},
		{"trigrams alone", analyzing("char", 3, 3), "abcd", "abc|bcd"},
	} {
		got, want := strings.Split(analyzed(c.o, c.doc), "|"), strings.Split(c.want, "|")
		slices.Sort(got)
		slices.Sort(want)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

func TestSpellingsHaveTheSameTerms(t *testing.T) {
	for _, pair := range [][2]string{
		{"München", "Mu\u0308nchen"}, {"한국", "\u1112\u1161\u11ab\u1100\u116e\u11a8"}, {"ब\u0922\u093cिया", "ब\u095dिया"},
		{"ガス", "ｶﾞｽ"}, {"abc12", "ＡＢＣ１２"}, {"final", "ﬁnal"}, {"क्ष", "क्\u200dष"}, {"میخواهم", "می\u200cخواهم"}, {"coffee", "\ufeffcof\u00adfee"},
	} {
		for _, o := range []Options{analyzing("word", 1, 2), analyzing("char", 1, 3)} {
			if a, b := analyzed(o, pair[0]), analyzed(o, pair[1]); a != b || a == "" {
				t.Errorf("%s: %+q gives %q, and %+q gives %q", o.Analyzer, pair[0], a, pair[1], b)
			}
		}
	}
}

// Plain text has a path of its own, which must give what the general one does.
func FuzzAnalyzers(f *testing.F) {
	for _, doc := range []string{"It's A_b, 12 x\tthe END.", "\u0301a\u0301 \xe4\xb8好ｶﾞ\ufdfaΣ"} {
		f.Add(doc)
	}
	var plain strings.Builder
	for c := range rune(0x3000) {
		if isPlain([]byte(string(c))) {
			plain.WriteString("a" + string(c) + "B " + string(c) + " ")
		}
	}
	f.Add(plain.String())
	f.Fuzz(func(t *testing.T, doc string) {
		word := analyzing("word", 1, 3)
		if terms := analyzed(word, doc) + analyzed(analyzing("char", 2, 8), doc); !utf8.ValidString(terms) || strings.ContainsAny(terms, "\n\r\t") {
			t.Errorf("terms %q", terms)
		}
		if !isPlain([]byte(doc)) {
			return
		}
		if fast, general := analyzed(word, doc), analyzed(word, doc+"\u2003"); fast != general {
			t.Errorf("%q as plain text, else %q", fast, general)
		}
	})
}

func TestFields(t *testing.T) {
	doc := []Field{{"title:", []byte("good")}, {"body:", []byte("bad bad bad good good good good")}}
	row := func(bits int) (*Vectorizer, []uint32, []float32) {
		o := analyzing("word", 1, 1)
		o.Normalize, o.HashBits = true, bits
		c, _ := NewCounter(o)
		c.AddFields(doc)
		v, err := c.Finish()
		if err != nil {
			t.Fatal(err)
		}
		columns, values := v.NewEncoder().AppendFields([]uint32{9}, []float32{9}, doc)
		return v, columns, values
	}
	v, columns, values := row(0)
	if diff := cmp.Diff([]any{[]string{"body:bad", "body:good", "title:good"}, []uint32{9, 0, 1, 2}, []float32{9, 0.6, 0.8, 1}}, []any{v.Terms(), columns, values}); diff != "" {
		t.Error(diff)
	}
	if _, columns, _ = row(1); len(columns) < 2 || !buffer.Ascending(columns[1:]) {
		t.Errorf("three terms hashed to two columns: %v", columns[1:])
	}
}

func TestAnalyzerIsSaved(t *testing.T) {
	for analyzer, want := range map[string]int{"": 0, "word": 3, "char": 2} {
		c, _ := NewCounter(analyzing(analyzer, 1, 1))
		c.Add([]byte("很好用"))
		v, _ := c.Finish()
		saved, _ := json.Marshal(v)
		var read Vectorizer
		if err := json.Unmarshal(saved, &read); err != nil || strings.Contains(string(saved), "Analyzer") != (analyzer != "") {
			t.Fatalf("%s: %v", saved, err)
		}
		if columns, _ := read.NewEncoder().Append(nil, nil, []byte("好用")); len(columns) != want {
			t.Errorf("analyzer %q: %d terms, want %d", analyzer, len(columns), want)
		}
	}
}

func TestTags(t *testing.T) {
	var got []string
	newScanner(analyzing("tags", 1, 1), func(term []byte) {
		got = append(got,
			string(term))
	}).scan([]byte(`['Sci-Fi', "C++"]|a;;free  WiFi,7`))
	if want := "sci-fi|c++|a|free wifi|7"; strings.Join(got, "|") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
