package job

import (
	"cmp"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"parley/internal/job/kind"
)

// applyDefaults applies the defaults that depend on other keys, after all keys are decoded.
func (d *decoder) applyDefaults(j *Job) {
	j.Run.Rules = RunRules
	j.Model.RawPenalty = j.Model.L1 != 0 || j.Model.L2 != 0
	j.Model.followLink()
	d.defaultData(j)
	d.defaultModel(j)
	d.defaultLoss(j)
	defaultGroup(j)
	d.defaultOptimizer(j)
	if options, ok := j.Model.options().(defaulter); ok {
		options.applyDefaults(d, j)
	}
	d.defaultVocabulary(j)
	d.defaultTextTolerance(j)
	d.defaultRun(j)
	d.defaultStream(j)
	d.defaultRefit(j)
	// Only trees would choose other rows, so it makes no other job of the remaining kinds.
	j.Data.NoSplit = j.Data.NoSplit && j.Data.Split == nil && j.Method().Validates
}

// defaultData detects the formats, and applies the defaults that depend on them.
func (d *decoder) defaultData(j *Job) {
	train, test := &j.Data.Train, j.Data.Test
	if !d.given("data.train.format") {
		train.Format = d.guess(j, train)
		if l := j.Data.Label; l != nil && l.Column == "folder" && d.holdsDocuments(j, train, l.Column) {
			train.Format = Documents
		}
		if train.Format == "" && d.unseen == nil {
			train.Format = train.FormatByColumns()
		}
		if train.Format == "" {
			train.Format = cmp.Or(d.emptyStreamFormat(j), "libsvm")
		}
	}
	if test != nil && !d.given("data.test.format") {
		test.Format = train.RowFormat()
		if own := d.formatOf(j, test); own != "" && own != d.formatOf(j, train) {
			test.Format = own
		}
		if train.Format == Documents {
			test.Format = cmp.Or(d.guess(j, test), Documents)
			if test.Format == Spaces || d.holdsDocuments(j, test, "text") {
				test.Format = Documents
			}
		}
	}
	if test != nil && len(test.Columns) == 0 && test.Format == train.Format {
		test.Columns = slices.Clone(train.Columns)
	}
	d.defaultText(&j.Data)
	if train.Format == "vw" || slices.Contains(columnFormats, train.RowFormat()) {
		j.Data.Rules = Rules
	}
	if j.Model.ClassWeight != "" && j.Data.Quality == nil && slices.Contains(columnFormats, train.RowFormat()) {
		j.Data.Quality = new(Quality) // makes the job scan the rows, and count each class
	}
	for i := range j.Data.Features {
		d.defaultFeature(itemOf("data.features", i), &j.Data.Features[i])
	}
}

// resolve resolves a path against the directory of the job file.
func (d *decoder) resolve(path string) string {
	if home, err := AtHome(path); err == nil {
		path = home
	}
	if path == "" || scheme.MatchString(path) {
		return path
	}
	return resolvePath(filepath.Dir(d.textSource.name), path)
}

// defaultModel applies the defaults of the model kind.
func (d *decoder) defaultModel(j *Job) {
	m, r, k := &j.Model, &j.Run, j.Model.About()
	v := reflect.ValueOf(m).Elem()
	for _, f := range fieldsOf(v.Type()) {
		if text, _ := k.Key(f.key); text != "" && text != kind.Optional && !d.given(join("model", f.key)) {
			setText(v.FieldByIndex(f.index), text)
		}
	}
	if k.Batch > 0 && !d.given("run.batch") {
		r.Batch = k.Batch
	}
	if k.Workers > 0 && !d.given("run.workers") {
		r.Workers = k.Workers
	}
	if _, has := k.Key("passes"); has && !d.given("run.epochs") {
		r.Epochs = m.Passes
	}
}

