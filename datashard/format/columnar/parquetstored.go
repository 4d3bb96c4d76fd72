package columnar

// Stored makes a Parquet column of an unsupported logical type readable by its physical type, such as a UUID as its 16
// bytes. Such values can be compared, but not used as features. Stored adds a field for this, and returns its position.
// It returns field unchanged if that is already supported, or is nested or repeated.
func (f *File) Stored(field int) int {
	s, ok := f.src.(*parquetSource)
	if !ok || !f.schema.Fields[field].Unsupported {
		return field
	}
	c := s.columns[field].schemaNode
	if !c.isLeaf() || c.repeated() {
		return field
	}
	kind, values := physical(c.Type.V)
	s.addField(Field{Name: c.Name, Kind: kind, Type: f.schema.Fields[field].Type, Unsupported: values == nil}, parquetColumn{schemaNode: c, values: values})
	s.open = append(s.open, nil)
	return len(s.columns) - 1
}
