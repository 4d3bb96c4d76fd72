package text

import (
	"bytes"
	"unicode/utf8"
)

// characters emits the character n-grams of a normalized text.
func (s *tokenizer) characters(text []byte) {
	var starts [maxWords]int // of the last characters, the latest first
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
	class uint8 // classLetter for all words
}

// tokens emits the terms of a normalized text under the word analyzer.
//
// Where words cannot be told apart, n-grams of tokens stand in for them. Texts with such a
// script, or with a Brahmic one, also keep their punctuation and words of one letter: a
// single letter is a syllable there, and the character n-grams that are the usual way to
// classify these languages lose 1 to 2 points of accuracy without them.
func (s *tokenizer) tokens(text []byte) {
	var last [maxGram]token // the latest first
	classes, keepAll := classes(), s.normal.scripts
	for i, seen := 0, 1; i < len(text); seen++ {
		class, end, points := nextToken(classes, text, i)
		isWord := class == classLetter && (points > 1 || keepAll)
		if !isWord && class != classSpace && text[i] != '-' {
			s.release()
		}
		switch {
		case longestGram[class] > 0:
			s.buf, s.starts = s.buf[:0], s.starts[:0] // no run of words goes across it
			if n := s.lexicon.unspacedStop(text[i:]); n > 0 {
				end, seen = i+n, 0 // nor an n-gram across a stop word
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

// emitGram emits a term that is not made of words.
func (s *tokenizer) emitGram(gram []byte) {
	if s.lexicon == noLexicon || s.lexicon.Pending != PairSurvey && !s.drops(bytes.TrimSpace(gram)) {
		s.emit(gram)
	}
}

// grams emits the n-grams of two or more tokens that end the text.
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
	case classMark: // without a base character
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
