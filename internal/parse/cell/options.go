package cell

// Options are the ways in which a saved transform may read cells otherwise than a new one does. A new one has the zero
// value. Package migrate sets them for the transforms of earlier releases, whose models must predict as they did.
type Options struct {
	// Untyped has no types and notations of columns: NA is no missing value, and times are in ISO 8601.
	Untyped bool
	// Spelling says which spellings of a category are the same.
	Spelling Spelling
	// Unnormalized leaves categories out of Unicode normal form C.
	Unnormalized bool
	// ExactCodes tells the categories 02138 and 2138 apart, also if the training data has only one of them.
	ExactCodes bool
	// ExactCase takes a category for unseen if the training data has it only in another case or with other blanks.
	ExactCase bool
	// ExactLabels tells labels apart that differ in case or in surrounding spaces.
	ExactLabels bool
	// ExactIDs tells the user or item 17.0 from 17.
	ExactIDs bool

	// EarlyExponents spells a typed number of 10^15 or more with an exponent, where it is a category.
	EarlyExponents bool
	// FewNotations knows only the first currency signs, and one way to write a minus.
	FewNotations bool
	// SeparateNotations lets no column of a csv file say whether 1.042 in another has a decimal mark.
	SeparateNotations bool
	// TextMarkers matches the numbers of data.missing only as text, so that -999.0 is not -999.
	TextMarkers bool
	// OnlyFinite makes a row with inf or -inf bad.
	OnlyFinite bool
	// OutliersFromZero measures the distance of an outlier from 0, and not from the mean.
	OutliersFromZero bool

	// TimesAreNoNumbers keeps a column of datetimes from being a numeric feature.
	TimesAreNoNumbers bool
	// IgnoresZones takes each datetime by its own clock.
	IgnoresZones bool
	// OnlyExtendedISO does not know the basic format of ISO 8601, such as 20210304T0506.
	OnlyExtendedISO bool

	// ReadsWeightless reads and validates all cells of a row of weight 0.
	ReadsWeightless bool
	// ZeroForUnseen gives an unseen value in a cross no effect, and not the average of the known ones.
	ZeroForUnseen bool
	// OwnReferences has slopes and crosses choose their reference levels apart from their main effects.
	OwnReferences bool

	// FirstJSONFields takes the columns of jsonl from the beginning of each file, and not from all lines.
	FirstJSONFields bool
	// FirstFileTypes leaves a column without a declared type if the first typed file lacks it.
	FirstFileTypes bool
	// NumericLevels reads the numbers that a typed file marks as categorical as numbers.
	NumericLevels bool
	// UnmarkedLevels does not tell the strings that a typed file marks as categorical from other strings.
	UnmarkedLevels bool
}

// Spelling says which spellings of a category are the same. Each value knows fewer than the one before it.
type Spelling uint8

// The values of Spelling.
const (
	BooleanDigits Spelling = iota // false and true are also 0 and 1
	Normalized                    // True is true, and 1.00 is 1
	PointZero                     // 1.0 is 1
	Verbatim                      // none are
)

// Respell returns the spelling of a category in a hashed or crossed feature, apart from the digits of booleans.
func (s Spelling) Respell(text []byte) []byte {
	switch s {
	case Verbatim:
		return text
	case PointZero:
		return TrimPointZero(text)
	}
	return Normalize(text)
}

// MissingNumbers is the function of that name for a transform with these options.
func (o *Options) MissingNumbers(markers []string) []float64 {
	if o.TextMarkers {
		return nil
	}
	return MissingNumbers(markers)
}

// ID returns the user or item that a cell means. pandas writes 17 as 17.0 once a column has a gap.
func (o *Options) ID(text []byte) []byte {
	if o.ExactIDs {
		return text
	}
	return TrimZeroFraction(text)
}
