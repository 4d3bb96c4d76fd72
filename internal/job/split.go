package job

import "cmp"

// Split says how rows are divided into training and validation rows. Exactly one of its fields is set.
type Split struct {
	Time  string `json:"time,omitempty" jsonschema:"minLength=1" jsonschema_description:"Datetime or numeric column: the latest rows are held out."`
	Group string `json:"group,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column whose rows with the same value stay on one side."`
}

// Column returns the column by which rows are split.
func (s *Split) Column() string { return cmp.Or(s.Time, s.Group) }

// Key returns the path of the job key that names the column.
func (s *Split) Key() string {
	if s.Time != "" {
		return "data.split.time"
	}
	return "data.split.group"
}

// ByTime reports whether the latest rows are held out. s may be nil.
func (s *Split) ByTime() bool { return s != nil && s.Time != "" }

func (c *checker) split(d *Data) {
	s := d.Split
	switch {
	case s == nil || c.isBad("data.split.time") || c.isBad("data.split.group"):
	case (s.Time == "") == (s.Group == ""):
		c.fault("data.split", "must have either time or group, such as {time: day} or {group: customer}")
	case s.ByTime() && d.Holdout > 0 && d.Fold > 0 && float64(d.Fold+1)*d.Holdout > 1-1e-9:
		c.fault("data.fold", "fold %d of data.holdout %g has the earliest rows, so there are no earlier ones to train on; lower one of them", d.Fold, d.Holdout)
	}
}
