package job

import (
	"maps"
	"reflect"
	"regexp"
	"slices"

	"parley/internal/rows/table"
)

// data checks the constraints of the data section that tags cannot express.
func (c *checker) data(j *Job) {
	d := &j.Data
	c.source("data.train", &d.Train)
	if d.Test != nil {
		c.source("data.test", d.Test)
		if d.Holdout != 0 {
			c.fault("data.holdout", "cannot be used together with data.test; keep one of them")
		}
	}
	if d.Fold > 0 && (d.Holdout == 0 || float64(d.Fold+1)*d.Holdout > 1+1e-9) {
		c.fault("data.fold", "there is no fold %d of data.holdout %g; the folds are 0 to 1/holdout - 1", d.Fold, d.Holdout)
	}
	if found := scheme.FindString(d.Stage); found != "" && found != "s3://" {
		c.fault("data.stage", "must be a directory shared by all trainers, or an s3:// URL")
	}
	c.lastPartitions(j)
	c.formats(d)
	c.split(d)
	c.group(j)
	c.exposureAndOffset(j)
	c.label(d)
	if d.Text != nil {
		c.text(d)
	}
	for i := range d.Features {
		c.feature(itemOf("data.features", i), &d.Features[i])
	}
	if d.Quality != nil {
		c.quality(d.Quality)
	}
}

var scheme = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)

// schemes are the URL schemes of files, and stores those of databases, whose rows are staged in files first.
var (
	schemes = []string{"http://", "https://", "s3://", "gs://", "az://", "hdfs://", "webhdfs://"}
	stores  = []string{"postgres://", "postgresql://", "kudu://", "hbase://", "hbase+s://", "neo4j://", "neo4j+s://", "mongodb://", "mongodb+srv://"}
)

// Stores returns the URL schemes of databases.
func Stores() []string { return stores }

// isStaged reports whether rows are written to files before they are read.
func isStaged(l Location) bool {
	_, is := l.Command()
	return is || l.IsStore()
}

// sourceChecker checks the keys of one source that depend on its kind: a catalog, a database or a message broker.
type sourceChecker struct {
	*faultCollector
	path   string // data.train or data.test
	source *Source
}

func (c *checker) source(path string, s *Source) {
	v := reflect.ValueOf(s).Elem()
	for _, key := range []string{"path", "labels", "vocab"} {
		text := fieldOf(v, key).String()
		if found := scheme.FindString(text); found != "" && !slices.Contains(schemes, found) && !(key == "path" && (Location(text).IsStore() || Location(text).IsBroker())) {
			c.fault(join(path, key), "URLs of %s are not supported; use %s, or a file or directory", found, orList(schemes))
		}
	}
	byKind := sourceChecker{c.faultCollector, path, s}
	if s.Catalog != "" {
		byKind.catalog()
	} else {
		byKind.store()
	}
	byKind.broker()
	byKind.encoding()
	c.distinct(join(path, "columns"), s.Columns)
	c.distinct(join(path, "select"), s.Select)
	if _, err := table.ParseTime(s.AsOf); s.AsOf != "" && err != nil {
		c.fault(join(path, "as_of"), "must be a time such as 2024-01-31 or 2024-01-31T07:05:00Z, not %s", printable(s.AsOf))
	} else if s.AsOf != "" && s.Version != "" {
		c.fault(join(path, "as_of"), "cannot be used together with %s; keep one of them", join(path, "version"))
	}
	c.formatRules(path, v, sourceKeyFormats, c.format(path, s))
}

// lastPartitions rejects last_partitions for the sources that cannot have partitions. Whether files have any shows only
// when they are listed.
func (c *checker) lastPartitions(j *Job) {
	for i, s := range []*Source{&j.Data.Train, j.Data.Test} {
		key := []string{"data.train.last_partitions", "data.test.last_partitions"}[i]
		switch {
		case s == nil || s.LastPartitions == 0:
		case isStaged(s.Path):
			c.fault(key, "is only for partitioned files and tables, not for databases and commands; "+
				"select the rows with where")
		case s.Path.IsBroker() || i == 0 && j.IsStream():
			c.fault(key, "cannot be used with a stream, which reads all rows as they appear; "+
				"remove it, or remove run.until")
		}
	}
}

// catalog checks the keys of a table in an Iceberg catalog.
func (c sourceChecker) catalog() {
	path, s := c.path, c.source
	if found := scheme.FindString(s.Catalog.Full()); found != "https://" && found != "http://" {
		c.fault(join(path, "catalog"), "must be the URL of a catalog, such as https://catalog.example, not %s", printable(s.Catalog.String()))
	}
	if s.Path != "" {
		c.fault(join(path, "path"), "cannot be used together with %s, which provides the table's location; keep one of them", join(path, "catalog"))
	}
	if s.Table == "" {
		c.fault(join(path, "table"), "is required for a catalog; add it, such as shop.orders")
	}
	for _, key := range []string{"query", "order"} {
		if !fieldOf(reflect.ValueOf(s).Elem(), key).IsZero() {
			c.idle(join(path, key), "does nothing for a catalog table, only for databases such as postgres://; remove it")
		}
	}
}

