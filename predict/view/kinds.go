package view

import (
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/report/chart"
	"parley/internal/report/display"
	"parley/internal/report/explain"
	"parley/internal/report/topics"
	"parley/predict/recommend"
	"parley/predict/trees"
)

// treeView shows the size of a forest, and its most important features.
type treeView struct{ general }

func (v treeView) Words(j *job.Job, r *artifact.Report) Words {
	w := v.general.Words(j, r)
	if r != nil && r.Trees != nil {
		w.SizeSentence, w.SizePhrase = fmt.Sprintf(" Trees kept: %d.", *r.Trees), fmt.Sprintf("%d trees kept, ", *r.Trees)
	}
	return w
}

func (treeView) Read(m *artifact.Model, top int, _ bool) (Learned, error) {
	forest, err := trees.Read(m)
	if err != nil {
		return Learned{}, err
	}
	s := forest.Summarize()
	l := Learned{Summary: s, Explainer: forest, Features: int64(len(s.Importances)), Subject: "Trees", Page: s.Parts()}
	table := l.newTable()
	display.Fprintf(table, "\ntrees: %d, leaves: %d, greatest depth: %d\n", s.Trees, s.Leaves, s.Depth)
	display.Fprintf(table, "\nimportance (share of the gain, splits)\n")
	for _, f := range s.Importances[:min(len(s.Importances), 2*top)] {
		display.Fprintf(table, "  %5.1f%%\t%d\t%s\n", 100*f.Share, f.Splits, display.Printable(f.Feature))
	}
	if note := s.StatisticsNote(); note != "" {
		display.Fprintf(table, "\n%s\n", display.Printable(note))
	}
	return l, nil
}

// itemView shows the sizes and settings of a recommender, and its most popular items.
type itemView struct{}

func (itemView) Words(j *job.Job, _ *artifact.Report) Words {
	return Words{Model: fmt.Sprintf("a recommender (%s) for the users in %q and the items in %q", j.Model.Kind, j.Data.User, j.Data.Item),
		Kind: j.Model.Kind, Columns: "items", Use: "recommend", Arguments: "--out top10.csv", Show: "model show",
		NoHoldout: "No events were held out (data.holdout), so there are no metrics."}
}

func (itemView) Read(m *artifact.Model, top int, _ bool) (Learned, error) {
	s, err := recommend.Summarize(m, top)
	if err != nil {
		return Learned{}, err
	}
	l := Learned{Recommender: s, Subject: "Items", Page: s.Parts()}
	facts := buffer.Map(s.Facts(), func(f chart.Tile) string { return f.Name + ": " + f.Value })
	table := l.newTable()
	display.Fprintf(table, "\n%s\n\nmost popular items\n", strings.Join(facts, ", "))
	header, rows := s.Table()
	for _, row := range append([][]string{header}, rows...) {
		display.Fprintf(table, "\t%s\t%s\t%s\n", row[0], row[1], row[2])
	}
	return l, nil
}

// topicView is the view of topic models. It does not list the topics, which parley topics and the topic browser show.
type topicView struct{ general }

func (topicView) Words(j *job.Job, _ *artifact.Report) Words {
	return Words{Model: fmt.Sprintf("a model of %d topics (%s)", j.Model.Topics, j.Model.Kind),
		Kind: j.Model.Kind, Columns: "encoded features", Use: "transform", Show: "topics"}
}

func (topicView) Browse(m *artifact.Model, assets string) (string, error) {
	const shownTerms = 10
	list, err := explain.Topics(m, shownTerms)
	if err != nil {
		return "", err
	}
	page, err := topics.New(m, list)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = page.WriteLinked(&text, assets)
	return text.String(), err
}
