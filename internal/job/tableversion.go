package job

import (
	"encoding/json"
	"strconv"
)

// TableVersion is a Delta version number, or an Iceberg snapshot id, branch or tag. "" is the latest.
type TableVersion string

// NumberOf returns the version with a number.
func NumberOf(n int64) TableVersion { return TableVersion(strconv.FormatInt(n, 10)) }

// Number returns the number, and false for names.
func (v TableVersion) Number() (int64, bool) {
	n, err := strconv.ParseInt(string(v), 10, 64)
	return n, err == nil && n >= 0 && NumberOf(n) == v
}

// MarshalJSON writes numbers as such.
func (v TableVersion) MarshalJSON() ([]byte, error) {
	if _, ok := v.Number(); ok {
		return []byte(v), nil
	}
	return json.Marshal(string(v))
}

// UnmarshalJSON reads what MarshalJSON writes.
func (v *TableVersion) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		*v = TableVersion(text)
		return nil
	}
	return json.Unmarshal(text, (*string)(v))
}
