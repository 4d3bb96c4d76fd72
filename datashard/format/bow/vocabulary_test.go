package bow

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

func TestReadVocabulary(t *testing.T) {
	for _, c := range []struct {
		text  string
		words int64
		want  []string
		err   string
	}{
		{"a\nb\r\n New York \n\n", 3, []string{"a", "b", "New York"}, ""},
		{"\xEF\xBB\xBFä", 1, []string{"ä"}, ""},
		{"", 0, nil, ""},
		{"a\nb\n", 3, nil, "v: has 2 words, but the documents have 3: give the matching vocabulary"},
		{"a\nb\n", 1, nil, "v:2: has more words than the documents, which have 1: give the matching vocabulary, " +
			"with one word per line. gensim records the number of all words only if it is given id2word"},
		{"a\n\nb\n", 3, nil, "v:2: is blank: write one word per line"},
		{"a\nb\na\n", 3, nil, `v:3: word "a" is repeated (also in line 1): words must be unique`},
		{"a\nb\x00\n", 2, nil, "v:2: is binary data, not text: give one word per line, or set data.train.encoding or --encoding"},
		{"a\n\xFF\n", 2, nil, "v:2: is binary data, not text: give one word per line, or set data.train.encoding or --encoding"},
		{strings.Repeat("a", maxLine), 1, nil, "v:1: is longer than 1048576 bytes: is it the right file?"},
	} {
		got, err := ReadVocabulary(strings.NewReader(c.text), "v", c.words)
		if diff := cmp.Diff(c.want, got.Words); diff != "" || (err == nil) != (c.err == "") || err != nil && (err.Error() != c.err || param.KindOf(err) != param.Invalid) {
			t.Errorf("%.40q: got %q, %v, want %q, %s", c.text, got.Words, err, c.want, c.err)
		}
	}
}

func TestVocabulariesWithNumbers(t *testing.T) {
	for _, c := range []struct {
		text    string
		columns int64
		want    string // the words, with a question mark if their order is unsure; or a part of the error
	}{
		{"80\n2\t2019\t4\n0\tnew york\t9\n1\t日本\t4\n", 3, "new york|日本|2019"}, // by gensim 4
		{"1\tb\t4\r\n0\t \t9\r\n", 2, " |b"},
		{"5\n2\ta\t4\n0\tb\t1\n", 3, "b|(id 1)|a"},
		{"5\n2\ta\t4\n0\tb\t1\n", AnyColumns, "b|(id 1)|a"},
		{"b\t1\nnew york\t2\na\t0\n", 3, "a|b|new york"},
		{"2 b\n1 a\n", 2, "a|b"},
		{"b,17,1\na,40,0\n", 2, "a|b"},
		{"the 90\nof 41\n", 2, "the|of?"},
		{"     90 the\n     41 of\n", 2, "the|of?"},
		{"a\tx\nb\ty\n", 2, "a\tx|b\ty?"},
		{"pixel 2\npixel 1\n", 2, "pixel 2|pixel 1"},
		{"1\n0\nwindows 7\n", 3, "1|0|windows 7"},
		{"5\n1\ta\t4\n0\tb\t1\n", 3, "v: has ids up to 1, but the documents have 3 words"},
		{"5\n1\ta\t4\n0\tb\t1\n", 1, "v: has more words than the documents, which have 1"},
		{"5\n1\ta\t4\n1\tb\t1\n", 2, "v: its ids are repeated"},
		{"5\n4000000000\ta\t4\n", AnyColumns, "most are left out"},
	} {
		v, err := ReadVocabulary(strings.NewReader(c.text), "v", c.columns)
		got := strings.Join(v.Words, "|")
		if v.Unsure {
			got += "?"
		}
		if err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %q, %v, want %q", c.text, got, err, c.want)
		}
	}
}

func TestLongerVocabulary(t *testing.T) {
	const dictionary = "9\n3\ta\t4\n2\tb\t1\n1\tc\t1\n0\td\t2\n"
	for _, columns := range []int64{1, 3, 4} {
		v, err := ReadLongerVocabulary(strings.NewReader(dictionary), "v", columns)
		if err != nil || strings.Join(v.Words, "") != "dcba" || v.Longer != (columns < 4) {
			t.Errorf("%d columns: %+v, %v", columns, v, err)
		}
	}
	for text, columns := range map[string]int64{dictionary: 5, "a\nb\nc\n": 2} {
		if _, err := ReadLongerVocabulary(strings.NewReader(text), "v", columns); err == nil {
			t.Errorf("%q names %d columns", text, columns)
		}
	}
}

// TestWholeLinesOfEarlierModels: a model of version 0.6.0 has the whole lines of such a file as its words.
func TestWholeLinesOfEarlierModels(t *testing.T) {
	v, _ := ReadVocabulary(strings.NewReader("b\t1\na\t0\n"), "v", 2)
	if got := v.Numbers([]string{"b\t1", "a\t0"}); !slices.Equal(got, []uint64{1, 2}) {
		t.Errorf("numbers %d", got)
	}
}

func FuzzReadVocabulary(f *testing.F) {
	f.Add("a\nb\n", int64(2))
	f.Add("9\n2\tb\t4\n0\ta\t3\n", int64(AnyColumns))
	f.Add("b\t1\na\t0\n", int64(2))
	f.Fuzz(func(t *testing.T, text string, words int64) {
		v, err := ReadVocabulary(strings.NewReader(text), "v", words)
		got := v.Words
		if err == nil && words >= 0 && int64(len(got)) != words {
			t.Fatalf("%q: %d words, want %d", text, len(got), words)
		}
		seen := map[string]bool{}
		for _, word := range got {
			if word == "" || seen[word] || !strings.Contains(text, word) && !strings.HasPrefix(word, "(id ") {
				t.Fatalf("%q: word %q", text, word)
			}
			seen[word] = true
		}
	})
}

// TestNumbers: words get their numbers in another vocabulary, and unknown ones those behind it.
func TestNumbers(t *testing.T) {
	numbers := Vocabulary{Words: []string{"no", "b", "never", "a"}}.Numbers([]string{"a", "b", "c"})
	if want := []uint64{4, 2, 5, 1}; !slices.Equal(numbers, want) {
		t.Fatalf("%d, want %d", numbers, want)
	}
	var out strings.Builder
	m, err := OpenBags(strings.NewReader("2\n4\n4\n1 1 7\n1 2 1\n1 4 2\n2 3 3\n"), "d")
	if err != nil {
		t.Fatal(err)
	}
	m.Numbers = numbers
	if err := printRows(&out, m, nil, "", func(x float64) any { return x }); err != nil {
		t.Fatal(err)
	}
	if want := "0 1:2 2:1 4:7\n0 5:3\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}
