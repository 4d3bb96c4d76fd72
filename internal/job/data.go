package job

import (
	"encoding/json"
	"reflect"
	"strconv"
)

// Data holds the training and test data, and how features are built from them.
type Data struct {
	Train Source  `json:"train" jsonschema:"required" jsonschema_description:"Training data."`
	Test  *Source `json:"test,omitempty" jsonschema_description:"Test data to evaluate the model on; cannot be used with holdout."`
	// Holdout selects rows by their position, so they are the same in every run.
	Holdout float64 `json:"holdout,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Fraction of the training rows held out for validation; cannot be used with test."`
	Fold    int     `json:"fold,omitempty" jsonschema:"minimum=0,default=0" jsonschema_description:"Cross-validation fold to hold out, from 0 to 1/holdout - 1."`
	Refit   bool    `json:"refit,omitempty" jsonschema_description:"Trains the saved model on all rows, after a first fit has been measured on the holdout; no effect without a holdout. By default true for als, and for fm and wide_deep with a holdout by time, unless fold is set."`
	Split   *Split  `json:"split,omitempty" jsonschema_description:"Holds out rows by time, by group or with their copies, instead of at random. The value random also has gbdt choose its number of trees on random rows, and not on the latest ones."`
	// NegativeRate is 0 or 1 if nothing was downsampled.
	NegativeRate float64 `json:"negative_rate,omitempty" jsonschema:"minimum=1e-9,maximum=1" jsonschema_description:"Rate at which the negative rows were downsampled; predicted probabilities are corrected for it."`
	// Hash is nil for no hashing, except that the format vw then has 18 bits.
	Hash *Hash `json:"hash,omitempty" jsonschema_description:"Feature hashing, in place of a dictionary of categories and terms."`
	// Text is never nil for the format text.
	Text     *Text             `json:"text,omitempty" jsonschema_description:"Text features: tokenization, n-grams and TF-IDF."`
	Label    *Label            `json:"label,omitempty" jsonschema_description:"Label (target) column; defaults to the column named label, target or y."`
	User     string            `json:"user,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column with the user id of each event, for als."`
	Item     string            `json:"item,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column with the item id of each event, for als."`
	Group    string            `json:"group,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column with the query or other group within which rows are ranked, for model.loss lambdarank; qid for libsvm."`
	Weight   *Weight           `json:"weight,omitempty" jsonschema_description:"Column with the sample weights; for als, with the strength of each event."`
	Exposure *Column           `json:"exposure,omitempty" jsonschema_description:"Column with the exposure, to which the prediction is proportional: for the kinds and losses poisson, gamma and tweedie."`
	Offset   *Column           `json:"offset,omitempty" jsonschema_description:"Column that is added to the margin with the coefficient 1, for all losses except softmax."`
	Features []Feature         `json:"features,omitempty" jsonschema_description:"Numeric, categorical, datetime and crossed features; inferred from the columns by default."`
	MinCount int64             `json:"min_count,omitempty" jsonschema:"minimum=1" jsonschema_description:"Replaces the min_count of every category feature, and of the categorical columns whose type is inferred."`
	Missing  []string          `json:"missing,omitempty" jsonschema:"minItems=1" jsonschema_description:"Additional markers of missing values, such as NA or -999."`
	Read     map[string]string `json:"read,omitempty" jsonschema:"enum=number,enum=category,enum=time,enum=ignore,enum=point,enum=comma,enum=point%,enum=comma%,enum=d/m/y,enum=m/d/y,enum=period,enum=m:s,enum=point+limit,enum=comma+limit,enum=point%+limit,enum=comma%+limit" jsonschema_description:"Column types and formats by column name; overrides type inference."`
	// Unreadable is empty for refuse, so that the jobs of earlier releases keep their text.
	Unreadable string `json:"unreadable,omitempty" jsonschema:"enum=refuse,enum=missing" jsonschema_description:"What a feature's cell is that cannot be read as its number or datetime: refuse (the default) makes the row a bad row; missing makes it a missing value, with a warning."`
	ResolvedData
	Scale   float64  `json:"scale" jsonschema:"exclusiveMinimum=0,default=1" jsonschema_description:"Factor applied to all feature values."`
	Cache   string   `json:"cache" affects:"placement" jsonschema:"enum=on,enum=off,default=on" jsonschema_description:"Whether parsed rows are cached on disk."`
	Stage   string   `json:"stage,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"Staging directory or s3:// URL, shared by all trainers, for rows read from databases; defaults to stage in the output."`
	Quality *Quality `json:"quality,omitempty" jsonschema_description:"Data quality checks."`
}

