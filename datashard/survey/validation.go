package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// A draft chooses its holdout to resemble the rows that the model will later predict: the latest rows, whole groups
// such as customers, or random rows.

// rowGroups is a column that identifies customers, patients or the like, which have several rows with similar labels.
// With a random holdout a model can recognize them, by the column or by their other values, and its score then says
// little about new ones.
type rowGroups struct {
	column *Column
	// heldOut says that whole groups are held out. That is certainly right if the rows of a group have the same label,
	// since only new groups are then worth predicting. Otherwise only the user knows which ones the model will meet.
	heldOut bool
}

// entityWords name things that often have several rows.
var entityWords = strings.Fields("customer client user member subscriber account patient subject participant person student " +
	"employee household device session speaker volunteer proband kunde pid")

// findGroups sets d.groups to the input that is most clearly a column of groups, if there is one.
func (d *jobDraft) findGroups() {
	const equal = 0.98 // the agreement from which the labels of a group count as the same
	if d.survey.Sparse != nil || d.ratings != nil || d.given.Data.Split != nil || d.holdout() == 0 {
		return
	}
	most := 0.0
	for _, c := range d.inputs {
		if !c.mayBeGroup() {
			continue
		}
		pairs, named := c.sample.equalPairs(), c.namesEntity() || coltype.IsIDName(c.Name, feature.Rules)
		agreement := d.survey.Label.Values.agreement(pairs)
		if agreement > most && d.isGroup(c, pairs, agreement) {
			most, d.groups = agreement, rowGroups{column: c, heldOut: agreement >= equal && named && c.Values >= 2*c.Distinct && c.Distinct >= coltype.MinValues}
		}
	}
	others := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool { return c == d.groups.column })
	d.groups.heldOut = d.groups.heldOut && (len(d.texts) > 0 || slices.ContainsFunc(others, d.isFeature))
	if d.groups.heldOut {
		d.inputs = others
	}
}

// isGroup reports whether a column identifies groups of rows with similar labels. The agreement must be higher the less
// its name and the other columns suggest entities such as customers, so that ordinary categories and numbers are not
// reported.
func (d *jobDraft) isGroup(c *Column, pairs [][2]int, agreement float64) bool {
	const somewhat, similar, alike = 0.2, 0.5, 0.9
	switch {
	case c.namesEntity():
		return agreement > somewhat
	case agreement <= similar || c.Distinct < coltype.MinValues:
		return false
	case coltype.IsIDName(c.Name, feature.Rules):
		return true
	}
	attributes := d.attributes(c, pairs)
	return attributes >= 3 || agreement > alike && c.Values >= 3*c.Distinct && (c.Type == Category || attributes > 0)
}

// mayBeGroup reports whether nearly all rows have a value in the column, and none of these is common.
func (c *Column) mayBeGroup() bool {
	if c.Type != Category && c.Type != Integer || checkColumnName(c.Name) != "" {
		return false
	}
	return 20*c.Missing <= c.Values && (len(c.Top) == 0 || 7*c.Top[0].Rows <= c.Values)
}

// namesEntity reports whether the column is named like a customer or its id, and not like a property of one.
func (c *Column) namesEntity() bool {
	words := slices.DeleteFunc(wordsOf(c.Name), func(w string) bool {
		return slices.Contains([]string{"id", "no", "nr", "nbr", "num", "number", "name", "code"}, w)
	})
	return len(words) == 1 && (slices.Contains(entityWords, words[0]) || slices.Contains(entityWords, strings.TrimSuffix(words[0], "id")))
}

// attributes counts the other numeric inputs that are constant within the groups of a column, as a customer's age is.
func (d *jobDraft) attributes(group *Column, pairs [][2]int) (n int) {
	for _, c := range d.inputs {
		if c != group && c.isNumeric() && c.Distinct >= 10 && c.agreement(pairs) > 0.999 {
			n++
		}
	}
	return n
}

// equalPairs pairs each sampled row with another one that has the same value. The rows are shuffled first, since
// neighbors in a sorted file have similar labels whatever their groups are.
func (s *sampledColumn) equalPairs() (pairs [][2]int) {
	last := map[string]int{}
	for _, row := range shuffled(len(s.cells)) {
		text := s.cells[row]
		if before, ok := last[text]; ok && text != "" {
			pairs = append(pairs, [2]int{before, row})
		}
		last[text] = row
	}
	return pairs
}

