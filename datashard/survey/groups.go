package survey

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/diagnostics/related"
	"parley/internal/feature"
	"parley/internal/parse/coltype"
)

// rowGroups is a column that identifies customers, races or the like, whose rows have related labels. With a random
// holdout a model can recognize them, by the column or by their other values, and its score then says little about new
// ones.
type rowGroups struct {
	column *Column
	// heldOut says that whole groups are held out. That is right if the rows of a group give each other's label away,
	// since only new groups are then worth predicting. Otherwise only the user knows which ones the model will meet.
	heldOut bool
	compete bool // the labels of a group exclude each other
	small   bool // most groups have few rows, so that new rows will often be of new groups
}

// entityWords name things that often have several rows.
var entityWords = strings.Fields("customer client user member subscriber account patient subject participant " +
	"person student employee household device session speaker volunteer proband kunde pid")

// findGroups sets d.groups to the input that is most clearly a column of groups, if there is one.
func (d *jobDraft) findGroups() {
	if d.survey.Sparse != nil || d.ratings != nil || !d.choosesSplit() || !d.validates() {
		return
	}
	most := 0.0
	for _, c := range d.inputs {
		if !c.mayBeGroup() {
			continue
		}
		if g, clarity := d.asGroups(c); clarity > most {
			most, d.groups = clarity, g
		}
	}
	others := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool { return c == d.groups.column })
	d.groups.heldOut = d.groups.heldOut && (len(d.texts) > 0 || slices.ContainsFunc(others, d.isFeature))
	if d.groups.heldOut && slices.Contains(d.survey.continued, d.groups.column.Name) { // a warm start keeps its features
		d.groups.heldOut = false
	}
	if d.groups.heldOut {
		d.inputs = others
	}
}

// asGroups returns the groups of a column, and how clearly they are such, or 0. The labels must agree more the less its
// name and the other columns suggest entities such as customers, so that ordinary categories and numbers are left
// alone.
func (d *jobDraft) asGroups(c *Column) (g rowGroups, clarity float64) {
	const somewhat, similar, alike, equal = 0.2, 0.5, 0.9, 0.98
	rows, isID := c.sample.groups(), coltype.IsIDName(c.Name, feature.Rules)
	labels, named := d.relate(rows, d.survey.Label.Values), isID || c.namesEntity()
	if labels.Compete && (named || c.Type == Category) {
		// If each group has one date, the split by time keeps it together.
		time := d.splitTime()
		if time != nil && d.relate(rows, time).Agreement > 0.999 {
			return g, 0
		}
		return rowGroups{column: c, heldOut: true, compete: true}, 2
	}
	agreement := labels.Agreement
	weak := !c.namesEntity() && (agreement <= similar || c.Distinct < coltype.MinValues)
	// A model learns much even from a slight agreement, if it has the id of a subject with a few rows. Other ids, such as
	// those of products, are usually meant to be met again.
	isSubject := c.namesEntity() || isID && (plainName(c.Name) == "id" || c.hasEvenCounts())
	recurs := isSubject && labels.Small && labels.Similar
	if !recurs && (agreement <= somewhat || weak && !labels.Small) {
		return g, 0
	}
	attributes := d.attributes(c, rows)
	if !recurs && weak && attributes < 3 {
		return g, 0
	}
	entities := named || attributes >= 3 || c.Type == Category && labels.Small && c.hasEvenCounts()
	if !entities && (agreement <= alike || c.Values < 3*c.Distinct || c.Type != Category && attributes == 0) {
		return g, 0
	}
	givesAway := agreement >= equal && (named || entities && labels.Small) ||
		agreement >= alike && c.namesEntity() && labels.Small
	if givesAway && 2*c.Values >= 3*c.Distinct && c.Distinct >= coltype.MinValues {
		return rowGroups{column: c, heldOut: true}, 1 + agreement
	}
	return rowGroups{column: c, small: labels.Small}, agreement
}

// mayBeGroup reports whether nearly all rows have a value in the column, and none of these is common.
func (c *Column) mayBeGroup() bool {
	if c.Type != Category && c.Type != Integer || checkColumnName(c.Name) != "" || c.isRowNumber() {
		return false
	}
	return 20*c.Missing <= c.Values && (len(c.Top) == 0 || 7*c.Top[0].Rows <= c.Values)
}

// hasEvenCounts reports whether the values have more even numbers of rows than if each row had been drawn by itself.
// They were then collected as wholes, so new rows will have new values.
func (c *Column) hasEvenCounts() bool {
	mean := float64(c.Values) / float64(c.Distinct)
	return len(c.Top) > 0 && float64(c.Top[0].Rows) <= mean+float64(1.5*math.Sqrt(mean))
}

// namesEntity reports whether the column is named like a customer or its id, and not like a property of one.
func (c *Column) namesEntity() bool {
	words := slices.DeleteFunc(wordsOf(c.Name), func(w string) bool {
		return slices.Contains([]string{"id", "no", "nr", "nbr", "num", "number", "name", "code"}, w)
	})
	return len(words) == 1 &&
		(slices.Contains(entityWords, words[0]) || slices.Contains(entityWords, strings.TrimSuffix(words[0], "id")))
}

// attributes counts the other numeric inputs that are constant within the groups of a column, as a customer's age is.
func (d *jobDraft) attributes(group *Column, rows *related.Groups) (n int) {
	for _, c := range d.inputs {
		if c != group && c.isNumeric() && c.Distinct >= 10 && d.relate(rows, c).Agreement > 0.999 {
			n++
		}
	}
	return n
}

// groups groups the sampled rows by their cells. A row without a value is alone.
func (s *sampledColumn) groups() *related.Groups {
	keys := make([]uint64, len(s.cells))
	for row, text := range s.cells {
		if keys[row] = uint64(row); text != "" {
			keys[row] = hashOf([]byte(text))
		}
	}
	return related.GroupBy(keys)
}

// relate tells how the sampled values of a column are related within groups of rows.
func (d *jobDraft) relate(rows *related.Groups, c *Column) related.Relation {
	values := c.sample.numbers
	for i := 0; c.sample.numbers == nil && i < len(c.sample.cells); i++ {
		if values = append(values, math.NaN()); c.sample.cells[i] != "" {
			values[i] = float64(hashOf([]byte(c.sample.cells[i])))
		}
	}
	// The runs of an excerpt mostly have whole groups, so its own rows are the population.
	return rows.Relate(values, c.sample.numbers == nil, float64(len(values))/float64(d.survey.hashed.seen))
}

// note says what the user must know about the groups, or is empty if there are none.
func (g rowGroups) note() string {
	if g.column == nil {
		return ""
	}
	name, relation := oneLine(g.column.Name), "have nearly the same label"
	if g.compete {
		relation = "have labels that exclude each other"
	} else if !g.heldOut {
		relation = "have similar labels"
	}
	if g.heldOut {
		return fmt.Sprintf("The rows of one %s %s, so whole groups of them are held out (data.split.group), and the column "+
			"is not a feature. If the model will meet the same ones again, add data.split=null.", name, relation)
	}
	return fmt.Sprintf("The rows of one %s %s, so the holdout score is that of known values of it. For that of new ones, "+
		"add data.split.group=%s.", name, relation, scalar(g.column.Name))
}