// store checks the keys that depend on whether the source is a database.
func (c sourceChecker) store() {
	path, s := c.path, c.source
	if s.Path == "" {
		c.fault(join(path, "path"), "is required; add it")
	}
	v := reflect.ValueOf(s).Elem()
	if !s.Path.IsStore() {
		for _, key := range []string{"table", "query", "order"} {
			if !fieldOf(v, key).IsZero() {
				c.idle(join(path, key), "does nothing for files, only for databases such as postgres://; remove it")
			}
		}
		return
	}
	if s.Table+s.Query == "" {
		c.fault(join(path, "table"), "is required for a database, or else %s; add one of them", join(path, "query"))
	}
	if s.Version != "" || s.AsOf != "" {
		c.idle(join(path, "version"), "does nothing for databases, whose current rows are read; remove it")
	}
}

// format returns the format of a source, or "" if its format or path was rejected.
func (c *checker) format(path string, s *Source) string {
	if c.isBad(join(path, "format")) || c.isBad(join(path, "path")) && !c.given(join(path, "format")) {
		return ""
	}
	return s.RowFormat()
}

// formats checks what depends on the formats of the sources.
func (c *checker) formats(d *Data) {
	train := c.format("data.train", &d.Train)
	rules := slices.DeleteFunc(slices.Clone(dataKeyFormats), func(r formatRule) bool { return r.key == "split" && d.splitsByGroup() })
	c.formatRules("data", reflect.ValueOf(d).Elem(), rules, train)
	if d.Label != nil && !c.isBad("data.label") {
		c.labelKeys(d, train)
	}
	if d.Text != nil {
		c.formatRules("data.text", reflect.ValueOf(d.Text).Elem(), textKeyFormats, train)
	} else if train == "text" && !c.isBad("data.text") {
		c.fault("data.text", "is required for format text; add it")
	}
	if d.Test == nil {
		return
	}
	if test := c.format("data.test", d.Test); train != "" && test != "" && !compatibleFormats(train, test, d.Text != nil) {
		c.fault("data.test.format", "%s has no features in common with the training data, which is %s; convert one of them", test, train)
	}
}

// labelKeys checks where labels are: in a column, or in a file beside the rows.
func (c *checker) labelKeys(d *Data, format string) {
	l := d.Label
	switch beside := slices.Contains(labelFileFormats, format); {
	case !beside && l.Column == "" && !c.isBad("data.label.column"):
		c.fault("data.label.column", "is required; add it")
	case !beside:
	case l.Column != "" || l.Above != nil || l.Case != "":
		c.fault("data.label", "takes only map for format %s, whose labels are in the file data.train.labels; remove the other keys", format)
	case l.Map == nil:
		c.fault("data.label.map", "is required for format %s; map each label to a number, such as {spam: 1, \"*\": 0}", format)
	case d.Train.Labels == "":
		c.fault("data.train.labels", "is required by data.label; add the label file")
	}
}

// formatRules reports the keys of v that have no meaning for a format.
func (c *checker) formatRules(path string, v reflect.Value, rules []formatRule, format string) {
	for _, r := range rules {
		if format != "" && c.uses(path, v, r.key) && !slices.Contains(r.formats, format) {
			c.idle(join(path, r.key), "does nothing for format %s, only for %s; remove it, or set the format", format, orList(r.formats))
		}
	}
}

// uses reports whether a key of the struct v at path was given. In a job that was not parsed, it reports whether the
// value differs from the default.
func (r *faultCollector) uses(path string, v reflect.Value, key string) bool {
	if r.at != nil {
		return r.given(join(path, key))
	}
	f, _ := findKey(fieldsOf(v.Type()), key)
	value := fieldOf(v, key)
	if f.optional && isEmpty(value) {
		return false
	}
	plain := reflect.New(value.Type()).Elem()
	f.setDefault(plain)
	return !reflect.DeepEqual(value.Interface(), plain.Interface())
}

// distinct reports the duplicates in a list.
func (r *faultCollector) distinct(path string, list []string) {
	seen := make(map[string]int, len(list))
	for i, s := range list {
		first, ok := seen[s]
		switch {
		case ok && s != "":
			r.fault(itemOf(path, i), "%q is a duplicate of item [%d]; keep one of them", shorten(s), first)
		case !ok:
			seen[s] = i
		}
	}
}

func (c *checker) label(d *Data) {
	if d.Label == nil {
		return
	}
	hasMap := c.given("data.label.map") || d.Label.Map != nil
	switch {
	case hasMap && len(d.Label.Map) == 0:
		c.fault("data.label.map", "must not be empty; map each value to a label, such as {yes: 1, \"*\": 0}")
	case d.Label.Above != nil && hasMap:
		c.fault("data.label.map", "cannot be used together with data.label.above; keep one of them")
	case d.Label.Above != nil && d.Label.Case != "":
		c.fault("data.label.case", "does nothing with data.label.above, whose labels are numbers; remove it")
	}
	if d.Text != nil && d.Text.Label != "" && d.Label.Column != "" && d.Text.Label != d.Label.Column {
		c.fault("data.text.label", "is %q and data.label.column is %q; keep one of them", shorten(d.Text.Label), shorten(d.Label.Column))
	}
}

func (c *checker) quality(q *Quality) {
	const path = "data.quality.range"
	for _, column := range slices.Sorted(maps.Keys(q.Range)) {
		p := join(path, printable(column))
		if pair := q.Range[column]; len(pair) == 2 && pair[0] > pair[1] && !c.pairIsBad(p) {
			c.fault(p, "must be a minimum and a maximum, such as [0, 1], not [%v, %v]", pair[0], pair[1])
		}
	}
}

// pairIsBad reports whether one of the two items of a list was rejected.
func (r *faultCollector) pairIsBad(path string) bool {
	return r.isBad(itemOf(path, 0)) || r.isBad(itemOf(path, 1))
}
