package segment

import "encoding/json"

// Layout says how the messages of a stream become rows. The head of the stream fixes it, like the features.
type Layout struct {
	// Connect says that the decimals of Kafka Connect become numbers, and that Debezium's deletes are no rows.
	Connect bool `json:"connect,omitempty"`
	// Records stand for Avro's reader schema. The key is what precedes the names of a record's fields in those of
	// their columns: "" or, for example, "user.".
	Records map[string][]Field `json:"records,omitempty"`
}

// Field is a field of an Avro record.
type Field struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases,omitempty"`
	// Default is the value in those records of the type Record that lack the field. It is nil for null.
	Default json.RawMessage `json:"default,omitempty"`
	Record  string          `json:"record,omitempty"`
}
