package text

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLexiconChangesTerms(t *testing.T) {
	for _, c := range []struct {
		lexicon   *Lexicon
		doc, want string
	}{
		{&Lexicon{Stop: Words([]string{"FÜR", "Don't"})}, "für don't go", "go"},
		{&Lexicon{NoNumbers: true}, "in 2024 mp3", "in|mp3"},
		{&Lexicon{NoNumbers: true}, "3年", "年"},
		{&Lexicon{Stop: []string{"中", "的", "我们"}}, "我们爱中国的山", "爱|爱中|国|中国|山"},
		{&Lexicon{Stemmer: "english", Stems: []string{"studi"}, Forms: []string{"study"}}, "studies running", "study|run"},
		{&Lexicon{Stemmer: "german"}, "Häuser Katzen", "haus|katz"},
		{&Lexicon{Stop: []string{"of"}, Phrases: []string{"new york", "york city"}},
			"New York City; new, york new of york", "new york|city|new|york|new|york"},
	} {
		o := analyzing("word", 1, 1)
		o.Lexicon = c.lexicon
		if got := analyzed(o, c.doc); got != c.want {
			t.Errorf("%s: got %s, want %s", c.doc, got, c.want)
		}
	}
}

func TestSoftHyphenAtLineEnd(t *testing.T) {
	for joins, want := range map[bool]string{true: "rocket|to|moon", false: "roc|ket|to|moon"} {
		o := analyzing("word", 1, 1)
		o.JoinHyphens = joins
		if got := analyzed(o, "roc\u00ad\r\n  ket to\u00ad moon"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAutoLimitsKeepSubjects(t *testing.T) {
	o := analyzing("word", 1, 1)
	o.MaxDF, o.AutoLimits = 0.5, true
	for repeats, want := range map[int][]string{3: {"rocket"}, longDocument: {"orbit", "rocket"}} {
		c, _ := NewCounter(o)
		for i := range 9 {
			c.Add(fmt.Append(nil, i+10, " footer ", strings.Repeat("orbit ", repeats), strings.Repeat("rocket ", i%3*5)))
		}
		v, err := c.Finish()
		if err != nil {
			t.Fatal(err)
		}
		if got := v.Terms()[9:]; !slices.Equal(got, want) {
			t.Errorf("%d repeats: got %v, want %v", repeats, got, want)
		}
	}
}

func TestAutoLimitsLeaveATermForEachTopic(t *testing.T) {
	o := analyzing("word", 1, 1)
	o.MinDF, o.AutoLimits = 2, true
	for least, want := range map[int]int{1: 1, 2: 3} {
		o.MinTerms = least
		c, _ := NewCounter(o)
		c.Add([]byte("rocket orbit"))
		c.Add([]byte("rocket moon"))
		if v, err := c.Finish(); err != nil || len(v.Terms()) != want {
			t.Errorf("%d topics should have %d terms: %v", least, want, err)
		}
	}
}
