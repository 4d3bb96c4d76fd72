package bow

import (
	"io"
	"slices"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// Vocabulary has the names of the columns of a bag of words.
type Vocabulary struct {
	Words []string // the word at index i names column i, whose id in the documents is i + 1
	// Lines are the lines of the file. Up to version 0.6.0 they were the names, whatever else they had besides a word.
	Lines []string
	// Unsure says that the lines have numbers that are no ids, so that their order may not be that of the columns.
	Unsure bool
	// Longer says that there are more words than the documents declare: see ReadLongerVocabulary.
	Longer bool
}

// AnyColumns stands for the number of columns of documents that do not declare it, as those of libsvm.
const AnyColumns = -1

// ReadVocabulary reads the names of so many columns. The file has a word per line, in the order of the columns, or
// words with their ids: see withIDs. Errors give name as the file's name, and the line.
func ReadVocabulary(r io.Reader, name string, columns int64) (Vocabulary, error) {
	return readVocabulary(r, name, columns, false)
}

// ReadLongerVocabulary is ReadVocabulary, but a dictionary of gensim may have more words than there are columns.
// Without id2word, gensim declares only the columns up to the last one that occurs.
func ReadLongerVocabulary(r io.Reader, name string, columns int64) (Vocabulary, error) {
	return readVocabulary(r, name, columns, true)
}

func readVocabulary(r io.Reader, name string, columns int64, mayBeLonger bool) (v Vocabulary, err error) {
	in := newLineReader(r, name)
	// gensim's file has one line more than there are columns, and another one shows that a file is too long.
	for columns < 0 || mayBeLonger || int64(len(v.Lines))-1 <= columns {
		line, err := in.nextEntry("word")
		if err == io.EOF {
			break
		}
		if err != nil {
			return Vocabulary{}, err
		}
		if isBinary(line) {
			return Vocabulary{}, in.errorf("is binary data, not text: give one word per line, or set data.train.encoding or --encoding")
		}
		v.Lines = append(v.Lines, string(line))
	}
	if columns < 0 {
		columns = namedColumns(v.Lines)
	}
	if gensim, ok := gensimWords(v.Lines); ok && mayBeLonger {
		named := slices.Max(gensim.ids) + 1
		if v.Longer = named > columns && gensim.fit(0, named); v.Longer {
			columns = named
		}
	}
	if v.Words, err = withIDs(v.Lines, name, columns); v.Words != nil || err != nil {
		return v, err
	}
	if err := checkWords(v.Lines, name, columns); err != nil {
		return Vocabulary{}, err
	}
	v.Words, v.Unsure = withoutCounts(v.Lines)
	return v, nil
}

// checkWords returns an error unless lines are distinct, and one for each column.
func checkWords(lines []string, name string, columns int64) error {
	if int64(len(lines)) < columns {
		return param.Errorf(param.Invalid, "%s: has %d words, but the documents have %d: give the matching vocabulary",
			name, len(lines), columns)
	}
	if int64(len(lines)) > columns {
		return param.Errorf(param.Invalid, "%s:%d: has more words than the documents, which have %d: give the "+
			"matching vocabulary, with one word per line. gensim records the number of all words only if it is "+
			"given id2word", name, columns+1, columns)
	}
	if first, again := repeated(lines); again > 0 {
		return param.Errorf(param.Invalid, "%s:%d: word %s is repeated (also in line %d): words must be unique",
			name, again+1, table.Quote(lines[again]), first+1)
	}
	return nil
}

// repeated returns the positions of the first word that occurs twice, or zeros.
func repeated(words []string) (first, again int) {
	seen := make(map[string]int, len(words))
	for i, word := range words {
		if first, ok := seen[word]; ok {
			return first, i
		}
		seen[word] = i
	}
	return 0, 0
}

// Numbers returns the id that each word has in the vocabulary of a model, counted from 1. Words that this lacks get new
// ids after its last one.
func (v Vocabulary) Numbers(vocabulary []string) []uint64 {
	known := make(map[string]uint64, len(vocabulary))
	for i, w := range vocabulary {
		known[w] = uint64(i) + 1
	}
	isKnown := func(word string) bool { return known[word] > 0 }
	words := v.Words
	if len(v.Lines) == len(words) && !slices.ContainsFunc(words, isKnown) { // the model may be of an earlier release
		words = v.Lines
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
