package survey

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/coltype"
)

// Column names and words that suggest a role in a table of user-item events. The most reliable names come first.
var (
	userNames = strings.Fields(`user uid customer visitor member client account buyer shopper viewer listener reader reviewer
		subscriber session playlist basket`)
	itemNames = strings.Fields(`item iid product sku asin stockcode isbn movie film video track song book article game app recipe
		course post page content artist`)
	idSuffix      = regexp.MustCompile(`(id|idx|key|no|number|code|name)$`)
	strengthWords = strings.Fields("weight strength count counts cnt n plays playcount listens views clicks purchases quantity qty")
	ratingWords   = strings.Fields("rating ratings stars")
	actionWords   = strings.Fields("event action")
)

// eventLog has the roles of a table's columns, if its rows are read as events. Each may be nil.
type eventLog struct {
	user, item, strength, rating, time *Column
	others                             []*Column
	mapped                             bool // the cells of strength are keys of data.weight.map
}

// eventRoles assigns the roles that are given, and guesses the others from the names of the columns.
func (s *Survey) eventRoles(given *job.Data) *eventLog {
	e := new(eventLog)
	for i := range s.Columns {
		if c := &s.Columns[i]; checkColumnName(c.Name) == "" {
			e.others = append(e.others, c)
		}
	}
	e.user, e.item = e.takeNamed(given.User), e.takeNamed(given.Item)
	if given.Weight != nil {
		e.strength = e.takeNamed(given.Weight.Column)
	}
	if w := given.Weight; w != nil && w.Map != nil {
		e.mapped = true
		e.guess(&e.strength, func(c *Column) bool {
			return w.Column == "" && c.Type != Integer && slices.ContainsFunc(c.Top, func(v ValueCount) bool { _, ok := w.Map[v.Text]; return ok })
		})
	}
	if given.Split != nil {
		e.time = e.takeNamed(given.Split.Time)
	}
	e.guessID(&e.user, userNames)
	e.guessID(&e.item, itemNames)
	e.guess(&e.rating, func(c *Column) bool { return c.isNumeric() && c.hasWord(ratingWords) && c.canBeLabel() })
	e.guess(&e.strength, func(c *Column) bool { return c.isNumeric() && c.hasWord(strengthWords) && !c.isYesOrNo() })
	e.guess(&e.time, (*Column).datesRows)
	return e
}

// guess gives a role that is still free to the first of the other columns that fits it.
func (e *eventLog) guess(role **Column, fits func(*Column) bool) {
	if i := slices.IndexFunc(e.others, fits); i >= 0 && *role == nil {
		*role = e.others[i]
		e.others = slices.Delete(e.others, i, i+1)
	}
}

func (e *eventLog) takeNamed(name string) (column *Column) {
	e.guess(&column, func(c *Column) bool { return c.Name == name })
	return column
}

func (e *eventLog) guessID(role **Column, names []string) {
	for _, name := range names {
		e.guess(role, func(c *Column) bool {
			plain := plainName(c.Name)
			return plain == name || strings.HasPrefix(plain, name) && idSuffix.ReplaceAllString(plain, "") == name
		})
	}
}

func (c *Column) isYesOrNo() bool {
	return c.Distinct == 2 && (c.isNumeric() && c.Numbers.Min <= 0 || slices.ContainsFunc(c.Top, ValueCount.isPositive))
}

// isLikely reports whether the table looks like user-item interactions or ratings: users and items both recur, and no
// other column looks like a label. If there is a strength or a rating, categorical columns count as context rather than
// as possible labels.
func (e *eventLog) isLikely() bool {
	mayBeLabel := func(c *Column) bool {
		switch {
		case !c.canBeLabel() || coltype.IsTimeName(c.Name) && e.time == nil && c.Type == Integer:
			return false
		case c.isYesOrNo() || slices.Contains(labelNames, plainName(c.Name)):
			return true
		}
		return !c.isTrait() && (c.isNumeric() || e.strength == nil && e.rating == nil && !c.hasWord(actionWords))
	}
	hasText := slices.ContainsFunc(e.others, func(c *Column) bool { return c.Type == Text })
	return e.recurs() && !hasText && !slices.ContainsFunc(e.others, mayBeLabel)
}

// recurs reports whether there are columns of users and of items, and the values of both recur.
func (e *eventLog) recurs() bool {
	recurs := func(c *Column) bool { return c != nil && c.Distinct > 2 && 10*c.Distinct <= 9*c.Values }
	return recurs(e.user) && recurs(e.item)
}

