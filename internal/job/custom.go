package job

import (
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/usermodel"
	"parley/internal/usermodel/code"
)

// CustomOptions are the keys of the kind custom, whose model is the user's own program.
type CustomOptions struct {
	Torch     string                 `json:"torch,omitempty" jsonschema:"minLength=1" jsonschema_description:"PyTorch module of a custom model, as FILE:NAME: a Python file, relative to the job file, and a class or function in it that makes the module."`
	Args      map[string]Argument    `json:"args,omitempty" jsonschema_description:"Keyword arguments with which model.torch makes the module, such as {width: 32, dropout: 0.1}."`
	Command   []string               `json:"command,omitempty" jsonschema:"minItems=1,minLength=1" jsonschema_description:"Program of a custom model with its arguments, in place of torch, such as [./my-model]."`
	Files     []string               `json:"files,omitempty" jsonschema:"minLength=1" jsonschema_description:"Further files that a custom model imports or reads, relative to the job file. A directory or a glob stands for its files."`
	Python    string                 `json:"python,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"Python interpreter with PyTorch on the nodes, for model.torch; python3 by default."`
	Tables    map[string]ColumnNames `json:"tables,omitempty" jsonschema:"minItems=1,minLength=1" jsonschema_description:"Embedding tables of a custom model that Parley sizes and shards, each with the columns whose ids index it, such as {item: [history, item]}. For a ModuleDict whose keys are columns, give these, or '*' for all."`
	Lengths   map[string]int         `json:"lengths,omitempty" jsonschema:"minimum=1,maximum=65536" jsonschema_description:"Length of each column of lists, for a custom model: a list keeps its last elements, and is padded on the left with 0."`
	Targets   map[string]Target      `json:"targets,omitempty" jsonschema_description:"Outputs of a custom model that predict a label, such as {logit: {label: click, kind: logistic}}. Each gets the metrics of its kind."`
	Retrieval *Retrieval             `json:"retrieval,omitempty" jsonschema_description:"Two methods of a PyTorch module that return a vector for each row, such as {query: user_vector, item: item_vector}. Items are ranked by the inner product, for recall_at_10 and for parley serve --corpus."`
	Timeout   string                 `json:"timeout,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"Time after which the process of a custom model is taken to hang on a batch, such as 5m; 1m by default."`
	Device    string                 `json:"device,omitempty" jsonschema:"enum=cpu,enum=cuda" jsonschema_description:"Where a PyTorch module trains: cpu (the default), or cuda for an NVIDIA GPU. With cuda, run.workers is 1 by default."`
	Precision string                 `json:"precision,omitempty" jsonschema:"enum=float32,enum=tf32,enum=bf16" jsonschema_description:"Precision of a PyTorch module's matrix products in training: float32 (the default), tf32 on a GPU, or bf16 by autocast. Parameters and predictions stay float32."`
	// CodeSHA256 is the hash of the archive of CodeFiles (package code). The submitting command sets it, or else the
	// trainer that first reads the files.
	CodeSHA256 string `json:"code_sha256,omitempty" jsonschema:"-"`
	// Module is nil in a submitted job. The coordinator completes it step by step.
	Module *usermodel.Module `json:"module,omitempty" jsonschema:"-"`
}

// CodeKey is the key in Uploads.Inputs of the archive of a custom model's files.
const CodeKey = "model.code"

// defaultModelTimeout is the default of model.timeout. A batch usually takes less than a second.
const defaultModelTimeout = time.Minute

// BatchTimeout returns model.timeout. The job must be valid.
func (o *CustomOptions) BatchTimeout() time.Duration {
	if timeout, err := time.ParseDuration(o.Timeout); err == nil {
		return timeout
	}
	return defaultModelTimeout
}

// TorchModule returns the two parts of model.torch, or two empty strings for a model with a command.
func (o *CustomOptions) TorchModule() (file, name string) {
	colon := strings.LastIndexByte(o.Torch, ':')
	if colon < 0 {
		return o.Torch, ""
	}
	return o.Torch[:colon], o.Torch[colon+1:]
}

// CodeFiles returns the paths of all files of the model. They include the program of model.command only if Load has
// found it to be one of the user's files.
func (o *CustomOptions) CodeFiles() []string {
	if file, _ := o.TorchModule(); file != "" {
		return append([]string{file}, o.Files...)
	}
	return o.Files
}

// codeSettings returns copies of CodeFiles with their keys.
func (o *CustomOptions) codeSettings() (all []pathSetting) {
	for i, file := range o.CodeFiles() {
		key := "model.files"
		if i == 0 && o.Torch != "" {
			key = "model.torch"
		}
		all = append(all, pathSetting{key, &file})
	}
	return all
}

