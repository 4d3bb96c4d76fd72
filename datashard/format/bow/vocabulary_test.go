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
		{"a\nb\x00\n", 2, nil, "v:2: is binary data, not text: give one word per line, in UTF-8"},
		{"a\n\xFF\n", 2, nil, "v:2: is binary data, not text: give one word per line, in UTF-8"},
		{strings.Repeat("a", maxLine), 1, nil, "v:1: is longer than 1048576 bytes: is it the right file?"},
	} {
		got, err := ReadVocabulary(strings.NewReader(c.text), "v", c.words)
		if diff := cmp.Diff(c.want, got); diff != "" || (err == nil) != (c.err == "") || err != nil && (err.Error() != c.err || param.KindOf(err) != param.Invalid) {
			t.Errorf("%.40q: got %q, %v, want %q, %s", c.text, got, err, c.want, c.err)
		}
	}
}

func FuzzReadVocabulary(f *testing.F) {
	f.Add("a\nb\n", int64(2))
	f.Fuzz(func(t *testing.T, text string, words int64) {
		got, err := ReadVocabulary(strings.NewReader(text), "v", words)
		if err == nil && int64(len(got)) != max(words, 0) {
			t.Fatalf("%q: %d words, want %d", text, len(got), words)
		}
		seen := map[string]bool{}
		for _, word := range got {
			if word == "" || seen[word] || !strings.Contains(text, word) {
				t.Fatalf("%q: word %q", text, word)
			}
			seen[word] = true
		}
	})
}

// TestNumbers: words get their numbers in another vocabulary, and unknown ones those behind it.
func TestNumbers(t *testing.T) {
	numbers := Numbers([]string{"no", "b", "never", "a"}, []string{"a", "b", "c"})
	if want := []uint64{4, 2, 5, 1}; !slices.Equal(numbers, want) {
		t.Fatalf("%d, want %d", numbers, want)
	}
	var out strings.Builder
	if err := Convert(&out, strings.NewReader("2\n4\n4\n1 1 7\n1 2 1\n1 4 2\n2 3 3\n"), "d", nil, "", nil, numbers); err != nil {
		t.Fatal(err)
	}
	if want := "0 1:2 2:1 4:7\n0 5:3\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
	err := Convert(&out, strings.NewReader("1\n4\n2\n1 2 1\n1 2 1\n"), "d", nil, "", nil, numbers)
	if err == nil || !strings.Contains(err.Error(), "d:5: word 2 of document 1 is repeated") {
		t.Errorf("a word that is there twice: %v", err)
	}
}
