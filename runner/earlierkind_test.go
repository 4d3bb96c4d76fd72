package runner

import (
	"strings"
	"testing"
)

func TestDraftTakesTheKindOfAnUnsupervisedModel(t *testing.T) {
	f := newFixture(t)
	f.write("docs.txt", strings.Repeat("The rocket has reached its orbit around the moon.\n"+
		"The hockey team has scored a goal in the last game.\nThe crew of the rocket is watching the game.\n", 5))
	f.write("events.csv", "user,item\n"+strings.Repeat("ann,tea\nann,jam\nbob,tea\nbob,ham\ncy,jam\ncy,ham\n", 5))
	for _, c := range []struct{ kind, data, size, key string }{
		{"lsi", "docs.txt", "model.topics=2", "model.init"},
		{"lda", "docs.txt", "model.topics=2", "model.init"},
		{"nmf", "docs.txt", "model.topics=2", "model.start_from"},
		{"als", "events.csv", "model.rank=2", "model.start_from"},
	} {
		first := f.train(Request{Path: c.data, Draft: Draft{Model: c.kind}, Overrides: []string{c.size}, Output: c.kind}).Job
		next := f.train(Request{Path: c.data, Overrides: []string{c.key + "=" + c.kind}}.dry()).Job
		f.equal("the kind and the format", []string{next.Model.Kind, next.Data.Train.Format},
			[]string{c.kind, first.Data.Train.Format})
		if c.key == "model.init" {
			f.equal("the topics", next.Model.Topics, 2)
		}
	}
	f.write("new.csv", table(2, 100))
	labeled := Request{Path: "new.csv", Draft: Draft{Label: "a"}, Overrides: []string{"model.start_from=lsi"}}
	if kind := f.train(labeled.dry()).Job.Model.About(); !kind.Supervised() {
		t.Errorf("a command with a label gets the kind %s", kind.Name)
	}
}

func TestDraftedUpdateKeepsTheTokenization(t *testing.T) {
	f := newFixture(t)
	f.write("docs.txt", strings.Repeat("The rockets have reached their orbits.\nThe teams have scored goals.\n", 5))
	settings := []string{"model.topics=2", "data.text.stem=true", "data.text.ngrams=[1, 2]", "data.text.lowercase=false",
		"data.text.weight=binary"}
	f.train(Request{Path: "docs.txt", Draft: Draft{Model: "lsi"}, Overrides: settings, Output: "first"})
	text := f.train(Request{Path: "docs.txt", Overrides: []string{"model.init=first"}, Output: "next"}).Job.Data.Text
	f.equal("the settings", []any{text.Stem, text.NGrams, text.Lowercase, text.Weight},
		[]any{true, []int{1, 2}, false, "binary"})
}