// defaultRun applies the defaults of the run section that depend on the model and the optimizer.
func (d *decoder) defaultRun(j *Job) {
	r := &j.Run
	method := j.Method()
	if !d.given("run.epochs") {
		r.Epochs = cmp.Or(method.Epochs, r.Epochs)
	}
	if !d.given("run.tolerance") {
		r.Tolerance = cmp.Or(r.Tolerance, method.Tolerance)
	}
	adaptive := j.Model.Adapts() && j.Optimizer.Kind == "adagrad"
	if adaptive && !d.given("run.batch") {
		r.Batch = 8192 // fewer rounds, and local steps learn as well from large batches
	}
	if !d.given("run.workers") {
		r.Workers = cmp.Or(method.Workers, r.Workers)
		if adaptive || j.Auto != nil && !j.Auto.Given || j.IsStream() {
			r.Workers = 4
		}
	}
	// Where a round is one gradient step, run.batch and run.workers together are the batch size.
	j.AutoWorkers = !d.given("run.workers") && (!d.given("run.batch") || j.TakesLocalSteps())
	if j.Model.Device == CUDA && !d.given("run.workers") { // a single worker takes many steps without waiting for servers
		r.Workers = 1
		j.AutoWorkers = false
	}
	j.AutoRanges = !d.given("run.ranges") && !j.IsStream()
	if r.Consistency == "ssp" && !d.given("run.staleness") {
		r.Staleness = 4
	}
	if r.Checkpoint == nil {
		r.Checkpoint = newWithDefaults[Checkpoint]()
	}
	r.Checkpoint.Every = canonicalInterval(r.Checkpoint.Every)
	j.FixedInterval = d.given("run.checkpoint.every") && r.Checkpoint.Every == defaultInterval
	if d.derived["run.rules"] != "" { // the canonical JSON of a job has all keys, whether its author gave them or not
		j.FixedInterval = j.FixedInterval && d.derived["fixed_interval"] == "true"
	}
	if metrics := j.Model.RowLoss().Metrics; r.Stop != nil && metrics != nil && !d.given("run.stop.metric") {
		r.Stop.Metric = metrics[0]
	}
}

// defaultPaths applies the default checkpoint and staging paths.
func defaultPaths(j *Job) {
	if c := j.Run.Checkpoint; c.To == "" {
		c.To = DefaultCheckpoints(j.Output)
	}
	if d := &j.Data; d.Stage == "" && (isStaged(d.Train.Path) || d.Test != nil && isStaged(d.Test.Path)) {
		d.Stage = defaultStage(j.Output)
	}
}

// DefaultCheckpoints returns the default of run.checkpoint.to.
func DefaultCheckpoints(output string) string { return strings.TrimRight(output, "/") + "/checkpoints" }

// defaultStage returns the default of data.stage.
func defaultStage(output string) string { return strings.TrimRight(output, "/") + "/stage" }

// defaultText applies the defaults of data.text that depend on the format and the analyzer.
func (d *decoder) defaultText(data *Data) {
	if (data.Train.Format == "text" || data.Train.Format == Documents) && !d.given("data.text") {
		data.Text = newWithDefaults[Text]()
	}
	if data.Text != nil && !slices.Contains(columnFormats, data.Train.RowFormat()) && !d.given("data.text.field") {
		data.Text.Field = nil
	}
	if data.Text != nil && data.Text.Analyzer == "char" && !d.given("data.text.ngrams") {
		data.Text.NGrams = []int{1, 3} // single characters say little
	}
}

// defaultFeature clears the defaults of options that belong to other kinds of features.
func (d *decoder) defaultFeature(path string, f *Feature) {
	v := reflect.ValueOf(f).Elem()
	for _, o := range featureOptions {
		if !d.given(join(path, o.key)) && !slices.ContainsFunc(o.kinds, func(kind string) bool { return d.given(join(path, kind)) }) {
			fieldOf(v, o.key).SetZero()
		}
	}
}
