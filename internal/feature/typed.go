package feature

// Typed gives the Applier the column types of a typed file. Its numeric columns are read as plain numbers, whatever the
// notation of the training data: 1.125 does not become 1125.
func (a *Applier) Typed(kinds map[string]string) {
	for i, name := range a.binding.names {
		if Reading(kinds[name]) == AsNumber && a.binding.readings[i].isFormattedNumber() {
			a.binding.readings[i] = AsNumber
		}
	}
}