// EntryPoint returns model.torch or model.command, with the name in the archive in place of the path of a file of the
// model. model.args follow as NAME=JSON. Together with CodeSHA256 it says which code runs.
func (o *CustomOptions) EntryPoint() []string {
	files := o.CodeFiles()
	if file, name := o.TorchModule(); file != "" {
		return append([]string{code.Name(file, files) + ":" + name}, o.keywordArguments()...)
	}
	command := slices.Clone(o.Command)
	if len(command) > 0 && slices.Contains(files, command[0]) {
		command[0] = "./" + code.Name(command[0], files)
	}
	return command
}

// WithoutPaths returns the options that determine the trained model, wherever its files and its interpreter are.
func (o *CustomOptions) WithoutPaths() CustomOptions {
	return CustomOptions{Command: o.EntryPoint(), Args: o.Args, Tables: o.Tables, Lengths: o.Lengths,
		Targets: o.Targets, Retrieval: o.Retrieval, Device: o.Device, Precision: o.Precision,
		CodeSHA256: o.CodeSHA256, Module: o.Module}
}

// The values of model.device.
const (
	CPU  = "cpu"
	CUDA = "cuda"
)

// StepsOnWorker reports whether the job's only worker takes the optimizer's steps itself, many in each round, and the
// servers merely store the results (docs/adr/0069-steps-on-the-worker.md).
func (j *Job) StepsOnWorker() bool { return j.Model.Torch != "" && j.Run.Workers == 1 }

// ConsistencyOf returns the run.consistency that applies to a job. With StepsOnWorker, no parameter is ever stale.
func ConsistencyOf(j *Job) string {
	if j.StepsOnWorker() {
		return "bsp"
	}
	return j.Run.Consistency
}

// WithModule returns a copy of the job that has the description of its model.
func (j *Job) WithModule(m *usermodel.Module, codeSHA256 string) *Job {
	other := *j
	other.Model.Module = m
	other.Model.CodeSHA256 = codeSHA256
	return &other
}

// AllKeys stands in model.tables for all keys of a ModuleDict.
const AllKeys = "*"

// TableColumns returns model.tables with an entry for each embedding of a ModuleDict. Only Module tells which these
// are, so without it an entry with AllKeys is left out.
func (o *CustomOptions) TableColumns() map[string]ColumnNames {
	tables := maps.Clone(o.Tables)
	maps.DeleteFunc(tables, func(_ string, columns ColumnNames) bool { return slices.Contains(columns, AllKeys) })
	if o.Module == nil || len(o.Tables) == 0 {
		return tables
	}
	clear(tables)
	for _, t := range o.Module.Tables {
		tables[t.Name] = o.Tables[t.Name]
		if t.Column != "" {
			tables[t.Name] = ColumnNames{t.Column}
		}
	}
	return tables
}

// resolveCode makes the paths of the model's files absolute, and replaces directories and globs by their files. folder
// is the directory of the job file, and output that of the job's results.
//
// The program of model.command travels with the job if its path is relative, or is below that directory. A bare name, and
// any other absolute path, is a program that is installed on the nodes.
func (o *CustomOptions) resolveCode(folder, output string) {
	resolve := func(path string) string {
		if home, err := AtHome(path); err == nil {
			path = home
		}
		return resolvePath(folder, path)
	}
	if file, name := o.TorchModule(); file != "" {
		o.Torch = resolve(file) + ":" + name
	}
	var files []string
	for _, path := range o.Files {
		files = append(files, code.Expand(resolve(path), output)...)
	}
	o.Files = files
	if strings.Contains(o.Python, "/") {
		o.Python = resolve(o.Python)
	}
	if len(o.Command) == 0 || !strings.Contains(o.Command[0], "/") {
		return
	}
	program := resolve(o.Command[0])
	isOwn := !filepath.IsAbs(o.Command[0]) || isBelow(program, folder)
	if isOwn && !slices.Contains(o.Files, program) {
		o.Files = append(o.Files, program)
	}
	o.Command[0] = program
}

func (*CustomOptions) applyDefaults(d *decoder, j *Job) {
	switch {
	case d.given("run.epochs"):
	case j.Run.Stop != nil:
		d.defaultNetworkEpochs(j)
	default:
		j.Search = &Search{} // of the epochs alone
	}
	j.AutoRounds = !d.givenAny(roundKeys...)
}

// pythonName matches the name of a class or a function.
var pythonName = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)

