package job

import (
	"cmp"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"parley/internal/kind"
)

// applyDefaults applies the defaults that depend on other keys, after all keys are decoded.
func (d *decoder) applyDefaults(j *Job) {
	j.Run.Rules, j.Model.RawPenalty = RunRules, j.Model.L1 != 0 || j.Model.L2 != 0
	d.defaultModel(j)
	d.defaultPoissonLoss(j)
	d.defaultFMLoss(j)
	d.defaultOptimizer(j)
	d.defaultChosenFTRL(j)
	j.Open = d.autoSettings(j)
	d.defaultNetwork(j)
	d.defaultRun(j)
	train, test := &j.Data.Train, j.Data.Test
	if !d.given("data.train.format") {
		if train.Format = d.guess(train); train.Format == "" {
			train.Format = cmp.Or(d.formatToCome(j), "libsvm")
		}
	}
	if test != nil && !d.given("data.test.format") {
		test.Format = train.RowFormat()
		if own := d.formatAt(test); own != "" && own != d.formatAt(train) {
			test.Format = own
		}
	}
	if test != nil && len(test.Columns) == 0 && test.Format == train.Format {
		test.Columns = slices.Clone(train.Columns)
	}
	d.defaultText(&j.Data)
	d.defaultLDA(j)
	if train.Format == "vw" || slices.Contains(columnFormats, train.RowFormat()) {
		j.Data.Rules = Rules
	}
	if j.Model.ClassWeight != "" && j.Data.Quality == nil && slices.Contains(columnFormats, train.RowFormat()) {
		j.Data.Quality = new(Quality) // so that rows are read, and those of each class counted
	}
	for i := range j.Data.Features {
		d.defaultFeature(itemOf("data.features", i), &j.Data.Features[i])
	}
	d.defaultStream(j)
}

// formatAt is FormatAt for a dataset of the job file.
func (d *decoder) formatAt(s *Source) string {
	if s.Catalog != "" {
		return "parquet"
	}
	return FormatAt(d.resolve(s.Path))
}

