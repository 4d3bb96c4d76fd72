// Package compat names the behaviors in which the fitters of releases up to 0.7.0 differ. Their checkpoints have no
// transform, so that a job is resumed by fitting its data again, exactly as its release did.
//
// The list is frozen. Later checkpoints have their transform, so a change to fitting needs no entry here. A change to how
// a saved transform reads cells gets an option in package migrate.
package compat

// DataRules is a version of the rules by which columns become features: data.rules of a job, and the version of its
// transform.json. 0 stands for version 1, in which a column is categorical unless all its cells are plain numbers.
type DataRules int

// DataBehavior is a behavior of the data rules. Its value is the version that introduced it.
type DataBehavior int

// Has reports whether the rules have a behavior.
func (r DataRules) Has(b DataBehavior) bool { return int(r) >= int(b) }

// IsFrozen reports whether the rules are those of a release up to 0.7.0. It is the one switch for all later changes to
// fitting, which such a job must not get.
func (r DataRules) IsFrozen() bool { return r <= 9 }

// The behaviors of the data rules. docs/formats/older.md says which release wrote which version.
const (
	TypeInference       DataBehavior = 2 // types, notations and missing values are inferred, or set by data.read
	AnyCaseLabel        DataBehavior = 2 // the default label column may be named in any case
	CanonicalCategories DataBehavior = 2 // 1.0 and 1 are the same category
	SkipsUnlabeled      DataBehavior = 2 // vw rows without a label are left out
	SkipsIndexColumns   DataBehavior = 2 // a pandas index is a feature only if the job names it
	VectorColumns       DataBehavior = 2 // vector columns are features by default

	IDNames  DataBehavior = 3 // integer columns named like ids are categorical, or ignored if they have too many values
	Outliers DataBehavior = 3 // extreme values count as the mean

	OutliersFromMean  DataBehavior = 4 // outliers are measured from the mean, not from 0
	ConstantColumns   DataBehavior = 4 // all values of a constant column count as its mean
	LargeOffsets      DataBehavior = 4 // centering and bins keep the precision of numbers that are far from 0
	StrictIDNames     DataBehavior = 4 // names such as price_index are not those of ids
	LargeDictionaries DataBehavior = 4 // inferred features may have more categories, within a limit of bytes
	UnicodeNFC        DataBehavior = 4 // categories are in Unicode normal form C
	LowerCaseBooleans DataBehavior = 4 // in hashed and crossed features, True is true and 1.00 is 1
	PlainLongNumbers  DataBehavior = 4 // the text of a typed number has no exponent at 10^15
	MoreNotations     DataBehavior = 4 // more currency signs and spellings of amounts are numbers
	MissingByValue    DataBehavior = 4 // the numbers in data.missing match by value, not only as text
	NumericTimes      DataBehavior = 4 // a datetime column has a trend, and may be a numeric feature
	TimeZones         DataBehavior = 4 // datetimes are converted to the time zone of the training data
	SkipsZeroWeights  DataBehavior = 4 // rows of weight 0 have no features, and no part in the statistics
	AllJSONFields     DataBehavior = 4 // the columns of jsonl come from all lines, and rare ones may be absent
	TypedCategories   DataBehavior = 4 // numbers that a typed file marks as categorical are categories
	ColumnSelection   DataBehavior = 4 // ignore works beside data.text, and no pattern matches binary or index columns

	Products       DataBehavior = 5 // the numeric features of a cross are multiplied
	CenteredSlopes DataBehavior = 5 // slopes are centered, and have the reference level of their main effect
	AveragedUnseen DataBehavior = 5 // unseen values in a cross get the average of the known ones
	BooleanDigits  DataBehavior = 5 // false and true match 0 and 1
	CodeNames      DataBehavior = 5 // integer columns named like codes, such as zip, are categorical
	BasicISOTimes  DataBehavior = 5 // datetimes may have the basic format of ISO 8601
	MixedColumns   DataBehavior = 5 // the first pass of a fit also counts the numbers among categories
	BinaryNumbers  DataBehavior = 5 // the data hash takes some typed numbers by their bits, and blocks may have float32
	SoftHyphens    DataBehavior = 5 // a soft hyphen at the end of a line joins the parts of a word
	FeatureRanges  DataBehavior = 5 // the range of each numeric feature is stored

	SharedNotation DataBehavior = 6 // the other columns of a csv file say whether 1.042 and 1,042 have a decimal mark
	Infinities     DataBehavior = 6 // numeric features take inf and -inf
	TimesOfDay     DataBehavior = 6 // times without a date, such as 18:34, are times
	DayOfMonth     DataBehavior = 6 // an inferred datetime has its day as a feature, if the label depends on that
	LabelSpellings DataBehavior = 6 // labels that differ only in case or surrounding spaces are one class
	WholeIDs       DataBehavior = 6 // the user or item 17.0 is 17
	Measures       DataBehavior = 6 // a column that the job declares numeric may have a unit, as in 74 bhp

	ShortStopLists  DataBehavior = 6 // models with labels have stop lists without words of sentiment
	FoldedSpellings DataBehavior = 6 // the two spellings of some Romanian and Russian letters are the same
	TreeIndicators  DataBehavior = 6 // every number of trees has a missing indicator, so that none is imputed

	CategoryStatistics DataBehavior = 6 // trees keep many more categories, and split them by their counts and mean labels

	Periods        DataBehavior = 7 // months, quarters and weeks, such as 2021-03, are times
	Durations      DataBehavior = 7 // 59:10 beside 1:02:03 is a number of seconds
	Limits         DataBehavior = 7 // <1 is the number 1
	DecimalStrings DataBehavior = 7 // strings of a typed file, such as 1.731, are numbers
	PaddedCodes    DataBehavior = 7 // the categories 02138 and 2138 match, if the training data has only one of them
	Weeks          DataBehavior = 7 // trees get the week of the year of an inferred datetime
	VectorLengths  DataBehavior = 7 // a model knows the lengths of the vectors among its inferred features

	Decompositions DataBehavior = 8 // topic models get the numbers of a table without indicators, shifts or replaced outliers
	AddedColumns   DataBehavior = 8 // a column that the first typed file lacks keeps the type that the others declare

	ColumnsByName DataBehavior = 9 // names match in any case, a header overrides columns, and its repeats are no rows
	Markers       DataBehavior = 9 // a few texts such as #DIV/0! among many numbers or times are missing values
	LabelCase     DataBehavior = 9 // labels that differ only in case stay apart if the features of their rows differ
	DigitClasses  DataBehavior = 9 // a few numbers among more names of classes are names too
)
