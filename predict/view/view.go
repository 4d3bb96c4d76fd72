// Package view presents models to people. parley train, parley model show and the web UI get a View from Of, and so
// need not know the kinds. Views have no state, and are safe for concurrent use.
package view

import (
	"io"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/report/chart"
	"parley/internal/report/effects"
	"parley/internal/report/explain"
	"parley/internal/rows/batch"
	"parley/predict/recommend"
	"parley/predict/trees"
)

// A View presents the models of one or more kinds.
type View interface {
	// Words returns the phrases that describe a job's model. The report of its training may be nil.
	Words(*job.Job, *artifact.Report) Words
	// Read returns what a model has learned, such as its largest weights or most important features. top limits these
	// lists: to top weights of each sign, 2·top features or effects, or top items. If draw is set, Read also fills
	// Learned.Page, or returns a param.Invalid error if the model has nothing to draw.
	Read(m *artifact.Model, top int, draw bool) (Learned, error)
}

// A Browser is a View that has an interactive document for the web UI, in place of a page.
type Browser interface {
	// Browse returns the document, which loads its script and styles from the URL path assets.
	Browse(m *artifact.Model, assets string) (string, error)
}

// Of returns the view of a kind. Kinds without one of their own get a general view.
func Of(name string) View {
	switch {
	case name == "gbdt":
		return treeView{}
	case name == "als":
		return itemView{}
	case kind.Of(name).RunsCode:
		return moduleView{}
	case kind.Of(name).HasTopics():
		return topicView{}
	}
	return general{}
}

// Words are the parts of messages that depend on the kind of a model.
type Words struct {
	Model   string // such as "a binary classifier (logistic) that predicts churned"
	Kind    string // such as "logistic" or "poisson gam"
	Columns string // the plural noun for its columns, which are not those of the data
	// NoHoldout is the sentence for a job that holds out no rows. If it is empty, the holdout is never mentioned.
	NoHoldout string
	// SizeSentence and SizePhrase give the size of the model, if training has chosen it. Each includes its separator.
	SizeSentence, SizePhrase string
	// Use and Show are the commands that apply and display the model. Use takes Arguments, or else a data file.
	Use, Arguments, Show string
	UseFlags             string // what Use needs besides; it begins with a space
}

// Learned is what a model has learned. parley model show --json prints it.
type Learned struct {
	Heaviest    []explain.OutputWeights `json:"heaviest,omitempty"` // of a linear model, in the order of its classes
	Effects     []effects.Effect        `json:"effects,omitempty"`  // of an additive model, the most important first
	Recommender *recommend.Summary      `json:"recommender,omitempty"`
	*trees.Summary

	Features  int64              `json:"-"` // the number of features, or 0 if it equals that of the columns
	Tables    []*strings.Builder `json:"-"` // each with lines of tab-separated cells, which are escaped already
	Units     string             `json:"-"` // a sentence on the units of the weights in Tables, or ""
	Subject   string             `json:"-"` // of the page, such as "Effects"
	Page      []chart.HTML       `json:"-"`
	Explainer Explainer          `json:"-"` // nil if the page needs no rows
}

// An Explainer draws the SHAP values of a sample of rows.
type Explainer interface {
	SampleRows() int64 // how many it should get
	SHAPParts(rows *batch.CSR) ([]chart.HTML, error)
}

func (l *Learned) newTable() io.Writer {
	l.Tables = append(l.Tables, new(strings.Builder))
	return l.Tables[len(l.Tables)-1]
}
