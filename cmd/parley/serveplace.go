package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
	"parley/node"
	"parley/predict"
	"parley/serve"
)

// entries returns the models that the arguments of parley serve name, with their shadows and corpora.
func (o *serveOptions) entries(args []string, remote *node.Remote) ([]serve.Entry, error) {
	names, paths := make([]string, len(args)), make([]string, len(args))
	for i, arg := range args {
		names[i], paths[i] = cutName(arg)
	}
	shadows, err := byModel("--shadow", o.shadows, names)
	if err != nil {
		return nil, err
	}
	corpora, err := byModel("--corpus", o.corpora, names)
	if err != nil {
		return nil, err
	}
	entries := make([]serve.Entry, len(args))
	for i := range entries {
		entries[i] = serve.Entry{Name: names[i], Place: modelPlace{remote, paths[i], corpora[i]}}
		if shadows[i] != "" {
			entries[i].Shadow = modelPlace{remote: remote, path: shadows[i]}
		}
	}
	return entries, nil
}

// cutName splits [NAME=]PATH. A path may have a = of its own, as in runs/day=3.
func cutName(arg string) (name, path string) {
	name, path, found := strings.Cut(arg, "=")
	if _, err := os.Stat(arg); !found || err == nil || strings.Contains(name, "/") {
		return "", arg
	}
	if full, err := job.AtHome(path); err == nil {
		path = full
	}
	return name, path
}

// byModel returns the path that a flag has for each model, or "".
func byModel(flag string, values, names []string) ([]string, error) {
	paths := make([]string, len(names))
	for _, value := range values {
		name, path := cutName(value)
		i := slices.Index(names, name)
		if len(names) == 1 && (name == "" || names[0] == "") {
			i = 0
		} else if name == "" || i < 0 {
			return nil, fmt.Errorf("%s must say for which model it is: give both the same name, as in a=MODEL %s a=PATH", flag, flag)
		}
		if paths[i] != "" || path == "" {
			return nil, fmt.Errorf("%s takes one path for a model", flag)
		}
		paths[i] = path
	}
	return paths, nil
}

// modelPlace is a folder or URL with a model. It implements serve.Place.
type modelPlace struct {
	remote       *node.Remote
	path, corpus string
}

func (p modelPlace) String() string { return job.Shown(p.path) }

func (p modelPlace) Stamp(ctx context.Context) (string, error) {
	if strings.Contains(p.path, "://") {
		return p.remote.ModelStamp(ctx, p.path)
	}
	return predict.Stamp(p.path), nil
}

func (p modelPlace) Load(ctx context.Context) (l serve.Loaded, err error) {
	dir, done, err := p.remote.Model(ctx, p.path, "")
	if err != nil {
		return l, err
	}
	defer done()
	if l.Model, err = predict.Open(dir); err != nil { // nobody knows the temporary folder of a URL
		return l, param.Errorf(param.KindOf(err), "%s", strings.ReplaceAll(err.Error(), dir, p.String()))
	}
	if p.corpus == "" {
		return l, nil
	}
	if err := hasTopics(l.Stored); err != nil {
		return l, fmt.Errorf("--corpus: %w", err)
	}
	err = eachVector(ctx, l.Scorer, predictRows{path: p.corpus}, func(vectors []float64) { l.Corpus = append(l.Corpus, vectors...) })
	return l, err
}