// IsEventLog reports whether the draft recommends items, and has no label.
func (s *Survey) IsEventLog() bool {
	d, err := s.newDraft()
	return err == nil && d.events != nil
}

// findEvents decides whether the job recommends items, predicts ratings, or neither. The error is Invalid.
func (d *jobDraft) findEvents() error {
	s, given := d.survey, d.given
	e, open := s.eventRoles(&given.Data), given.Model.Kind == ""
	switch {
	case given.Model.About().IDsOnly, open && given.Data.User+given.Data.Item != "":
		mayBeID := func(c *Column) bool { return c.Distinct > 2 && (c.Type == Integer || c.Type == Category) }
		e.guess(&e.user, mayBeID)
		e.guess(&e.item, mayBeID)
		if len(s.Columns) == 1 && strings.Contains(s.Columns[0].Name, " ") {
			return param.Errorf(param.Invalid, "%s: has only the column %s: if spaces separate its users and items, "+
				"set data.train.format=spaces", s.Path, quoted(s.Columns[0].Name))
		}
		if e.user == nil || e.item == nil || s.hasGivenLabel() {
			return param.Errorf(param.Invalid, "%s: recommendations need a table with a column of users and one of items, and no --label: name them with data.user=COLUMN data.item=COLUMN",
				s.Path)
		}
		d.events = e
	case !open || !e.isLikely():
	case e.rating == nil && !s.hasGivenLabel():
		d.events = e
	case d.mayFactorize && s.Label != nil && s.Label.Values == e.rating:
		d.ratings, d.trees = e, false
	}
	return nil
}

func (s *Survey) hasGivenLabel() bool { return s.Label != nil && s.Label.Why == givenLabel }

// badRows bounds the rows that lack an id or a valid weight.
func (e *eventLog) badRows() int64 {
	n := e.user.Missing + e.item.Missing
	if e.strength != nil {
		n += e.strength.Missing
	}
	if c := e.strength; c != nil && !e.mapped {
		n += c.mismatches + c.negatives + c.infinities()
	}
	if e.time != nil {
		n += e.time.mismatches
	}
	return n
}

// notes names the guesses about a log of events.
func (e *eventLog) notes(given *job.Data) (notes []string) {
	if given.User == "" || given.Item == "" {
		notes = append(notes, fmt.Sprintf("The rows are taken for events, with data.user=%s and data.item=%s.",
			scalar(cmp.Or(given.User, e.user.Name)), scalar(cmp.Or(given.Item, e.item.Name))))
	}
	if e.strength != nil && given.Weight == nil {
		notes = append(notes, fmt.Sprintf("Column %s is taken for the strength of each event, unless data.weight=null.", e.strength.Name))
	}
	if c := e.strength; c != nil && c.negatives > 0 && !e.mapped && given.Quality == nil {
		notes = append(notes, fmt.Sprintf("Rows in which %s is negative, as for returns, are left out: %s of %s.",
			c.Name, thousands(c.negatives), thousands(c.Values+c.Missing)))
	}
	isAction := func(c *Column) bool {
		return c.Type == Category && c.hasWord(actionWords) && 1 < c.Distinct && c.Distinct <= screening.FewClasses
	}
	if i := slices.IndexFunc(e.others, isAction); i >= 0 && e.strength == nil {
		c := e.others[i]
		weights := buffer.Map(c.Top, func(v ValueCount) string { return scalar(v.Text) + ": 1" })
		if c.Distinct > int64(len(c.Top)) {
			weights = append(weights, `"*": 1`)
		}
		notes = append(notes, fmt.Sprintf("All events count alike, whatever column %s says. To weight them, add 'data.weight={column: %s, map: {%s}}', "+
			"with larger numbers for stronger events, and 0 for those to ignore.", c.Name, scalar(c.Name), strings.Join(weights, ", ")))
	}
	verdict := e.rating
	if i := slices.IndexFunc(e.others, (*Column).isYesOrNo); i >= 0 && verdict == nil {
		verdict = e.others[i]
	}
	if verdict != nil && given.Train.Where == "" {
		notes = append(notes, fmt.Sprintf("Every row counts as interest in its item, whatever column %s says. To leave some out, add data.train.where=CONDITION.", verdict.Name))
	}
	return notes
}
