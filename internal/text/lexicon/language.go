package lexicon

import (
	"embed"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/zoomio/stopwords"

	"parley/internal/text"
)

// bundledLists has a file of stop words for each of most languages. Comments name the authors and the license.
//
//go:embed stopwords/*.txt
var bundledLists embed.FS

// stopLists has the core stop words of each language, by which it is detected.
var stopLists = sync.OnceValue(func() map[string][]string {
	lists := map[string][]string{
		"chinese":  parseList(stopwords.StopWordsZh),
		"english":  text.EnglishStopWords(),
		"hindi":    parseList(stopwords.StopWordsHi),
		"japanese": parseList(stopwords.StopWordsJa),
		"korean":   parseList(stopwords.StopWordsKo),
	}
	files, _ := bundledLists.ReadDir("stopwords") // embedded files can always be read
	for _, file := range files {
		list, _ := bundledLists.ReadFile("stopwords/" + file.Name())
		lists[strings.TrimSuffix(file.Name(), ".txt")] = parseList(string(list))
	}
	return lists
})

// parseList returns the words of a list, in which | and # begin comments.
func parseList(list string) []string {
	comments := regexp.MustCompile(`[|#].*`)
	return text.Words(strings.Fields(comments.ReplaceAllString(list, "")))
}

// longLists are the extended stop lists for topic models. They add adverbs, numerals and general verbs, which the core
// lists lack, and which would otherwise be among the top terms of topics.
var longLists = map[string]string{
	"english": stopwords.StopWordsEn, "french": stopwords.StopWordsFr, "german": stopwords.StopWordsDe,
	"russian": stopwords.StopWordsRu + russianPronouns, "spanish": stopwords.StopWordsEs, "chinese": chineseAuxiliaries,
}

// These fill gaps in the lists: inflected pronouns, and negations and modal verbs.
const (
	russianPronouns = `
которое которую которым котором которому которыми своё своя своем своём своему своим своими одна одно одну одни одном
одним самая самое самые самых такого таким таких такую каждого каждом каждой какие какое всякий либо должна должны`
	chineseAuxiliaries = `没有 不能 不会 不可 不要 不必 不用 可能 能够 应该 必须 已经`
)

// subjects are the words in longLists that can be the subject of a document, and so are not treated as stop words.
const subjects = `
act auth cause causes date effect ending fix home id index information invention kg km line mg million ml mug new old
page pages research results right run section shed stop tip value words world zero
droite essai état force mine parole pièce retour sein valeur voie
dasein ei gott mann mensch menschen mittel ordnung recht rechte suche uhr wissen
acuerdo embargo empleo pais poder sal trabajar trabajo valor
белый вечер взгляд вода война вопрос глаз голова голос город дверь деньги дом дорога друг душа жена женщина жизнь
жить земля имя книга комната лицо любить люди мать машина мир мира москва народ нога ночь окно отец писать плечо пол
путь работа работать ребенок россия рука русский свет сила слово советский стол страна товарищ улица утро человек
`

// sentiments are the words of the core lists that praise or blame, in Chinese, Hungarian, Indonesian, Korean, Romanian
// and Russian. The English list stays that of scikit-learn.
const sentiments = `
好 极了 贼死
jó jól jobban
pantas percuma
좋아 낫다 못하다
bine bucur bună
лучше хорошо
`

// functionWords returns the stop words of some languages for a model with labels, which may depend on any word with
// a meaning. The long lists have words such as good and bad.
func functionWords(languages ...string) (words []string) {
	kept := strings.Fields(sentiments)
	for _, language := range languages {
		words = append(words, stopLists()[language]...)
	}
	return slices.DeleteFunc(words, func(word string) bool { return slices.Contains(kept, word) })
}

// spellings has the letters that writers of a language exchange, and the one that stands for both.
var spellings = map[string]map[string]string{
	"romanian": {"ş": "ș", "Ş": "Ș", "ţ": "ț", "Ţ": "Ț"}, // the cedillas of old fonts become commas
	"russian":  {"ё": "е", "Ё": "Е"},
}

// lettersOf returns text.Lexicon.Letters for some languages.
func lettersOf(languages []string) map[string]string {
	letters := map[string]string{}
	for _, language := range languages {
		maps.Copy(letters, spellings[language])
	}
	return letters
}

// stopWords returns all stop words of some languages, for a topic model.
func stopWords(languages ...string) (words []string) {
	kept := strings.Fields(subjects)
	for _, language := range languages {
		more := slices.DeleteFunc(parseList(longLists[language]), func(w string) bool { return slices.Contains(kept, w) })
		words = slices.Concat(words, stopLists()[language], more)
	}
	return words
}

// A language is detected if its stop words make up leastShare of all words. The chanceWords most frequent of these stop
// words are not counted, since they may happen to be words of another language.
const leastShare, chanceWords = 0.01, 3

// detect returns the languages of the counted documents, the main one first. A word counts for only one of them.
func detect(counts *text.Counter) (languages []string) {
	totals, all := stopTotals(counts)
	for {
		best, most := "", uint64(leastShare*float64(all))
		for _, language := range slices.Sorted(maps.Keys(stopLists())) {
			if n := evidence(stopLists()[language], totals); n > most {
				best, most = language, n
			}
		}
		if best == "" {
			return languages
		}
		if best != "chinese" || !slices.Contains(languages, "japanese") { // which has the same characters
			languages = append(languages, best)
		}
		for _, word := range stopWords(best) {
			delete(totals, word)
		}
	}
}

// stopTotals returns how often the stop words of all languages occur, and the number of words.
func stopTotals(counts *text.Counter) (totals map[string]uint64, all uint64) {
	totals = map[string]uint64{}
	for _, list := range stopLists() {
		for _, word := range list {
			if len(word) > 2 { // shorter ones are often codes
				totals[word] = 0
			}
		}
	}
	for term, n := range counts.Totals {
		if _, listed := totals[string(term)]; listed {
			totals[string(term)] = n
		}
		if text.IsWordLike(term) {
			all += n
		}
	}
	return totals, all
}

func evidence(list []string, totals map[string]uint64) (sum uint64) {
	found := map[string]uint64{}
	for _, word := range list {
		found[word] = totals[word]
	}
	for _, n := range slices.Sorted(maps.Values(found))[:len(found)-chanceWords] {
		sum += n
	}
	return sum
}
