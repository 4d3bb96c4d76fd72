package text

import (
	"cmp"
	"unicode/utf8"

	"parley/internal/rows/dictionary"
)

// A tokenizer splits documents into terms. A word is a run of two or more word characters, as in scikit-learn's pattern
// (?u)\b\w\w+\b. Stop words are dropped, and a term is an n-gram of the remaining words, joined by spaces. That covers
// plain text (see isPlain), and any text without Options.Analyzer. analyze.go handles the rest.
type tokenizer struct {
	fold     *[256]byte // maps a byte to itself or its lower case, or to between or high
	lower    bool
	stop     *dictionary.Dictionary // the stop words, or nil
	least    int                    // a term has from least to most words (or characters)
	most     int
	kinds    *charClassTable
	buf      []byte // the document's recent words, each followed by a space
	starts   []int  // the offsets in buf of the last s.most words
	compact  int    // the length of buf at which drop discards the words no longer needed
	emit     func(term []byte)
	document []byte
	analyzer string
	normal   normalizer

	lexicon       *Lexicon          // never nil
	foldStop      bool              // match stop words case-insensitively, although the text keeps its case
	forms         map[string][]byte // the cache of form, by word
	held          []byte            // the word that join holds back, since it may start a phrase
	lowered, pair []byte            // scratch space

	// While a field with a prefix is scanned, emit is set to prefixed, which prepends the prefix and calls emitTerm,
	// the original emit.
	prefixed, emitTerm func(term []byte)
	term               []byte // the field's prefix; its spare capacity holds the prefixed term
}

// In a fold table, between marks an ASCII byte that separates words, and high marks a byte of a multi-byte character.
// Neither value is a word character.
const (
	between = ' '
	high    = 0xFF
)

var keepCase, foldCase = foldTable(false), foldTable(true)

func foldTable(lower bool) *[256]byte {
	t := new([256]byte)
	for c := range t {
		switch {
		case c >= utf8.RuneSelf:
			t[c] = high
		case asciiKind(rune(c))&kindWord == 0:
			t[c] = between
		case lower && asciiKind(rune(c))&kindUpper != 0:
			t[c] = byte(c) + 'a' - 'A'
		default:
			t[c] = byte(c)
		}
	}
	return t
}

var noLexicon = new(Lexicon)

// newScanner returns a tokenizer that calls emit for each term. emit must not retain the slice.
func newScanner(o Options, emit func(term []byte)) *tokenizer {
	s := &tokenizer{fold: keepCase, lower: o.Lowercase, least: o.NGramMin, most: o.NGramMax, kinds: kinds(), compact: 1 << 16, emit: emit, analyzer: o.Analyzer}
	s.prefixed = func(term []byte) {
		whole := append(s.term, term...)
		s.term = whole[:len(s.term)]
		s.emitTerm(whole)
	}
	if o.Lowercase {
		s.fold = foldCase
	}
	s.normal.joinHyphens = o.JoinHyphens
	s.lexicon = cmp.Or(o.Lexicon, noLexicon)
	s.lexicon.index()
	if len(s.lexicon.Stop) > 0 {
		s.stop, s.foldStop = s.lexicon.stop, !o.Lowercase
	} else if o.Lexicon == nil && o.Stop == "english" {
		s.stop = englishStop()
	}
	return s
}

// field emits the terms of a field, each with the field's prefix prepended.
func (s *tokenizer) field(f Field) {
	if f.Prefix == "" || s.lexicon.Pending != "" { // a survey omits prefixes, since all fields share one lexicon
		s.scan(f.Text)
		return
	}
	emit := s.emit
	s.term, s.emitTerm, s.emit = append(s.term[:0], f.Prefix...), emit, s.prefixed
	s.scan(f.Text)
	s.emit = emit
}

// scan emits the terms of doc. Terms that end at the same word follow one
// another, shorter ones first.
func (s *tokenizer) scan(doc []byte) {
	if cap(s.buf) > mostIdle {
		s.buf = nil // do not keep an unusually large buffer
	}
	s.buf, s.starts = s.buf[:0], s.starts[:0]
	if len(s.lexicon.Letters) > 0 {
		doc = []byte(s.lexicon.Respell(string(doc)))
	}
	switch {
	case s.analyzer == "char":
		s.characters(s.normal.of(doc, s.lower))
	case s.analyzer == "tags":
		for tag := range Tags(s.normal.of(doc, s.lower)) {
			s.emit(tag)
		}
	case s.analyzer == "word" && (s.lexicon.Stemmer != "" || s.lexicon.joins() || !isPlain(doc)):
		s.tokens(s.normal.of(doc, s.lower))
	default:
		s.words(doc)
	}
}

// words emits the terms of doc, with words as scikit-learn's token pattern finds them.
func (s *tokenizer) words(doc []byte) {
	s.document = doc
	for i := 0; i < len(doc); {
		if s.fold[doc[i]] == between {
			i++
			continue
		}
		start := len(s.buf)
		next, points := s.word(doc, i)
		i = next
		if points < 2 || (s.stop != nil || s.lexicon.NoNumbers) && s.drops(s.buf[start:]) {
			s.buf = s.buf[:start]
			continue
		}
		s.terms(start)
	}
	s.document = nil
}

// word appends the word at doc[i], which may be empty, to s.buf and returns
// where it ends and its length in code points.
func (s *tokenizer) word(doc []byte, i int) (next, points int) {
	buf, start, fold := s.buf, len(s.buf), s.fold
	for ; i < len(doc); i++ {
		c := fold[doc[i]]
		if c == between || c == high {
			break
		}
		buf = append(buf, c)
	}
	s.buf, points = buf, len(buf)-start
	for i < len(doc) && s.fold[doc[i]] != between {
		c, size := utf8.DecodeRune(doc[i:])
		kind := s.kinds.of(c)
		if s.lower && kind&kindUpper != 0 {
			if c == 'İ' { // Python lowers İ to i and a combining dot, which is not \w and so ends the word
				s.buf = append(s.buf, 'i')
				return i + size, points + 1
			}
			c = s.lowerAt(c, i)
		}
		i += size
		if kind&kindWord == 0 {
			break
		}
		s.buf, points = utf8.AppendRune(s.buf, c), points+1
	}
	return i, points
}

// lowerAt returns the lower case of c, which is at document[i].
func (s *tokenizer) lowerAt(c rune, i int) rune {
	switch {
	case c < utf8.RuneSelf:
		return rune(s.fold[c])
	case c == 'Σ':
		return s.kinds.sigma(s.document, i)
	}
	return lower(c)
}

// terms emits the terms that end with the word at s.buf[start:].
func (s *tokenizer) terms(start int) {
	if s.most == 1 {
		s.emit(s.buf[start:])
		s.buf = s.buf[:start]
		return
	}
	if len(s.starts) == s.most {
		copy(s.starts, s.starts[1:])
		s.starts = s.starts[:s.most-1]
	}
	s.starts = append(s.starts, start)
	for n := s.least; n <= len(s.starts); n++ {
		s.emit(s.buf[s.starts[len(s.starts)-n]:])
	}
	s.buf = append(s.buf, ' ')
	if len(s.buf) >= s.compact {
		s.drop()
	}
}

// drop removes from s.buf the words that no later n-gram needs, so that a long document takes little memory.
func (s *tokenizer) drop() {
	first := s.starts[0]
	s.buf = s.buf[:copy(s.buf, s.buf[first:])]
	for i := range s.starts {
		s.starts[i] -= first
	}
	s.compact = max(1<<16, 2*len(s.buf))
}