// notForCustom lists the keys below data that a custom model rejects, each with advice for the message.
var notForCustom = []struct{ key, advice string }{
	{"label", "name the label as an argument of the model's loss"},
	{"weight", "name the column as an argument of the model's loss, and apply it there"},
	{"exposure", "name the column as an argument of the model, and apply it there"},
	{"offset", "name the column as an argument of the model, and apply it there"},
	{"text", "store the tokens as a column of lists, and name that in model.tables and model.lengths"},
	{"hash", "remove it, and raise data.min_count if the tables are too large"},
	{"group", "remove it"},
	{"negative_rate", "remove it, and correct the output in the model"},
}

// customData checks the data keys of a custom model. It precedes the general checks, since the first fault of a key stands.
func (c *checker) customData(j *Job) {
	if c.isBad("model.kind") || !j.Model.About().RunsCode {
		return
	}
	d, name := &j.Data, j.Model.Kind
	if format := c.format("data.train", &d.Train); format == Documents || format == "text" || format != "" && !slices.Contains(columnFormats, format) {
		c.fault("data.train.format", "model.kind %s needs a table with named columns, such as csv or parquet, not %s", name, format)
	}
	for _, k := range notForCustom {
		if c.uses("data", reflect.ValueOf(d).Elem(), k.key) {
			c.fault(join("data", k.key), "is not for model.kind %s, whose functions name their columns; %s", name, k.advice)
		}
	}
	if d.Quality != nil && len(d.Quality.Labels) > 0 {
		c.idle("data.quality.labels", "does nothing for model.kind %s; use data.quality.range", name)
	}
	if d.MinCount != 0 && len(j.Model.Tables) == 0 {
		c.idle("data.min_count", "does nothing without model.tables; remove it")
	}
	for i, f := range d.Features {
		if f.Numeric == "" || f.Bins != 0 || f.Spline != 0 || f.Monotone != "" {
			c.fault(itemOf("data.features", i), "model.kind %s takes only numeric features without bins or curves, which it "+
				"standardizes; name categorical columns in model.tables", name)
		}
	}
}

func (o *CustomOptions) check(c *checker, j *Job) {
	o.checkProgram(c)
	o.checkArguments(c)
	o.checkDevice(c)
	o.checkRetrieval(c)
	for _, table := range slices.Sorted(maps.Keys(o.Tables)) {
		c.distinct(join("model.tables", printable(table)), o.Tables[table])
	}
	if timeout, err := time.ParseDuration(o.Timeout); o.Timeout != "" && (err != nil || timeout < time.Second) {
		c.fault("model.timeout", "must be a duration of at least 1s, such as 30s or 5m, not %q", shorten(o.Timeout))
	}
	if j.Run.Batch < 2 {
		c.fault("run.batch", "must be at least 2 for model.kind %s, since layers such as BatchNorm refuse a single row", j.Model.Kind)
	}
	if j.Optimizer.TableRate != 0 && len(o.Tables) == 0 {
		c.idle("optimizer.table_rate", "does nothing without model.tables; remove it")
	}
}

// checkProgram checks the keys that say which code runs.
func (o *CustomOptions) checkProgram(c *checker) {
	switch file, name := o.TorchModule(); {
	case c.isBad("model.torch") || c.isBad("model.command"):
	case o.Torch == "" && len(o.Command) == 0:
		c.fault("model.torch", "is required for model.kind custom, or else model.command; add it, such as model.py:Net")
	case o.Torch != "" && len(o.Command) > 0:
		c.fault("model.command", "cannot be used together with model.torch; keep one of them")
	case o.Torch != "" && (file == "" || !pythonName.MatchString(name)):
		c.fault("model.torch", "must be a Python file and a class or function in it, such as model.py:Net, not %q", shorten(o.Torch))
	case o.Torch == "" && o.Python != "":
		c.idle("model.python", "does nothing with model.command; remove it")
	}
}

// checkDevice checks the keys that say where and how precisely a PyTorch module computes.
func (o *CustomOptions) checkDevice(c *checker) {
	switch {
	case o.Torch == "" && o.Device == CUDA:
		c.fault("model.device", "is only for model.torch, since the program of model.command chooses its device itself; remove it")
	case o.Torch == "" && o.Precision != "":
		c.idle("model.precision", "does nothing with model.command; remove it")
	case o.Precision == "tf32" && o.Device != CUDA:
		c.idle("model.precision", "tf32 does nothing on a CPU; remove it, or set model.device to cuda")
	}
}

// steps checks run.steps.
func (c *checker) steps(j *Job) {
	if j.Run.Steps > 0 && !j.StepsOnWorker() {
		c.idle("run.steps", "does nothing unless the model is a PyTorch module with run.workers 1, since the rounds "+
			"of other jobs have one step; remove it")
	}
}
