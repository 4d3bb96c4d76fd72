package lexicon

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/text"
)

// terms returns the distinct terms of a document, after the surveys that the options need.
func terms(t *testing.T, o Options, doc string) string {
	t.Helper()
	for l := Initial(o); ; {
		counts, err := text.NewCounter(text.Options{Lowercase: true, Stop: "none", NGramMin: 1, NGramMax: 1, MaxDF: 1,
			Weight: "count", IDF: "smooth", Analyzer: "word", Lexicon: l})
		if err != nil {
			t.Fatal(err)
		}
		counts.Add([]byte(doc))
		if l.Pending == "" {
			var found []string
			for term := range counts.Totals {
				found = append(found, string(term))
			}
			return strings.Join(found, " ")
		}
		if l, err = Next(o, counts); err != nil {
			t.Fatal(err)
		}
	}
}

func options(language string, rules compat.DataRules) Options {
	return Options{Text: &job.Text{Stop: job.StopWords{Language: language}}, Rules: rules, Supervised: true}
}

func TestModelsWithLabelsKeepWordsOfSentiment(t *testing.T) {
	for language, words := range map[string]string{
		"english": "good better best bad like", "german": "gut besser schlecht", "spanish": "bueno bien mal mejor peor",
		"french": "bon bien", "russian": "хорошо лучше плохо", "hungarian": "jó jól jobban", "romanian": "bine bună",
		"chinese": "好", "korean": "좋아",
	} {
		o, lost := options("auto", 6), func(stop []string) []string {
			return slices.DeleteFunc(strings.Fields(words), func(word string) bool { return !slices.Contains(stop, word) })
		}
		stop := withStopWords(o, []string{language}).Stop
		if len(stop) < 100 || len(lost(stop)) > 0 {
			t.Errorf("%s has %d stop words, among them %v", language, len(stop), lost(stop))
		}
		o.Supervised = false
		topics, earlier := withStopWords(o, []string{language}).Stop, withStopWords(options("auto", 5), []string{language}).Stop
		if len(lost(topics)) == 0 || !slices.Equal(lost(topics), lost(earlier)) {
			t.Errorf("%s: topics drop %v, and earlier rules %v", language, lost(topics), lost(earlier))
		}
	}
}

func TestSpellingsAreOneTerm(t *testing.T) {
	for _, c := range []struct {
		language  string
		rules     compat.DataRules
		stem      bool
		doc, want string
	}{
		{"romanian", 6, false, "Și niște ţări şi nişte țări s\u0326i", "țări"},
		{"romanian", 6, true, "organizație organizație organizaţia organizat", "organizație"},
		{"romanian", 5, false, "și şi", "și"},
		{"russian", 6, false, "ещё Ёлка елка её", "елка"},
		{"russian", 6, true, "ёлка ёлки елка елка", "елка"},
		{"russian", 5, false, "ёлка елка", "елка ёлка"},
		{"auto", 6, false, "это было ещё когда они были там где ёлка или елка", "елка это"},
		{"turkish", 6, false, "kış", "kış"},
	} {
		o := options(c.language, c.rules)
		o.Stem = c.stem
		if got := terms(t, o, c.doc); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