// agreement returns the intraclass correlation of a column: 1 if the rows of each pair have the same value, and 0 if they
// differ as much as random rows do. It is 0 too if the pairs are too few to tell.
func (c *Column) agreement(pairs [][2]int) float64 {
	const leastDiffering = 20 // of the random pairs
	var within, between float64
	var differing int
	for i, p := range pairs {
		paired, random := c.distance(p[0], p[1]), c.distance(p[0], int(scramble(uint64(i))%uint64(len(c.sample.cells))))
		if math.IsNaN(paired + random) {
			continue
		}
		within, between = within+paired, between+random
		if random > 0 {
			differing++
		}
	}
	if differing < leastDiffering {
		return 0
	}
	return 1 - within/between
}

// distance returns the squared difference of two sampled numbers, or for other cells whether they differ. It is NaN if
// one is missing.
func (c *Column) distance(a, b int) float64 {
	switch s := &c.sample; {
	case s.numbers != nil:
		difference := s.numbers[a] - s.numbers[b]
		return float64(difference * difference)
	case s.cells[a] == "" || s.cells[b] == "":
		return math.NaN()
	case s.cells[a] != s.cells[b]:
		return 1
	}
	return 0
}

// note says what the user must know about the groups, or is empty if there are none.
func (g rowGroups) note() string {
	if g.column == nil {
		return ""
	}
	name := oneLine(g.column.Name)
	if g.heldOut {
		return fmt.Sprintf("The rows of one %s have nearly the same label, so whole groups of them are held out (data.split.group), and the column is not a feature.", name)
	}
	return fmt.Sprintf("The rows of one %s have similar labels, so the holdout score is that of known values of it. For that of new ones, add data.split.group=%s.",
		name, scalar(g.column.Name))
}

// splitTime returns the column by whose times the drafted job holds out rows, or nil.
func (d *jobDraft) splitTime() *Column {
	switch i := slices.IndexFunc(d.inputs, (*Column).datesRows); {
	case d.given.Data.Split != nil || d.groups.heldOut:
		return nil
	case d.events != nil:
		return d.events.time
	case i >= 0 && d.predictsLater(d.inputs[i]):
		return d.inputs[i]
	}
	return nil
}

// split writes data.split, if a column dates or groups the rows.
func (d *jobDraft) split() {
	if note := d.groups.note(); note != "" {
		d.line("  # %s", note)
	}
	if d.groups.heldOut {
		d.line("  split: {group: %s}", scalar(d.groups.column.Name))
	} else if time := d.splitTime(); time != nil {
		d.line("  # The latest rows are held out, as for a forecast. Remove split to hold out random rows instead.")
		d.line("  split: {time: %s}", scalar(time.Name))
	}
}

// negligibleHoldout is the share of the rows that adds too little to a model to be worth a refit.
const negligibleHoldout = 0.03

// sufficientHoldout returns the share of random rows that measures a model well. It is 1 for other holdouts, and where
// the rows of the rarest class are not known.
func (d *jobDraft) sufficientHoldout() float64 {
	// The metrics of a class with enoughOfClass rows have a relative standard error of about 1%.
	const enoughRows, enoughOfClass, steps = 100_000, 10_000, 10_000
	given := &d.given.Data
	random := given.Split == nil && !d.groups.heldOut && d.splitTime() == nil
	if !d.supervised() || !random || given.Holdout > 0 || given.Fold > 0 || d.mapsLabel() {
		return 1
	}
	label := d.survey.Label.Values
	rarest := label.Values - label.Top[0].Rows // a quantity may be 0 in nearly all rows
	if d.goal.kind == "softmax" || !label.isNumeric() || label.Distinct <= fewClasses {
		rarest = label.rarest
	}
	share := max(enoughRows/float64(label.Values), enoughOfClass/float64(max(1, rarest)))
	return math.Ceil(share*steps) / steps
}

// trainingRows returns the sampled rows that have a label and are not held out, at random or as the latest ones. Only
// their labels may help to choose the features and the kind of model. Under a split by group, or one that the user gives,
// the held-out rows are not known before the job runs, so all labeled rows are returned.
func (d *jobDraft) trainingRows() []int {
	rows, share := d.survey.Label.Values.sample.present(), d.holdout()
	if share > 0 && d.given.Data.Holdout > 0 {
		share = d.given.Data.Holdout
	}
	if time := d.splitTime(); time != nil && share > 0 {
		slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(time.sample.numbers[a], time.sample.numbers[b]) })
		return rows[:len(rows)-int(math.Ceil(share*float64(len(rows))))]
	}
	if d.given.Data.Split != nil || d.groups.heldOut {
		return rows
	}
	return slices.DeleteFunc(rows, func(row int) bool { return plan.HeldOut(d.survey.sampled[row], share, d.given.Data.Fold) })
}
