package text

import (
	"strings"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/turkish"
)

// stemmers are the Snowball algorithms. Saved models depend on their results, so the module must not be upgraded to
// a version that changes them.
var stemmers = map[string]func(*snowballstem.Env) bool{
	"arabic": arabic.Stem, "danish": danish.Stem, "dutch": dutch.Stem, "english": english.Stem,
	"finnish": finnish.Stem, "french": french.Stem, "german": german.Stem, "hungarian": hungarian.Stem,
	"italian": italian.Stem, "norwegian": norwegian.Stem, "portuguese": portuguese.Stem, "romanian": romanian.Stem,
	"russian": russian.Stem, "spanish": spanish.Stem, "swedish": swedish.Stem, "turkish": turkish.Stem,
}

// HasStemmer reports whether the words of a language can be stemmed.
func HasStemmer(language string) bool { return stemmers[language] != nil }

// Stem returns the stem of a word, in a language that has a stemmer.
func Stem(language, word string) string {
	env := snowballstem.NewEnv(word)
	stemmers[language](env)
	if env.Current() == "" {
		return word
	}
	return env.Current()
}

// The Romanian stemmer expects ş and ţ with a cedilla, whereas modern spelling has a comma below. These replacers
// convert between the two.
var withCedillas, withCommas = strings.NewReplacer("ș", "ş", "ț", "ţ"), strings.NewReplacer("ş", "ș", "ţ", "ț")

// Stem returns the stem of a word, which must already have passed through Respell. l.Stemmer must not be empty.
func (l *Lexicon) Stem(word string) string {
	if l.Stemmer == "romanian" && len(l.Letters) > 0 {
		return withCommas.Replace(Stem(l.Stemmer, withCedillas.Replace(word)))
	}
	return Stem(l.Stemmer, word)
}

// form returns the word that stands for all words with the same stem. Stemming is slow, so results are cached.
func (s *tokenizer) form(word []byte) []byte {
	const cachedWords, longestWord = 1 << 16, 100
	if len(word) > longestWord {
		return word
	}
	form, ok := s.forms[string(word)]
	if ok {
		return form
	}
	form = []byte(s.lexicon.Stem(string(word)))
	if i := s.lexicon.stems.Find(form); i >= 0 {
		form = []byte(s.lexicon.Forms[i])
	}
	if s.forms == nil || len(s.forms) == cachedWords {
		s.forms = map[string][]byte{}
	}
	s.forms[string(word)] = form
	return form
}
