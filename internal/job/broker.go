package job

import "slices"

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