// Source is a dataset: a file, a directory, a glob or a URL.
type Source struct {
	Path   Location `json:"path,omitempty" jsonschema:"minLength=1" jsonschema_description:"File, directory or glob, relative to the job file; or a URL of http, https, s3, gs, az, hdfs, webhdfs or a database. Files ending in .gz, .zst and .bz2 are decompressed."`
	Format string   `json:"format" jsonschema:"enum=libsvm,enum=vw,enum=csv,enum=tsv,enum=spaces,enum=jsonl,enum=text,enum=documents,enum=uci-bow,enum=matrix-market,enum=npz,enum=arrow,enum=parquet,enum=idx,enum=avro" jsonschema_description:"File format; inferred from the file name or contents by default, otherwise libsvm."`
	// Encoding counts as placement, since it affects a model only through the rows, which have a hash of their own.
	Encoding string   `json:"encoding,omitempty" affects:"placement" jsonschema:"minLength=1" jsonschema_description:"IANA name of the encoding of text files without a byte order mark, such as windows-1252 or shift_jis; UTF-8 by default."`
	Columns  []string `json:"columns,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column names for csv, tsv and spaces files without a header."`
	Labels   Location `json:"labels,omitempty" jsonschema:"minLength=1" jsonschema_description:"Label file, for uci-bow, matrix-market, npz and idx."`
	Vocab    Location `json:"vocab,omitempty" jsonschema:"minLength=1" jsonschema_description:"Vocabulary file, for uci-bow, matrix-market, npz and libsvm."`
	Catalog  Location `json:"catalog,omitempty" jsonschema:"minLength=1" jsonschema_description:"URL of the REST catalog of an Iceberg table, in place of a path."`
	// Without Version, a job keeps the version that it began with.
	Version TableVersion `json:"version,omitempty" jsonschema:"minLength=1" jsonschema_description:"Version of a Delta table, or snapshot id, branch or tag of an Iceberg table; the latest by default."`
	AsOf    string       `json:"as_of,omitempty" jsonschema:"minLength=1" jsonschema_description:"Timestamp for time travel: reads the table version that was current then."`
	Select  []string     `json:"select,omitempty" jsonschema:"minLength=1" jsonschema_description:"Columns to read; all by default."`
	Table   string       `json:"table,omitempty" jsonschema:"minLength=1" jsonschema_description:"Table in a database or a catalog; cannot be used with query."`
	Query   string       `json:"query,omitempty" jsonschema:"minLength=1" jsonschema_description:"Query in the database's own language, in place of a table."`
	Where   string       `json:"where,omitempty" jsonschema:"minLength=1" jsonschema_description:"Row filter: a condition on the columns, such as price > 10, or in the database's own language."`
	// LastPartitions is 0 for all.
	LastPartitions int `json:"last_partitions,omitempty" jsonschema:"minimum=1" jsonschema_description:"Reads only the partitions with the greatest values of the outermost partition key, after where: 28 for the last 28 days."`
	// Pin identifies the files of a partitioned directory that the job has listed, as partition.PinOf does. It is
	// derived.
	Pin string `json:"pin,omitempty" affects:"placement" jsonschema:"-"`

	Order string `json:"order,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column with unique values by which the rows of a database are ordered."`
	OnGap string `json:"on_gap,omitempty" jsonschema:"enum=fail,enum=skip" jsonschema_description:"What a stream job does if the source has deleted unread rows: fail (the default), or skip them with a warning."`
	Start Start  `json:"start,omitempty" jsonschema:"minLength=1" jsonschema_description:"Where a new stream job begins: earliest (the default), latest, a time, or a mapping of partitions to offsets."`
}

// Hash holds the settings of feature hashing.
type Hash struct {
	Bits int `json:"bits" jsonschema:"required,minimum=1,maximum=32" jsonschema_description:"Hash size: there are 2^bits features."`
}

// Label selects the label column and maps its values. Formats with a label file take only Map.
type Label struct {
	Column string             `json:"column,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column name; not for uci-bow, matrix-market, npz and idx, whose labels are in a separate file."`
	Above  *float64           `json:"above,omitempty" jsonschema_description:"Threshold for binary labels: 1 above it, otherwise 0; cannot be used with map."`
	Map    map[string]float64 `json:"map,omitempty" jsonschema_description:"Maps column values to labels; * matches all other values."`
	Case   string             `json:"case,omitempty" jsonschema:"enum=merge,enum=keep" jsonschema_description:"Whether labels that differ only in case are one class (merge) or several (keep); by default their rows decide."`
}

// Column names a column.
type Column struct {
	Column string `json:"column" jsonschema:"required,minLength=1" jsonschema_description:"Column name."`
}

// Quality holds the data quality checks.
type Quality struct {
	MaxBadRows int64                `json:"max_bad_rows" jsonschema:"minimum=0,default=0" jsonschema_description:"Maximum number of bad rows that are skipped before the job fails."`
	MinRows    int64                `json:"min_rows,omitempty" jsonschema:"minimum=0,default=0" jsonschema_description:"Minimum number of usable rows."`
	MaxMissing map[string]float64   `json:"max_missing,omitempty" jsonschema:"minimum=0,maximum=1" jsonschema_description:"Maximum fraction of missing values, by column."`
	Range      map[string][]float64 `json:"range,omitempty" jsonschema:"minItems=2,maxItems=2" jsonschema_description:"Allowed minimum and maximum, by column."`
	Labels     []float64            `json:"labels,omitempty" jsonschema_description:"Allowed labels."`
	Unique     string               `json:"unique,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column whose values must be unique."`
}

// ColumnNames is one column name or a list of them. A single name is written as a string, in the
// job file and in JSON.
type ColumnNames []string

var namesType = reflect.TypeFor[ColumnNames]()

// MarshalJSON writes a single name as a string.
func (n ColumnNames) MarshalJSON() ([]byte, error) {
	if len(n) == 1 {
		return json.Marshal(n[0])
	}
	return json.Marshal([]string(n))
}

// UnmarshalJSON reads a string or a list of strings.
func (n *ColumnNames) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		return json.Unmarshal(text, (*[]string)(n))
	}
	*n = ColumnNames{""}
	return json.Unmarshal(text, &(*n)[0])
}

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
