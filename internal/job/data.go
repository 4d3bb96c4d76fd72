package job

import "parley/internal/compat"

// Data holds the training and test data, and how features are built from them.
type Data struct {
	// Train is the dataset that the model learns from.
	Train Source `yaml:"train" json:"train" jsonschema:"required" jsonschema_description:"Training data."`
	// Test is a dataset that the model is measured on after every epoch and at
	// the end, nil for none. It costs a pass over its rows each time.
	Test *Source `yaml:"test" json:"test,omitempty" jsonschema_description:"Test data to evaluate the model on; cannot be used with holdout."`
	// Holdout is the fraction of the training rows, in (0, 1), that is kept out
	// of training to measure the model on; 0 is none. The rows are chosen by
	// their position, so they stay the same from run to run. More give a surer
	// measure and less to learn from.
	Holdout float64 `yaml:"holdout" json:"holdout,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Fraction of the training rows held out for validation; cannot be used with test."`
	// Fold says which of the rows are held out: each fold has others, and with a holdout
	// of 1/k the folds 0 to k-1 have all.
	Fold int `yaml:"fold" json:"fold,omitempty" jsonschema:"minimum=0,default=0" jsonschema_description:"Cross-validation fold to hold out, from 0 to 1/holdout - 1."`
	// Split says which rows are held out, and which ones validate hyperparameters; nil for random rows.
	Split *Split `yaml:"split" json:"split,omitempty" jsonschema_description:"Holds out rows by time or by group, instead of at random."`
	// NegativeRate is the share of the negative rows that the data has kept of its population; 0 is 1.
	NegativeRate float64 `yaml:"negative_rate" json:"negative_rate,omitempty" jsonschema:"minimum=1e-9,maximum=1" jsonschema_description:"Rate at which the negative rows were downsampled; predicted probabilities are corrected for it."`
	// Hash is feature hashing, nil for none. Of vw, which always hashes, nil means
	// 18 bits.
	Hash *Hash `yaml:"hash" json:"hash,omitempty" jsonschema_description:"Feature hashing, in place of a dictionary of categories and terms."`
	// Text is how documents become features, nil where rows are no documents. It
	// is never nil for format text.
	Text *Text `yaml:"text" json:"text,omitempty" jsonschema_description:"Text features: tokenization, n-grams and TF-IDF."`
	// Label is the column with the label. If it is nil, the label is Text.Label or
	// the column that the data calls label, target or y.
	Label *Label `yaml:"label" json:"label,omitempty" jsonschema_description:"Label (target) column; defaults to the column named label, target or y."`
	// Weight is the column with the weight of the row, nil for 1.
	Weight *Weight `yaml:"weight" json:"weight,omitempty" jsonschema_description:"Column with the sample weights."`
	// Exposure is the column with the exposure of a row, nil for 1: only for the log link.
	Exposure *Column `yaml:"exposure" json:"exposure,omitempty" jsonschema_description:"Column with the exposure, to which the prediction is proportional: for poisson, gamma, tweedie and model.loss poisson."`
	// Offset is the column that is added to the margin of a linear model, nil for none.
	Offset *Column `yaml:"offset" json:"offset,omitempty" jsonschema_description:"Column that is added to the linear predictor with the coefficient 1, for the linear kinds except softmax."`
	// Features are made of the columns; none makes a feature of each column that
	// has no other use.
	Features []Feature `yaml:"features" json:"features,omitempty" jsonschema_description:"Numeric, categorical, datetime and crossed features; inferred from the columns by default."`
	// Missing are cells that mark a missing value, as an empty one does.
	Missing []string `yaml:"missing" json:"missing,omitempty" jsonschema:"minItems=1" jsonschema_description:"Additional markers of missing values, such as NA or -999."`
	// Read says how columns are read, where their cells do not tell it or are not what they
	// seem.
	Read map[string]string `yaml:"read" json:"read,omitempty" jsonschema:"enum=number,enum=category,enum=time,enum=ignore,enum=point,enum=comma,enum=point%,enum=comma%,enum=d/m/y,enum=m/d/y" jsonschema_description:"Column types and formats by column name; overrides type inference."`
	// Rules is the version of the rules by which columns are read, 0 for version 1. It is
	// no key of the job file: a job keeps the rules under which it was begun.
	Rules compat.DataRules `yaml:"-" json:"rules,omitempty" jsonschema:"-"`
	// Earlier describes the columns and labels of model.init: a packed feature.Earlier. It is no key
	// of the job file: the command that submits the job sets it.
	Earlier string `yaml:"-" json:"earlier,omitempty" jsonschema:"-"`
	// Scale multiplies all values of features, 1/255 to bring bytes to [0, 1].
	Scale float64 `yaml:"scale" json:"scale" jsonschema:"exclusiveMinimum=0,default=1" jsonschema_description:"Factor applied to all feature values."`
	// Cache is on or off: whether parsed rows are kept on disk. It costs disk of
	// about the size of the data, and spares parsing in later epochs and runs.
	Cache string `yaml:"cache" json:"cache" jsonschema:"enum=on,enum=off,default=on" jsonschema_description:"Whether parsed rows are cached on disk."`
	// Stage is the directory or s3:// URL, which all trainers see, for rows that were read from stores.
	Stage string `yaml:"stage" json:"stage,omitempty" jsonschema:"minLength=1" jsonschema_description:"Staging directory or s3:// URL, shared by all trainers, for rows read from databases; defaults to stage in the output."`
	// Quality says what the data must be like, nil for no more than readable.
	Quality *Quality `yaml:"quality" json:"quality,omitempty" jsonschema_description:"Data quality checks."`
}

