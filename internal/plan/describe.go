package plan

import "fmt"

// Describe returns the size of the data for the log, such as "100 rows, 5 columns".
func (m *Manifest) Describe() string {
	text := fmt.Sprintf("%d rows, %d columns", m.Rows, m.Columns)
	if m.Users > 0 {
		text = fmt.Sprintf("%d events, %d users, %d items", m.Rows, m.Users, m.Columns)
	}
	if m.Encoding != nil {
		text = fmt.Sprintf("%d rows, %d inputs", m.Rows, len(m.Encoding.Inputs))
	} else if m.Nonzeros > 0 {
		text += fmt.Sprintf(", %d nonzeros", m.Nonzeros)
	}
	if w := m.Window; w != nil && w.Partitions > 1 {
		text += fmt.Sprintf(", from the %d partitions %s", w.Partitions, w)
	} else if w != nil {
		text += fmt.Sprintf(", from the partition %s", w)
	}
	if m.Filtered > 0 {
		text += fmt.Sprintf(", without %d rows that where excludes", m.Filtered)
	}
	return text
}
