package usermodel

// Encoding says how the rows of a user's model are stored in a batch.CSR, so that they can share the caches and the
// transport of all other rows.
//
// Every row has the same number of 32-bit words: those of each input, in the order of Inputs. Word i is stored as the
// value of column i, with its bits unchanged. A bad row has no words.
type Encoding struct {
	Inputs []Input `json:"inputs"`
	// Dictionaries number the ids of the tables. Tables that share a column share a dictionary.
	Dictionaries []Dictionary `json:"dictionaries,omitempty"`
}

// Input is an Argument as the model gets it. An optional argument without a column has none.
type Input struct {
	Name string    `json:"name"`
	Type InputType `json:"type"`
	// Length is the number of elements of a vector or of a padded list. It is 0 for a single value.
	Length int `json:"length,omitempty"`
	// Dictionary is the position in Encoding.Dictionaries, for the type ID.
	Dictionary int `json:"dictionary,omitempty"`
	// LossOnly is as in Argument. The words of such an input are 0 in rows that are only predicted.
	LossOnly bool `json:"loss_only,omitempty"`
	// Optional says that rows which are only predicted may lack the input. All its words are AbsentWord then.
	Optional bool `json:"optional,omitempty"`
}

// AbsentWord is no row of a table, and a NaN that no cell gives. Twice over it is an integer of 17 arbitrary digits.
const AbsentWord = 0xFFC0AB5E

// InputType is the type of the elements of an Input.
type InputType string

// The types of inputs.
const (
	Float   InputType = "float"   // one word: a float32, which is NaN for a missing number
	Integer InputType = "integer" // two words: the low and the high half of an int64
	ID      InputType = "id"      // one word: a row of the dictionary's tables, as a uint32
)

// Dictionary describes the known ids of some tables.
type Dictionary struct {
	Tables []string `json:"tables"` // sorted
	IDs    int64    `json:"ids"`    // their number
}

// Elements returns the number of values that the input has in each row.
func (in *Input) Elements() int { return max(1, in.Length) }

// Words returns the number of words that the input takes in each row.
func (in *Input) Words() int {
	if in.Type == Integer {
		return 2 * in.Elements()
	}
	return in.Elements()
}

// Words returns the number of words of a row.
func (e *Encoding) Words() (n int) {
	for i := range e.Inputs {
		n += e.Inputs[i].Words()
	}
	return n
}

// Elements returns the number of values of a type in a row.
func (e *Encoding) Elements(of InputType) (n int) {
	for i := range e.Inputs {
		if e.Inputs[i].Type == of {
			n += e.Inputs[i].Elements()
		}
	}
	return n
}