// Rules is the version of the rules by which columns are read: Data.Rules of new jobs whose
// rows have columns, and of vw, where they say what becomes of rows without a label.
const Rules = 5

// Source is a dataset: a file, a directory, a glob or a URL.
type Source struct {
	// Path is a file, a directory of files or a glob, absolute after Load, or a
	// URL, also of an object store or HDFS. Suffixes .gz, .zst and .bz2 say how a file is
	// compressed.
	Path string `yaml:"path" json:"path,omitempty" jsonschema:"minLength=1" jsonschema_description:"File, directory or glob, relative to the job file; or a URL of http, https, s3, gs, az, hdfs, webhdfs or a database. Files ending in .gz, .zst and .bz2 are decompressed."`
	// Format names the layout of a row. The default is told by the suffix of the
	// path (see FormatOf).
	Format string `yaml:"format" json:"format" jsonschema:"enum=libsvm,enum=vw,enum=csv,enum=tsv,enum=jsonl,enum=text,enum=uci-bow,enum=arrow,enum=parquet,enum=idx,enum=avro" jsonschema_description:"File format; inferred from the file name or contents by default, otherwise libsvm."`
	// Columns names the columns of csv and tsv files that have no header.
	Columns []string `yaml:"columns" json:"columns,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column names for csv and tsv files without a header."`
	// Labels is a file with the labels of uci-bow or idx; a path as Path.
	Labels string `yaml:"labels" json:"labels,omitempty" jsonschema:"minLength=1" jsonschema_description:"Label file, for uci-bow and idx."`
	// Vocab is a file with the words of uci-bow, one a line; a path as Path.
	Vocab string `yaml:"vocab" json:"vocab,omitempty" jsonschema:"minLength=1" jsonschema_description:"Vocabulary file, for uci-bow."`
	// Catalog is the address of a catalog of Iceberg tables, which knows where Table is. There is no
	// Path then.
	Catalog string `yaml:"catalog" json:"catalog,omitempty" jsonschema:"minLength=1" jsonschema_description:"URL of the REST catalog of an Iceberg table, in place of a path."`
	// Version chooses a version of a table. A job that gives none keeps to the version that it has
	// begun with.
	Version TableVersion `yaml:"version" json:"version,omitempty" jsonschema:"minLength=1" jsonschema_description:"Version of a Delta table, or snapshot id, branch or tag of an Iceberg table; the latest by default."`
	// AsOf is a time, of which the newest version is chosen.
	AsOf string `yaml:"as_of" json:"as_of,omitempty" jsonschema:"minLength=1" jsonschema_description:"Timestamp for time travel: reads the table version that was current then."`
	// Select are the columns that are read.
	Select []string `yaml:"select" json:"select,omitempty" jsonschema:"minLength=1" jsonschema_description:"Columns to read; all by default."`
	// Table is what is read of a store or a catalog. Query stands for it in the store's own language.
	Table string `yaml:"table" json:"table,omitempty" jsonschema:"minLength=1" jsonschema_description:"Table in a database or a catalog; cannot be used with query."`
	Query string `yaml:"query" json:"query,omitempty" jsonschema:"minLength=1" jsonschema_description:"Query in the database's own language, in place of a table."`
	// Where is a condition on the columns of the rows, or in the language of a store.
	Where string `yaml:"where" json:"where,omitempty" jsonschema:"minLength=1" jsonschema_description:"Row filter: a condition on the columns, such as price > 10, or in the database's own language."`
	// Order is a column whose values are all different, by which the rows of a store are put
	// in order.
	Order string `yaml:"order" json:"order,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column with unique values by which the rows of a database are ordered."`
	// OnGap says what a stream job does when the source has deleted rows that it has not read; "" is fail.
	OnGap string `yaml:"on_gap" json:"on_gap,omitempty" jsonschema:"enum=fail,enum=skip" jsonschema_description:"What a stream job does if the source has deleted unread rows: fail (the default), or skip them with a warning."`
	// Start says where a new stream job begins. One that continues from checkpoints ignores it.
	Start Start `yaml:"start" json:"start,omitempty" jsonschema:"minLength=1" jsonschema_description:"Where a new stream job begins: earliest (the default), latest, a time, or a mapping of partitions to offsets."`
}

