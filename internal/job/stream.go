package job

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
)

// The values of Run.Until.
const (
	UntilNow     = "now"
	UntilForever = "forever"
)

// IsStream reports whether the job trains on a stream.
func (j *Job) IsStream() bool { return j.Run.Until != "" }

// The default hash sizes of streams: for models with one parameter for each column, and with several.
const narrowStreamBits, wideStreamBits = 20, 18

// defaultStream replaces the defaults that need all rows or several passes. It runs last.
func (d *decoder) defaultStream(j *Job) {
	if !j.IsStream() {
		return
	}
	r := &j.Run
	if r.Publish == nil {
		r.Publish = newWithDefaults[Publish]()
	}
	r.Publish.Every = canonicalInterval(r.Publish.Every)
	if !d.given("run.epochs") {
		r.Epochs = 1
	}
	j.AutoWorkers = false
	d.defaultStreamHash(j)
}

// emptyStreamFormat returns the format of a stream that has no files to detect it from: that of the test data, or "".
func (d *decoder) emptyStreamFormat(j *Job) string {
	data := &j.Data
	if !j.IsStream() || data.Train.Path.IsBroker() {
		return ""
	}
	format := ""
	if data.Test != nil {
		format = cmp.Or(data.Test.Format, d.formatOf(j, data.Test))
	}
	if format == "" && (data.Label != nil || data.Text != nil || len(data.Features) > 0) {
		d.reject(d.at["data.train"], "data.train.format", "cannot be detected from the files that the stream has so far; set it, for example to csv, jsonl or parquet")
		return "csv"
	}
	return format
}

// defaultStreamHash turns feature hashing on, so that categories, terms and feature ids that first occur
// late in the stream are learned too. A job that needs a dictionary keeps it.
func (d *decoder) defaultStreamHash(j *Job) {
	data, m := &j.Data, &j.Model
	limitsTerms := d.givenAny("data.text.max_terms", "data.text.words_only", "data.text.min_df", "data.text.max_df")
	if data.Hash != nil || m.Init != "" || m.About().Values != kind.AnyValues || limitsTerms || data.Train.Format == "vw" {
		return
	}
	data.Hash = &Hash{Bits: wideStreamBits}
	j.AutoHash = true
	if m.About().IsConvex() && m.RowLoss().Labels != objective.Classes {
		data.Hash.Bits = narrowStreamBits
	}
}

// notForStreams are the keys that a stream job rejects, with the reason and the remedy.
var notForStreams = []struct{ path, why string }{
	{"data.holdout", "every row is scored before it is learned from; remove it, or use data.test"},
	{"data.split", "every row is scored before it is learned from; remove it"},
	{"data.train.version", "a stream reads all versions as they appear; remove it"},
	{"data.train.as_of", "a stream reads all versions as they appear; remove it"},
	{"data.quality.unique", "it needs all rows; remove it"},
	{"data.quality.max_missing", "it needs all rows; remove it"},
	{"data.quality.min_rows", "it needs all rows; remove it"},
	{"model.passes", "each row is learned from once; remove it"},
	{"model.tolerance", "each row is learned from once; remove it"},
	{"optimizer.warmup", "a stream has no epochs; remove it"},
	{"optimizer.schedule", "a stream has no epochs; remove it"},
	{"run.stop", "a stream has no epochs; remove it, or gate publications with run.publish.require"},
	{"run.tolerance", "each row is learned from once; remove it"},
}

// stream checks the keys of a stream job. It precedes the other checks, whose remedies may not apply.
func (c *checker) stream(j *Job) {
	r := &j.Run
	c.streamStart(j)
	c.publish(j)
	if t := j.Data.Test; t != nil && t.OnGap != "" {
		c.idle("data.test.on_gap", "is only for data.train; remove it")
	}
	if !j.IsStream() {
		if j.Data.Train.Path.IsBroker() && !c.isBad("run.until") {
			c.fault("run.until", "is required for a Kafka topic or a Kinesis stream; set it to forever or now")
		}
		if j.Data.Train.OnGap != "" && !c.isBad("run.until") {
			c.idle("data.train.on_gap", "is only for streams; set run.until to forever or now, or remove it")
		}
		return
	}
	for _, key := range notForStreams {
		if c.given(key.path) {
			c.fault(key.path, "cannot be used with run.until: %s", key.why)
		}
	}
	if r.Publish == nil {
		c.fault("run.publish", "is required for a stream; add it")
	}
	c.streamSource(&j.Data.Train)
	c.streamTraining(j)
	if r.Checkpoint == nil || r.Checkpoint.Every == off {
		c.fault("run.checkpoint.every", "cannot be off with run.until, because checkpoints hold the offsets of the stream; set an interval")
	}
}

