package survey

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/report/display"
)

// noteWriter collects Draft.Notes: the guesses that a user who never sees the job file must be told about.
// jobDraft.finish calls write.
type noteWriter struct {
	draft *jobDraft // the decisions to explain
	notes []string  // the notes so far, in the order in which they are shown
}

// add appends a formatted note.
func (n *noteWriter) add(format string, args ...any) {
	n.notes = append(n.notes, fmt.Sprintf(format, args...))
}

// write adds all notes.
func (n *noteWriter) write() {
	d := n.draft
	if d.survey.IsSample() {
		n.add("The job is drafted from a sample of the about %s rows. --all-rows reads them all for that.",
			thousands(roundCount(d.survey.Rows)))
	}
	if file := d.survey.queryFile(); file != "" && !ranks(d.given) {
		n.add("%s is not read. To rank the rows within its groups, add --task ranking.", file)
	}
	if wide := d.survey.wide; len(wide.Unused) > 0 && d.given.Data.Features == nil {
		n.add("The vectors of column %s are too long to be combined with other features, such as %s. To use those "+
			"instead, add --ignore %[1]s.", wide.Vector, wide.Unused[0])
	}
	if d.events != nil {
		n.notes = append(n.notes, d.events.notes(&d.given.Data)...)
		return
	}
	if !d.supervised() {
		n.matrix()
		return
	}
	switch {
	case d.ratings != nil:
		n.add("The rows are ratings, so the model is fm, and predicts column %s. For each user's top items, use --model als without --label.", d.ratings.rating.Name)
	case d.doubt == screening.SlightDoubt && d.taskAdvice() != "":
		n.add("The labels are %s.", d.taskAdvice())
	}
	if d.exposure != nil {
		n.add("Column %s is taken for the exposure, so it is not a feature.", d.exposure.Name)
	}
	if d.weight != nil {
		n.add("Column %s is taken for the weight of each row, so it is not a feature.", d.weight.Name)
	}
	if v := d.variant; v != nil && v.Codes != nil {
		n.add("The integers of %s are used as categories, since their exact values say more about the label than their "+
			"order. To use them as numbers, add %s.", strings.Join(v.Codes, ", "), job.ReadOverride(v.Codes[0], "number"))
	}
	n.notes = append(n.notes, d.splitNotes()...)
	if c := d.splitTime(); c != nil && d.validates() {
		n.add("Validation uses the latest rows by column %s, as for a forecast. To predict rows of the same period, "+
			"add data.split=null.", c.Name)
	}
	if !d.validates() && d.given.Data.Test == nil {
		n.add("There are too few rows to hold some out, so the metrics are too optimistic.")
	}
	n.notes = slices.Concat(n.notes, n.exclusions(), n.unreadNotations())
}

// exclusions returns a note for each reason why columns that vary are not features.
func (n *noteWriter) exclusions() (notes []string) {
	d := n.draft
	if d.given.Data.Features != nil {
		return nil
	}
	byReason := map[string][]string{}
	for _, c := range d.inputs {
		mayVary := (c.Distinct > 1 || d.survey.IsSample() || c.Type == Unread) && d.given.Data.Read[c.vector] == ""
		if made, why := d.feature(c); made == "" && c.Name != "" && mayVary && d.given.Data.Read[c.Name] == "" {
			byReason[why] = append(byReason[why], c.Name)
		}
	}
	for why, names := range byReason {
		subject := "Column " + names[0] + " is not a feature"
		if len(names) > 1 {
			subject = fmt.Sprintf("Columns %s and %d more are not features", names[0], len(names)-1)
		}
		notes = append(notes, subject+": "+why+".")
	}
	slices.Sort(notes)
	if most := 4; len(notes) > most {
		return append(notes[:most], "The saved job lists more columns that are not features.")
	}
	return notes
}

// unreadNotations returns a note for each column that is a category or an id, although it looks like numbers, times or
// lists.
func (n *noteWriter) unreadNotations() (notes []string) {
	d := n.draft
	const most = 10
	for i := range d.survey.Columns {
		c := &d.survey.Columns[i]
		open := c.reading == cell.AsCategory && slices.Contains(d.inputs, c)
		if slices.Contains(d.texts, c) { // as words, 1h and 30m are still no numbers
			open = d.givenFields() == nil && !c.isList()
		}
		open = open && d.given.Data.Features == nil && d.given.Data.Read[c.Name] == ""
		if len(notes) == most || !open || c.reading != cell.AsCategory || c.isLevels || d.survey.Format == job.Documents {
			continue
		}
		if why := coltype.WhyPatterned(scalar(c.Name), c.sampledValues()); why != "" {
			notes = append(notes, strings.ToUpper(why[:1])+why[1:]+".")
		}
	}
	return notes
}

// matrix says which columns are decomposed, and in which units.
func (n *noteWriter) matrix() {
	d := n.draft
	switch m := &d.given.Model; {
	case m.About().Values != kind.AnyValues, d.matrix == nil && !m.Center:
	case len(d.texts) > 0:
		n.add("The term weights of %s are centered, and not standardized.", d.textField())
	case d.matrix == nil:
		n.add("The columns are centered, and not standardized, since the rows are sparse.")
	case m.Init != "":
		n.add("The columns are standardized only if those of model.init are.")
	case d.standardizes() && d.given.Data.Weight != nil:
		n.add("The columns are standardized by their unweighted deviations. To keep their units, add model.standardize=false.")
	case d.standardizes():
		n.add("The columns are standardized, so each counts the same. To keep their units, add model.standardize=false.")
	case !d.choosesMatrix():
		n.add("data.features decides which columns are standardized. For all, add model.standardize=true.")
	case m.Center:
		n.add("The columns are not standardized, so those that vary most count most. To change that, add model.standardize=true.")
	default:
		n.add("The columns are neither centered nor standardized. For a principal component analysis, use --model pca.")
	}
	if !d.choosesMatrix() {
		return
	}
	others := slices.DeleteFunc(wholeNames(d.matrix.others), func(name string) bool { return d.given.Data.Read[name] != "" })
	if len(others) > 0 {
		n.add("The model leaves out %s. To use a column, add data.read.COLUMN=number or =category, or data.text=COLUMN "+
			"for its words alone.", display.Abbreviate(others, 5))
	}
}
