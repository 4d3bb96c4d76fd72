package segment

import "encoding/json"

// Layout says how the messages of a stream become rows. Like the features, it is derived from the stream's first rows,
// and then stays fixed.
type Layout struct {
	// Connect enables the conventions of Kafka Connect: its encoded decimals are decoded to numbers, and Debezium's
	// delete events are skipped.
	Connect bool `json:"connect,omitempty"`
	// Records has the fields of each Avro record, and serves as the Avro reader schema. The key is the prefix of the
	// record's column names: "" for the top level, or "user." for a nested record in the field user.
	Records map[string][]Field `json:"records,omitempty"`
}

// Field is a field of an Avro record.
type Field struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases,omitempty"`
	// Default is the field's value in a message that lacks it, if the record's type name is Record. It is nil for null.
	Default json.RawMessage `json:"default,omitempty"`
	Record  string          `json:"record,omitempty"`
}