// guess is GuessAt for a dataset of the job file. It asks what Load was given for data behind a URL.
func (d *decoder) guess(s *Source) string {
	if s.Catalog != "" {
		return d.formatAt(s)
	}
	format := GuessAt(d.resolve(s.Path))
	if format == "" && scheme.MatchString(s.Path) && len(d.look) > 0 {
		return d.look[0](s.Path)
	}
	return format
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

func (d *decoder) given(path string) bool {
	_, ok := d.at[path]
	return ok
}

// defaultModel applies the defaults of the model kind.
func (d *decoder) defaultModel(j *Job) {
	m, r, k := &j.Model, &j.Run, j.Model.About()
	v := reflect.ValueOf(m).Elem()
	for _, f := range fieldsOf(v.Type()) {
		if text, _ := k.Key(f.key); text != "" && text != kind.Optional && !d.given(join("model", f.key)) {
			setText(v.Field(f.index), text)
		}
	}
	if _, has := k.Key("initial"); has && !d.given("model.initial") {
		if m.Initial = "he"; m.Activation == "tanh" {
			m.Initial = "xavier"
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

// defaultOptimizer applies the default optimizer, learning rate and optimizer parameters.
func (d *decoder) defaultOptimizer(j *Job) {
	o, k := &j.Optimizer, j.Model.About()
	if k.Optimizer != "" && !d.given("optimizer.kind") {
		o.Kind = k.Optimizer
	}
	if j.Model.Inference && k.IsConvex() && !d.given("optimizer.kind") {
		o.Kind = "newton"
	} else if k.IsConvex() && j.Model.L1 != 0 && !d.given("optimizer.kind") {
		o.Kind = d.optimizerForL1(j)
	} else if k.IsConvex() && d.given("run.tolerance") && !d.given("optimizer.kind") { // who says how near wants the optimum
		o.Kind = "newton"
	}
	if k.IsConvex() && j.Additive() && !d.given("optimizer.kind") {
		o.Kind = "lbfgs"
	}
	if j.IsStream() && !d.given("optimizer.kind") && (o.Kind == "newton" || o.Kind == "lbfgs") {
		o.Kind = "adagrad" // the error is about the key that needs several passes
	}
	if !d.given("optimizer.rate") {
		o.Rate = cmp.Or(k.Rates[o.Kind], defaultRates[o.Kind], 1) // a kind that is none is a fault of its own
		if o.Kind == "adagrad" && j.Model.Adapts() {
			o.Rate = AdaptiveRate
		}
	}
	if o.Schedule == "step" && !d.given("optimizer.step_every") {
		o.StepEvery = 10
	}
	if o.Schedule == "step" && !d.given("optimizer.step_factor") {
		o.StepFactor = 0.1
	}
	for _, k := range optimizerKeys {
		if k.kind == o.Kind && k.fallback != 0 && !d.given(join("optimizer", k.key)) {
			fieldOf(reflect.ValueOf(o).Elem(), k.key).SetFloat(k.fallback)
		}
	}
}

// optimizerForL1 returns lbfgs, which finds the optimum, unless the job needs a mini-batch optimizer.
func (d *decoder) optimizerForL1(j *Job) string {
	miniBatch := j.IsStream() || j.Run.Consistency != "bsp" || j.Run.Wire != "f32" ||
		slices.ContainsFunc([]string{"optimizer.rate", "optimizer.beta", "run.batch", "run.stop"}, d.given)
	if miniBatch && !d.given("run.tolerance") {
		return "ftrl"
	}
	return "lbfgs"
}

// defaultChosenFTRL gives an ftrl that model.l1 has selected small batches and little damping, with which it learns
// about as fast as adagrad. A warm start keeps the small steps, which do not overwrite its weights.
func (d *decoder) defaultChosenFTRL(j *Job) {
	if j.Optimizer.Kind != "ftrl" || d.given("optimizer.kind") {
		return
	}
	if !d.given("run.batch") {
		j.Run.Batch = 32
	}
	if !d.given("optimizer.rate") {
		j.Optimizer.Rate = 0.3
	}
	if !d.given("optimizer.beta") && j.Model.Init == "" {
		j.Optimizer.Beta = 0.02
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
		if r.Tolerance = cmp.Or(method.Tolerance, r.Tolerance); method.Optimizer && j.Additive() {
			r.Tolerance = additiveTolerance
		}
	}
	if !d.given("run.workers") {
		r.Workers = cmp.Or(method.Workers, r.Workers)
	}
	if j.Model.Adapts() && j.Optimizer.Kind == "adagrad" {
		if !d.given("run.batch") { // rounds are few, and the steps within them are as good
			r.Batch = 8192
		}
		if !d.given("run.workers") {
			r.Workers = 4
		}
	}
	if j.Open != nil && !j.Open.Given && !d.given("run.workers") {
		r.Workers = 4
	}
	// Where a round is one gradient step, run.batch and run.workers together are the batch size.
	j.AutoWorkers = !d.given("run.workers") && (!d.given("run.batch") || j.TakesLocalSteps())
	if r.Consistency == "ssp" && !d.given("run.staleness") {
		r.Staleness = 4
	}
	if r.Checkpoint == nil {
		r.Checkpoint = new(Checkpoint)
		setDefaults(reflect.ValueOf(r.Checkpoint).Elem())
	}
	if every, err := time.ParseDuration(r.Checkpoint.Every); err == nil && everyFault(r.Checkpoint.Every) == "" {
		r.Checkpoint.Every = formatDuration(every)
	}
	if metrics := j.Model.RowLoss().Metrics; r.Stop != nil && metrics != nil && !d.given("run.stop.metric") {
		r.Stop.Metric = metrics[0]
	}
}

// defaultPaths applies the default checkpoint and staging paths, which depend on the output. The job
// must be valid.
func defaultPaths(j *Job) {
	if c := j.Run.Checkpoint; c.To == "" {
		c.To = DefaultCheckpoints(j.Output)
	}
	if d := &j.Data; d.Stage == "" && (isStaged(d.Train.Path) || d.Test != nil && isStaged(d.Test.Path)) {
		d.Stage = defaultStage(j.Output)
	}
}

// DefaultCheckpoints returns where the checkpoints of a job go that does not say
// so, by its output.
func DefaultCheckpoints(output string) string { return strings.TrimRight(output, "/") + "/checkpoints" }

// defaultStage returns where the rows of stores go, by the output of a job.
func defaultStage(output string) string { return strings.TrimRight(output, "/") + "/stage" }

// defaultText adds data.text for format text, and clears the default text column for formats without
// columns.
func (d *decoder) defaultText(data *Data) {
	if data.Train.Format == "text" && !d.given("data.text") {
		data.Text = new(Text)
		setDefaults(reflect.ValueOf(data.Text).Elem())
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

// fieldOf returns the field of a struct that a key stands for.
func fieldOf(v reflect.Value, key string) reflect.Value {
	f, ok := findKey(fieldsOf(v.Type()), key)
	if !ok {
		panic("job: no such key: " + key)
	}
	return v.Field(f.index)
}