func (c *checker) streamSource(s *Source) {
	switch {
	case isStaged(s.Path) || s.Catalog != "":
		c.fault("run.until", "needs a Kafka topic, a Kinesis stream, a Delta table or a directory as data.train, not a database, a catalog or a command; remove it")
	case slices.Contains(labelFileFormats, s.Format) || s.Format == Documents:
		c.fault("data.train.format", "%s cannot be read as a stream; convert the data with parley data convert, or remove run.until", s.Format)
	}
}

// streamTraining rejects the models and methods that cannot learn from one pass without an end.
func (c *checker) streamTraining(j *Job) {
	m := &j.Model
	switch {
	case c.isBad("model.kind") || c.isBad("optimizer.kind") || c.isBad("run.tolerance"):
	case !m.About().Streams:
		c.fault("model.kind", "%s cannot be trained on a stream; use %s, or remove run.until",
			m.Kind, orList(kind.Names(func(k *kind.Kind) bool { return k.Streams })))
	case j.Method().FullBatch():
		c.fault("optimizer.kind", "%s needs many passes over all rows, so it cannot be used with run.until; remove it", j.Optimizer.Kind)
	case j.Run.Epochs != 1:
		c.fault("run.epochs", "cannot be used with run.until: each row is learned from once; remove it")
	}
	if j.Run.Consistency != "bsp" {
		c.fault("run.consistency", "must be bsp with run.until, not %s", printable(j.Run.Consistency))
	}
	if t := m.Threshold; t != nil && t.Value == nil {
		c.fault("model.threshold", "must be a number with run.until, because a stream has no validation set to choose it on")
	}
}

// StreamSettings returns the JSON of each key that must stay the same when a stream job continues from the
// checkpoints of an earlier one. Of the source's path it has only the last element, such as a Kafka topic, so that
// brokers and directories may move.
func (j *Job) StreamSettings() map[string]string {
	d, m, o, r, s := j.Data, j.Model, j.Optimizer, j.Run, j.Data.Train
	name, _, _ := strings.Cut(s.Path.Full(), "?")
	d.Train, d.Test, d.Quality = Source{}, nil, nil
	d.Cache, d.Stage = "", ""
	d.ResolvedData = ResolvedData{}
	m.Init, m.InitSHA256 = "", ""
	m.Threshold, m.OpenLoss = nil, nil
	m.Python, m.Timeout = "", ""
	o.Rate = 0
	all := map[string]string{"model.init": fmt.Sprint(j.Model.Init != "")}
	// The extra key makes releases without penalty factors refuse to continue this stream.
	if j.HasPenaltyFactors() {
		all["model.penalty_factors"] = "true"
	}
	for section, values := range map[string]any{
		"data": d, "model": m, "optimizer": o,
		"data.train": Source{Path: Location(path.Base(name)), Format: s.Format, Columns: s.Columns, Select: s.Select, Where: s.Where},
		"run":        Run{Batch: r.Batch, Workers: r.Workers, Ranges: r.Ranges, Seed: r.Seed, Wire: r.Wire},
	} {
		var keys map[string]json.RawMessage
		text, _ := json.Marshal(values) // as in Canonical
		_ = json.Unmarshal(text, &keys)
		for key, value := range keys {
			if v := string(value); v != "0" && v != `""` && v != "false" && key != "train" {
				all[join(section, key)] = v
			}
		}
	}
	return all
}

// brokers are the schemes of streams of messages.
var brokers = []string{"kafka://", "kinesis://"}

// messageFormats are the formats in which a message can be a row.
var messageFormats = []string{"jsonl", "csv", "tsv", "libsvm", "vw", "text", "avro"}

// RowFormat returns the format in which the rows are parsed. Avro messages are converted to jsonl.
func (s *Source) RowFormat() string {
	if s.Format == "avro" {
		return "jsonl"
	}
	return s.Format
}

// broker checks what depends on whether a source has messages.
func (c sourceChecker) broker() {
	path, s := c.path, c.source
	switch {
	case c.isBad(join(path, "format")):
	case !s.Path.IsBroker():
		if s.Format == "avro" {
			c.fault(join(path, "format"), "avro is only for messages of Kafka and Kinesis; convert Avro files to Parquet or jsonl, for example with Spark")
		}
	case path != "data.train":
		c.fault(join(path, "path"), "cannot be a stream; give a file or a table")
	case c.isDefault(join(path, "format")) || !slices.Contains(messageFormats, s.Format):
		c.fault(join(path, "format"), "must name the format of the messages; use %s", orList(messageFormats))
	case (s.Format == "csv" || s.Format == "tsv") && len(s.Columns) == 0:
		c.fault(join(path, "columns"), "is required for %s messages, which have no header; name their cells in order", s.Format)
	}
}
