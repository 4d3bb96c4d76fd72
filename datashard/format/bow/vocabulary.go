package bow

import (
	"io"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// ReadVocabulary reads a file with one word per line, which must have exactly the given number of words. The word at
// index i names column i, whose id is i + 1. Errors give name as the file's name, and the line.
func ReadVocabulary(r io.Reader, name string, words int64) ([]string, error) {
	in := newLineReader(r, name)
	var list []string
	lineOf := map[string]int64{}
	for {
		line, err := in.nextEntry("word")
		switch {
		case err == io.EOF && int64(len(list)) < words:
			return nil, param.Errorf(param.Invalid, "%s: has %d words, but the documents have %d: give the matching vocabulary", name, len(list), words)
		case err == io.EOF:
			return list, nil
		case err != nil:
			return nil, err
		case isBinary(line):
			return nil, in.errorf("is binary data, not text: give one word per line, in UTF-8")
		case int64(len(list)) >= words:
			return nil, in.errorf("has more words than the documents, which have %d: give the matching vocabulary, "+
				"with one word per line. gensim records the number of all words only if it is given id2word", words)
		}
		word := string(line)
		if first, ok := lineOf[word]; ok {
			return nil, in.errorf("word %s is repeated (also in line %d): words must be unique", table.Quote(word), first)
		}
		lineOf[word] = in.number
		list = append(list, word)
	}
}

// Numbers returns the id that each of words has in another vocabulary, counted from 1. Words that the vocabulary lacks
// get new ids after its last one.
func Numbers(words, vocabulary []string) []uint64 {
	known := make(map[string]uint64, len(vocabulary))
	for i, w := range vocabulary {
		known[w] = uint64(i) + 1
	}
	numbers, behind := make([]uint64, len(words)), uint64(len(vocabulary))
	for i, w := range words {
		if numbers[i] = known[w]; numbers[i] == 0 {
			behind++
			numbers[i] = behind
		}
	}
	return numbers
}
