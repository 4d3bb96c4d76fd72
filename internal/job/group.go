package job

import "slices"

// QueryColumn is the name under which the qid of libsvm rows is a column.
const QueryColumn = "qid"

// defaultGroup takes the groups of a ranking from qid in libsvm data, and makes validation hold out whole groups.
func defaultGroup(j *Job) {
	d := &j.Data
	if !j.Model.RowLoss().Ranks {
		return
	}
	if d.Group == "" && d.Train.Format == "libsvm" {
		d.Group = QueryColumn
	}
	if d.Group != "" && d.Split == nil {
		d.Split = &Split{Group: d.Group}
	}
}

// splitsByGroup reports whether data.split is the one that follows from data.group.
func (d *Data) splitsByGroup() bool {
	return d.Group != "" && d.Split != nil && d.Split.By() == "group" && d.Split.Group == d.Group
}

// group checks that data.group and a loss that ranks come together.
func (c *checker) group(j *Job) {
	d, ranks := &j.Data, j.Model.RowLoss().Ranks
	switch {
	case c.isBad("model.kind") || c.isBad("model.loss") || c.isBad("data.group") || !ranks && d.Group == "":
	case !ranks:
		c.idle("data.group", "is only for ranking, with model.kind gbdt and model.loss lambdarank; set them, or use data.split.group to hold out whole groups")
	case d.Group == "":
		c.fault("data.group", "is required for model.loss %s; name the column whose rows are ranked together, such as the query", j.Model.Loss)
	case d.Train.Format == "libsvm" && d.Group != QueryColumn:
		c.fault("data.group", "must be %s for format libsvm, which has no other columns; remove it", QueryColumn)
	case d.Split == nil:
		c.fault("data.split", "is required with data.group; set it to {group: %s}", d.Group)
	case d.Label != nil && d.Label.Column == d.Group:
		c.fault("data.group", "is the label column; choose another column")
	case slices.ContainsFunc(d.Features, func(f Feature) bool { return f.Ignore == "" && slices.Contains(f.Columns(), d.Group) }):
		c.fault("data.group", "cannot be a feature, since the model must rank new groups; remove it from data.features")
	}
}
