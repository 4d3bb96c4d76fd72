package text

import (
	"bytes"
	"iter"
	"unicode/utf8"
)

// Tags yields the items of a list such as wifi|pool or ['wifi', 'pool'], which bars, commas or semicolons separate.
func Tags(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for item := range bytes.FieldsFuncSeq(list, func(r rune) bool { return r == '|' || r == ',' || r == ';' }) {
			if tag := bytes.Trim(item, ` []{}"'`); len(tag) > 0 && !yield(tag) {
				return
			}
		}
	}
}

// characters emits the character n-grams of a normalized text.
func (s *tokenizer) characters(text []byte) {
	var starts [maxWords]int // where the most recent characters start, latest first
	for i, seen := 0, 1; i < len(text); seen++ {
		copy(starts[1:], starts[:])
		starts[0] = i
		_, size := utf8.DecodeRune(text[i:])
		i += size
		for n := s.least; n <= min(s.most, seen); n++ {
			s.emit(text[starts[n-1]:i])
		}
	}
}

// A token is a word, a space, or one character with its combining marks.
type token struct {
	start int
	class uint8 // every word has classLetter, whatever its script
}

// tokens emits the terms of a normalized text under the word analyzer.
//
// In scripts without spaces between words, n-grams of tokens stand in for words. Texts with such a script, or with a
// Brahmic one, also keep their punctuation and one-letter words. A single letter is a syllable there, and the character
// n-grams that usually classify these languages lose 1 to 2 points of accuracy without them.
func (s *tokenizer) tokens(text []byte) {
	var last [maxGram]token // the most recent tokens, latest first
	classes, keepAll := classes(), s.normal.scripts
	for i, seen := 0, 1; i < len(text); seen++ {
		class, end, points := nextToken(classes, text, i)
		isWord := class == classLetter && (points > 1 || keepAll)
		if !isWord && class != classSpace && text[i] != '-' {
			s.release()
		}
		switch {
		case longestGram[class] > 0:
			s.buf, s.starts = s.buf[:0], s.starts[:0] // no word n-gram spans an unspaced character
			if n := s.lexicon.unspacedStop(text[i:]); n > 0 {
				end, seen = i+n, 0 // skip the stop word, and let no n-gram span it
			} else {
				s.emitGram(text[i:end])
			}
		case isWord && s.lexicon.NoNumbers && isNumber(text[i:end]):
			s.release()
			seen = 0
		case isWord:
			s.addWord(text[i:end])
		case class == classSymbol && keepAll && s.least == 1:
			s.emitGram(text[i:end])
		}
		if keepAll {
			copy(last[1:], last[:])
			last[0] = token{i, class}
			s.grams(text[:end], last[:min(seen, maxGram)])
		}
		i = end
	}
	s.release()
}

// emitGram emits a term that is a symbol or an n-gram of tokens, rather than words, unless the lexicon drops it.
func (s *tokenizer) emitGram(gram []byte) {
	if s.lexicon == noLexicon || s.lexicon.Pending != PairSurvey && !s.drops(bytes.TrimSpace(gram)) {
		s.emit(gram)
	}
}

// grams emits the n-grams of two or more tokens that end at the end of text. last has the most recent tokens, latest
// first. An n-gram is emitted only if longestGram allows its length for one of its tokens.
func (s *tokenizer) grams(text []byte, last []token) {
	longest := 0
	for i, t := range last {
		if longest = max(longest, longestGram[t.class]); 0 < i && i < longest {
			s.emitGram(text[t.start:])
		}
	}
}

func (s *tokenizer) addWord(word []byte) {
	if s.drops(word) {
		s.release()
		return
	}
	if s.lexicon.Stemmer != "" {
		word = s.form(word)
	}
	if s.lexicon.joins() {
		s.join(word)
	} else {
		s.appendWord(word)
	}
}

func (s *tokenizer) appendWord(word []byte) {
	start := len(s.buf)
	s.buf = append(s.buf, word...)
	s.terms(start)
}

// nextToken returns the class of the token at text[i], its end, and its length in code points.
func nextToken(classes *charClassTable, text []byte, i int) (class uint8, end, points int) {
	c, size := utf8.DecodeRune(text[i:])
	switch class = classes.of(c); class {
	case classSpace:
		return class, i + size, 1
	case classBrahmic:
		class = classLetter
	case classMark: // a combining mark without a base character counts as a symbol
		class = classSymbol
	}
	for end, points = i+size, 1; end < len(text); end, points = end+size, points+1 {
		c, size = utf8.DecodeRune(text[end:])
		next := classes.of(c)
		if inWord := class == classLetter && (next == classLetter || next == classBrahmic); !inWord && next != classMark {
			break
		}
	}
	return class, end, points
}
