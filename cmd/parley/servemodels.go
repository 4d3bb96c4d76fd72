package main

import (
	"crypto/sha256"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/shardcache"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/node"
	"parley/node/exit"
	"parley/predict/corpus"
	"parley/serve"
	"parley/serve/loader"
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
	kept, err := keptByModel(o.keep, names, corpora)
	if err != nil {
		return nil, err
	}
	rows, err := byModel("--require-data", o.rows, names)
	if err != nil {
		return nil, err
	}
	required, err := requirementsOf(o.require, names, rows)
	if err != nil {
		return nil, err
	}
	if err := o.data.check(); err != nil {
		return nil, exit.Usagef("%v", err)
	}
	var cache *shardcache.Cache
	if len(o.corpora) > 0 {
		cache = o.data.Open(false, warnOfCache)
	}
	entries := make([]serve.Entry, len(args))
	for i := range entries {
		show := printOfModel
		if len(entries) > 1 {
			show = func(line string) { printOfModel(names[i] + ": " + line) }
		}
		entries[i] = serve.Entry{Name: names[i], Loader: loader.Loader{Store: remote, Path: job.Location(paths[i]),
			Corpus: job.Location(corpora[i]), Warn: warner("input"), Keep: kept[i], Cache: cache,
			Require: required[i], RequireData: job.Location(rows[i]), Encoding: o.encoding,
			AllowExec: o.code.allowExec, Device: o.code.device, Print: show}}
		entries[i].ContractFile = o.contractFile(names[i], paths[i])
		if shadows[i] != "" {
			entries[i].Shadow = loader.Loader{Store: remote, Path: job.Location(shadows[i]),
				AllowExec: o.code.allowExec, Device: o.code.device, Print: show}
		}
	}
	return entries, nil
}

// contractFile returns where a server that follows a model keeps the fields of its requests, or "" for nowhere. Without
// --watch, a restart is how a model is deployed, and the model's own fields count.
func (o *serveOptions) contractFile(name, location string) string {
	if o.watch == 0 {
		return ""
	}
	dir := o.data.DataDir
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			notef("%v, so a restart may change the order of fields: give --data-dir", err)
			return ""
		}
		dir = filepath.Join(cache, "parley-data")
	}
	location = strings.TrimSuffix(job.Location(location).String(), "/")
	if absolute, err := filepath.Abs(location); err == nil && !strings.Contains(location, "://") {
		location = absolute
	}
	return filepath.Join(dir, "contracts", fmt.Sprintf("%.12x.json", sha256.Sum256([]byte(name+"="+location))))
}

// keptByModel parses the values of --keep into a list of columns for each model. names and corpora have each model's
// name and its --corpus. A value without NAME= applies to all models that have a corpus.
func keptByModel(values, names, corpora []string) ([][]string, error) {
	lists := make([][]string, len(names))
	for _, value := range values {
		name, text, found := strings.Cut(value, "=")
		if !found {
			name, text = "", value
		}
		columns, err := csv.NewReader(strings.NewReader(text)).Read() // as other commands read their --keep
		if err != nil {
			return nil, fmt.Errorf("--keep %s: give column names separated by commas, such as id,title", value)
		}
		for _, column := range columns {
			if corpus.IsHitField(column) {
				return nil, fmt.Errorf("--keep: each similar document has the field %s already: "+
					"rename that column in the corpus", column)
			}
		}
		used := false
		for i := range names {
			if corpora[i] != "" && appliesTo(name, names, i) {
				lists[i] = append(lists[i], columns...)
				used = true
			}
		}
		if !used {
			return nil, fmt.Errorf("--keep %s names columns of a corpus, but its model has none: give it with --corpus", value)
		}
	}
	return lists, nil
}

// requirementsOf parses the values of --require into a list for each model. names and rows have each model's name and
// its --require-data. A value without NAME= applies to all models that have --require-data.
func requirementsOf(values, names, rows []string) ([]require.List, error) {
	lists := make([]require.List, len(names))
	for _, value := range values {
		name, text, found := strings.Cut(value, "=")
		if !found || strings.ContainsAny(name, "<>") || strings.IndexAny(text, "<>") < 1 {
			name, text = "", value
		}
		list, err := require.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("--require: %w", err)
		}
		used := false
		for i := range names {
			if rows[i] != "" && appliesTo(name, names, i) {
				lists[i], used = append(lists[i], list...), true
			}
		}
		if !used {
			return nil, fmt.Errorf("--require %s needs labeled rows for its model: give them with --require-data", value)
		}
	}
	for i := range rows {
		if rows[i] != "" && lists[i] == nil {
			return nil, fmt.Errorf("--require-data %s is not used: add --require, such as 'auc>=0.8'", job.Location(rows[i]))
		}
	}
	return lists, nil
}

// appliesTo reports whether the NAME= of a flag's value stands for model i. An empty one stands for all models. A single
// model without a name takes any, since it gets that of its job only when it is loaded.
func appliesTo(name string, names []string, i int) bool {
	return name == "" || name == names[i] || len(names) == 1 && names[0] == ""
}

// cutName splits [NAME=]PATH. A path may itself contain a =, as in runs/day=3.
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

// byModel returns the value of a [NAME=]PATH flag for each model, or "".
func byModel(flag string, values, names []string) ([]string, error) {
	paths := make([]string, len(names))
	for _, value := range values {
		name, path := cutName(value)
		i := slices.Index(names, name)
		if len(names) == 1 && (name == "" || names[0] == "") {
			i = 0
		} else if name == "" || i < 0 {
			return nil, fmt.Errorf("%s must name its model: use the same NAME for both, as in a=MODEL %s a=PATH", flag, flag)
		}
		if paths[i] != "" || path == "" {
			return nil, fmt.Errorf("%s takes exactly one path per model", flag)
		}
		paths[i] = path
	}
	return paths, nil
}
