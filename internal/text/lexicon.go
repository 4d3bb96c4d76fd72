package text

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/internal/rows/dictionary"
)

// Survey is a preliminary pass over the documents, whose counts complete a Lexicon.
type Survey string

// These are the surveys, in the order in which they run.
const (
	WordSurvey Survey = "words" // counts words, to detect the language and choose a word for each stem
	PairSurvey Survey = "pairs" // counts words and adjacent pairs, to detect phrases
)

// Lexicon says which words are dropped as stop words, stemmed, or joined into phrases. Package lexicon builds it. A
// model stores all of it, so that predictions do not depend on the word lists of the release that makes them. It must
// not change after its first use.
type Lexicon struct {
	Pending   Survey   `json:",omitempty"` // the survey that must run next; empty if the lexicon is complete
	Languages []string `json:",omitempty"` // the detected languages, the main one first
	Stop      []string `json:",omitempty"` // the stop words, normalized by Words
	NoNumbers bool     `json:",omitempty"`
	Stemmer   string   `json:",omitempty"` // the language of the stemmer; empty for no stemming
	// Letters maps a letter to its replacement in documents, so that two spellings of a word become one term.
	Letters map[string]string `json:",omitempty"`
	// A word whose stem is Stems[i] is replaced by the readable word Forms[i]. Other words are replaced by their stems.
	Stems, Forms []string `json:",omitempty"`
	Phrases      []string `json:",omitempty"` // word pairs that count as one word, each written with a space

	once, lettersOnce    sync.Once
	stop, stems, phrases *dictionary.Dictionary
	letters              *strings.Replacer // nil without Letters
	// unspaced indexes the stop words of scripts without spaces, which must be found inside running text. It maps a
	// first character to the length in bytes of the longest such word that starts with it.
	unspaced map[rune]int
}

// particles are the Chinese stop words of one character that are rarely part of a longer word. Others, such as 中 in
// 中国, are dropped only as terms of their own.
const particles = "的了是这那吗呢吧"

func (l *Lexicon) index() {
	l.once.Do(func() {
		l.stop, l.stems, l.phrases = dictionary.Of(l.Stop), dictionary.Of(l.Stems), dictionary.Of(l.Phrases)
		l.unspaced = map[rune]int{}
		for _, word := range l.Stop {
			if Unspaced([]byte(word)) > 1 || strings.Contains(particles, word) {
				first, _ := utf8.DecodeRuneInString(word)
				l.unspaced[first] = max(l.unspaced[first], len(word))
			}
		}
	})
}

// Respell applies the replacements in l.Letters to a text. Letters must not change after the first call.
func (l *Lexicon) Respell(text string) string {
	if len(l.Letters) == 0 {
		return text
	}
	l.lettersOnce.Do(func() {
		var pairs []string
		for _, letter := range slices.Sorted(maps.Keys(l.Letters)) {
			pairs = append(pairs, letter, l.Letters[letter])
		}
		l.letters = strings.NewReplacer(pairs...)
	})
	return l.letters.Replace(norm.NFC.String(text))
}

func (l *Lexicon) pending() Survey {
	if l == nil {
		return ""
	}
	return l.Pending
}

func (l *Lexicon) joins() bool { return len(l.Phrases) > 0 || l.Pending == PairSurvey }

// Words normalizes the entries of a word list, and splits them where documents are split: Don't gives don and t.
func Words(entries []string) (words []string) {
	var n normalizer
	table := classes()
	separates := func(c rune) bool { return table.of(c) == classSymbol || table.of(c) == classSpace }
	for _, entry := range entries {
		words = append(words, strings.FieldsFunc(string(n.of([]byte(entry), true)), separates)...)
	}
	return words
}

// drops reports whether a word or a character n-gram is left out.
func (s *tokenizer) drops(word []byte) bool {
	if s.lexicon.NoNumbers && isNumber(word) {
		return true
	}
	if s.foldStop {
		s.lowered = appendLower(s.lowered[:0], word)
		word = s.lowered
	}
	return s.stop != nil && s.stop.Find(word) >= 0
}

func isNumber(word []byte) bool { return len(bytes.TrimLeftFunc(word, unicode.IsDigit)) == 0 }

// unspacedStop returns the length in bytes of the longest stop word of an unspaced script at the start of text, or 0 if
// there is none.
func (l *Lexicon) unspacedStop(text []byte) int {
	first, _ := utf8.DecodeRune(text)
	for n := min(l.unspaced[first], len(text)); n > 0; n-- {
		if l.stop.Find(text[:n]) >= 0 && (n > utf8.RuneLen(first) || strings.ContainsRune(particles, first)) {
			return n
		}
	}
	return 0
}

// join holds a word back until the next one shows whether they are a phrase. As in gensim, the leftmost pair wins.
func (s *tokenizer) join(word []byte) {
	if len(s.held) > 0 {
		s.pair = append(append(append(s.pair[:0], s.held...), ' '), word...)
		if s.lexicon.Pending == PairSurvey {
			s.emit(s.pair)
		} else if s.lexicon.phrases.Find(s.pair) >= 0 {
			s.held, word = append(s.held[:0], s.pair...), nil
		}
		s.release()
	}
	s.held = append(s.held, word...)
}

// release emits the word that join is holding back. It is called wherever a phrase cannot continue.
func (s *tokenizer) release() {
	if len(s.held) > 0 {
		s.appendWord(s.held)
		s.held = s.held[:0]
	}
}

// Lexicon returns the lexicon that c applies to documents, or nil.
func (c *Counter) Lexicon() *Lexicon { return c.options.Lexicon }

// Totals iterates over the terms in bytewise order, with their total counts. A term's bytes are valid only until the
// next iteration.
func (c *Counter) Totals(yield func(term []byte, total uint64) bool) {
	c.merged().each(func(term []byte, count termCount) bool { return yield(term, count.total) })
}

// Adopt converts the counts of a WordSurvey to those that the complete lexicon l would give, which saves a pass over
// the data. That is possible only if l does nothing but drop words; otherwise Adopt returns false. The caller must
// ensure that documents have a single field, and that the terms are single words and not hashed.
func (c *Counter) Adopt(l *Lexicon) bool {
	l.index()
	if c.Lexicon().pending() != WordSurvey || l.Pending != "" || l.Stemmer != "" || len(l.unspaced)+len(l.Letters) > 0 {
		return false
	}
	c.options.Lexicon = l
	all, s := c.merged(), newScanner(c.options, nil)
	kept := newRunWriter(len(all.data))
	for term, count := range all.each {
		if !s.drops(bytes.TrimSpace(term)) {
			kept.add(term, count)
		}
	}
	c.runs = []sortedRun{kept.sortedRun}
	return true
}
