// Package lexicon resolves the keys stop, numbers, stem and phrases of data.text to a text.Lexicon. What depends on the
// documents takes up to two surveys of them: Initial returns the lexicon of the first pass, and Next those that follow.
//
// internal/feature/datastats calls this package. Prediction does not, and so links no word lists. It has no mutable state.
package lexicon

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/text"
)

const (
	// maxEntries bounds the phrases and the forms of stems, which are sent to all trainers.
	maxEntries = 100_000
	// A phrase occurs at least phraseCount times, and its NPMI is above phraseScore.
	phraseCount, phraseScore = 5, 0.5
)

// Options are the settings from which a lexicon follows.
type Options struct {
	*job.Text  // may be nil for Initial
	Rules      compat.DataRules
	Supervised bool // the model predicts labels, and has no topics
}

// Initial returns the lexicon for the first pass over the documents, or nil if none is needed.
func Initial(t Options) *text.Lexicon {
	switch {
	case t.Text == nil || t.Stop.Is("none", "english") && !t.Stem && !t.Phrases && !t.DropsNumbers():
		return nil
	case t.Stop.Language == "auto" || t.Stem:
		return &text.Lexicon{Pending: text.WordSurvey, NoNumbers: t.DropsNumbers()}
	}
	return withStopWords(t, nil)
}

// Next returns the lexicon that follows from the counts of a survey. The error is Invalid.
func Next(t Options, counts *text.Counter) (*text.Lexicon, error) {
	if was := counts.Lexicon(); was.Pending == text.PairSurvey {
		l := withStopWords(t, was.Languages)
		l.Stop, l.Stemmer, l.Stems, l.Forms = was.Stop, was.Stemmer, was.Stems, was.Forms
		l.Pending, l.Phrases = "", phrases(counts)
		return l, nil
	}
	var detected []string
	language := t.Stop.Language
	if stopLists()[language] == nil {
		detected = detect(counts)
		language = cmp.Or(cmp.Or(detected...), "english")
	}
	l := withStopWords(t, detected)
	if !t.Stem {
		return l, nil
	}
	if !text.HasStemmer(language) {
		return nil, param.Errorf(param.Invalid,
			"data.text.stem: there is no stemmer for %s: remove the key, or name another language in data.text.stop", language)
	}
	l.Stemmer = language
	stopOtherForms(l, t, counts)
	addForms(l, counts)
	return l, nil
}

// withStopWords returns a lexicon without stems and phrases.
func withStopWords(t Options, detected []string) *text.Lexicon {
	l := &text.Lexicon{Languages: detected, NoNumbers: t.DropsNumbers()}
	if t.Rules.Has(compat.FoldedSpellings) {
		l.Letters = lettersOf(append([]string{t.Stop.Language}, detected...))
	}
	listed := stopWords
	if t.Supervised && t.Rules.Has(compat.ShortStopLists) {
		listed = functionWords
	}
	words, keep := text.Words(t.Stop.Words), buffer.Map(text.Words(t.Stop.Keep), l.Respell)
	switch language := t.Stop.Language; {
	case language == "english" || language == "auto" && detected == nil: // exactly the list of scikit-learn
		words = append(words, text.EnglishStopWords()...)
	case language == "auto":
		words = append(words, listed(detected...)...)
	default:
		words = append(words, listed(language)...)
	}
	words = slices.DeleteFunc(buffer.Map(words, l.Respell), func(word string) bool { return slices.Contains(keep, word) })
	slices.Sort(words)
	l.Stop = slices.Compact(words)
	if t.Phrases {
		l.Pending = text.PairSurvey
	}
	return l
}

// stopOtherForms adds the words with the stem of one of the job's own stop words.
func stopOtherForms(l *text.Lexicon, t Options, counts *text.Counter) {
	stems, keep := map[string]bool{}, buffer.Map(text.Words(t.Stop.Keep), l.Respell)
	for _, word := range buffer.Map(text.Words(t.Stop.Words), l.Respell) {
		if !slices.Contains(keep, word) {
			stems[l.Stem(word)] = true
		}
	}
	if len(stems) == 0 {
		return
	}
	for term := range counts.Totals {
		if word := l.Respell(strings.ToLower(string(term))); stems[l.Stem(word)] && !slices.Contains(keep, word) {
			l.Stop = append(l.Stop, word)
		}
	}
	slices.Sort(l.Stop)
	l.Stop = slices.Compact(l.Stop)
}

// addForms lets the most frequent word of each stem stand for it.
func addForms(l *text.Lexicon, counts *text.Counter) {
	forms, totals := map[string]string{}, map[string]uint64{}
	for term, n := range counts.Totals {
		word := l.Respell(string(term))
		if _, stop := slices.BinarySearch(l.Stop, strings.ToLower(word)); stop {
			continue
		}
		if stem := l.Stem(word); n > totals[stem] {
			forms[stem], totals[stem] = word, n
		}
	}
	maps.DeleteFunc(totals, func(stem string, _ uint64) bool { return forms[stem] == stem })
	l.Stems = mostFrequent(totals)
	l.Forms = buffer.Map(l.Stems, func(stem string) string { return forms[stem] })
}

// phrases returns the pairs of words with a high normalized pointwise mutual information,
// NPMI = ln(p(ab) / (p(a) p(b))) / -ln p(ab) (Bouma, 2009).
func phrases(counts *text.Counter) []string {
	frequent, words := map[string]uint64{}, 0.0
	for term, n := range counts.Totals {
		if n >= phraseCount {
			frequent[string(term)] = n
		}
		if bytes.IndexByte(term, ' ') < 0 {
			words += float64(n)
		}
	}
	logShare := func(term string) float64 { return linalg.Log(float64(frequent[term]) / words) }
	found := map[string]uint64{}
	for term, n := range frequent {
		a, b, isPair := strings.Cut(term, " ")
		if isPair && (logShare(a)+logShare(b))/logShare(term)-1 > phraseScore {
			found[term] = n
		}
	}
	return mostFrequent(found)
}

// mostFrequent returns up to maxEntries keys, the most frequent first.
func mostFrequent(totals map[string]uint64) []string {
	keys := slices.SortedFunc(maps.Keys(totals), func(a, b string) int {
		return cmp.Or(cmp.Compare(totals[b], totals[a]), cmp.Compare(a, b))
	})
	return keys[:min(len(keys), maxEntries)]
}
