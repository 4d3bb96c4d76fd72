package feature

import (
	"fmt"

	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// classesOfLabels returns the class of each label of all rows, or nil if each is a class of its own. A warm start keeps
// the earlier classes if each label is a spelling of one.
func (f *Fit) classesOfLabels() map[string]string {
	if !f.plan.config.Rules.Has(compat.LabelSpellings) {
		return nil
	}
	var earlier *coltype.Spellings
	if e := f.plan.Earlier(); e != nil {
		earlier = coltype.NewSpellings(e.LabelNames)
	}
	rows, known := map[string]int64{}, map[string]string{}
	for label, c := range f.AllRows().labels.names {
		rows[label] = c.rows
		if class, ok := earlier.Find(label); ok {
			known[label] = class
		}
	}
	if len(known) == len(rows) && len(rows) > 0 {
		return known
	}
	return coltype.MergeClasses(rows)
}

// classLabels returns the statistics of the labels, with one entry for all spellings of a class.
func (f *Fit) classLabels() *labelStats {
	classes := f.classesOfLabels()
	if classes == nil {
		return &f.labels
	}
	merged := f.labels
	merged.names = map[string]*labelCount{}
	for label, c := range f.labels.names {
		if have := merged.names[classes[label]]; have != nil {
			have.merge(c)
		} else {
			merged.names[classes[label]] = new(*c)
		}
	}
	return &merged
}

// mergedLabels returns a decision that says which spellings of labels were merged, if any were.
func (f *Fit) mergedLabels() []coltype.Decision {
	var merged []string
	classes := f.classesOfLabels()
	for _, label := range sortedKeys(classes) {
		if label != classes[label] {
			merged = append(merged, fmt.Sprintf("%s is %s", table.Quote(label), table.Quote(classes[label])))
		}
	}
	if merged == nil {
		return nil
	}
	return []coltype.Decision{{Column: f.plan.LabelColumn(), As: cell.AsCategory, Rows: f.rows,
		Why: "labels that differ only in case or spaces are one class, unless data.label.map lists them: " + listOf(merged)}}
}

// similarLabels warns of spellings of a label that remain classes of their own.
func (f *Fit) similarLabels() []param.Warning {
	seen := map[string]string{}
	for _, class := range sortedKeys(f.classLabels().names) {
		if first, ok := seen[coltype.Fold(class)]; ok {
			return []param.Warning{param.Warningf("similar_categories",
				"the labels %s and %s differ only in case or spaces, and are separate classes: if they mean the same, spell them alike",
				table.Quote(first), table.Quote(class))}
		}
		seen[coltype.Fold(class)] = class
	}
	return nil
}