// Hash holds the settings of feature hashing, which maps features to a fixed number of columns without
// a dictionary.
type Hash struct {
	// Bits is the logarithm of the number of columns. More make collisions rarer
	// and the model larger.
	Bits int `yaml:"bits" json:"bits" jsonschema:"required,minimum=1,maximum=32" jsonschema_description:"Hash size: there are 2^bits features."`
}

// Label says which column is the label and how it is read. uci-bow and idx have no
// columns: of them Map alone is for the labels of their file.
type Label struct {
	Column string `yaml:"column" json:"column,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column name; not for uci-bow and idx, whose labels are in a separate file."`
	// Above makes the label 1 where the number is above it and 0 elsewhere.
	Above *float64 `yaml:"above" json:"above,omitempty" jsonschema_description:"Threshold for binary labels: 1 above it, otherwise 0; cannot be used with map."`
	// Map gives labels by the cell as it is written; "*" stands for all others.
	Map map[string]float64 `yaml:"map" json:"map,omitempty" jsonschema_description:"Maps column values to labels; * matches all other values."`
}

// Column names a column.
type Column struct {
	Column string `yaml:"column" json:"column" jsonschema:"required,minLength=1" jsonschema_description:"Column name."`
}

// Quality holds the data quality checks.
type Quality struct {
	// MaxBadRows is the number of rows that may be skipped before the job fails.
	MaxBadRows int64 `yaml:"max_bad_rows" json:"max_bad_rows" jsonschema:"minimum=0,default=0" jsonschema_description:"Maximum number of bad rows that are skipped before the job fails."`
	MinRows    int64 `yaml:"min_rows" json:"min_rows,omitempty" jsonschema:"minimum=0,default=0" jsonschema_description:"Minimum number of usable rows."`
	// MaxMissing is, by column, the largest fraction of rows without a value.
	MaxMissing map[string]float64 `yaml:"max_missing" json:"max_missing,omitempty" jsonschema:"minimum=0,maximum=1" jsonschema_description:"Maximum fraction of missing values, by column."`
	// Range is, by column, the minimum and maximum number allowed.
	Range map[string][]float64 `yaml:"range" json:"range,omitempty" jsonschema:"minItems=2,maxItems=2" jsonschema_description:"Allowed minimum and maximum, by column."`
	// Labels are the labels allowed.
	Labels []float64 `yaml:"labels" json:"labels,omitempty" jsonschema_description:"Allowed labels."`
	// Unique is a column whose values must differ.
	Unique string `yaml:"unique" json:"unique,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column whose values must be unique."`
}
