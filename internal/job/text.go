package job

import (
	"maps"
	"math"
	"slices"
)

// Text holds the settings of text features.
type Text struct {
	Field ColumnNames `json:"field,omitempty" jsonschema:"minLength=1,minItems=1,default=text" jsonschema_description:"Text column, or a list of text columns."`
	Label string      `json:"label,omitempty" jsonschema:"minLength=1" jsonschema_description:"Label column; the same as data.label.column."`
	MinDF float64     `json:"min_df" jsonschema:"minimum=0,default=1" jsonschema_description:"Minimum document frequency of a term: a count, or a fraction if below 1."`
	MaxDF float64     `json:"max_df" jsonschema:"exclusiveMinimum=0,default=1" jsonschema_description:"Maximum document frequency of a term: a fraction up to 1, a count above 1."`
	// LimitsFrom is the number of documents from which MinDF and MaxDF apply, if they are defaults of the model kind.
	LimitsFrom int `json:"limits_from,omitempty" jsonschema:"-"`
	// AutoLimits says that MinDF and MaxDF are defaults that adapt to the documents: see text.Options.
	AutoLimits bool      `json:"auto_limits,omitempty" jsonschema:"-"`
	MinTerms   int       `json:"min_terms,omitempty" jsonschema:"-"`
	MaxTerms   int       `json:"max_terms,omitempty" jsonschema:"minimum=0,default=0" jsonschema_description:"Maximum vocabulary size; the most frequent terms are kept. 0 is unlimited."`
	WordsOnly  bool      `json:"words_only,omitempty" jsonschema_description:"Whether single characters, and terms with punctuation or symbols, are left out of the vocabulary; true by default only for topic models."`
	Stop       StopWords `json:"stop" jsonschema_description:"Stop words: a language, auto, a list of words, or a mapping that combines them."`
	Numbers    *bool     `json:"numbers,omitempty" jsonschema_description:"Whether words that consist of digits are kept; true by default."`
	Stem       bool      `json:"stem,omitempty" jsonschema:"default=false" jsonschema_description:"Whether words with the same stem are one term, which is named by its most frequent form."`
	Phrases    bool      `json:"phrases,omitempty" jsonschema:"default=false" jsonschema_description:"Whether collocations of two words, such as new york, replace their parts."`
	Lowercase  bool      `json:"lowercase" jsonschema:"default=true" jsonschema_description:"Whether text is converted to lower case."`
	// Analyzer is empty in jobs that began before this key existed. They use scikit-learn's word pattern for all scripts.
	Analyzer string `json:"analyzer,omitempty" jsonschema:"enum=word,enum=char,enum=tags,default=word" jsonschema_description:"Whether terms are word n-grams, character n-grams, or the items of a list such as wifi|pool."`
	NGrams   []int  `json:"ngrams" jsonschema:"minItems=2,maxItems=2,minimum=1,maximum=8,default=1 1" jsonschema_description:"Minimum and maximum n-gram length; [1, 3] by default for analyzer char."`
	Weight   string `json:"weight" jsonschema:"enum=count,enum=binary,enum=tfidf,default=tfidf" jsonschema_description:"Term weighting."`
	// IDF is ln((1+N)/(1+df))+1 for smooth, as in scikit-learn, and ln(N/df) for plain, as in gensim.
	IDF       string `json:"idf" jsonschema:"enum=smooth,enum=plain,default=smooth" jsonschema_description:"Variant of the inverse document frequency, for tfidf."`
	Sublinear bool   `json:"sublinear,omitempty" jsonschema:"default=false" jsonschema_description:"Whether the term frequency tf is replaced by 1+ln(tf)."`
	Normalize *bool  `json:"normalize,omitempty" jsonschema_description:"Whether documents are scaled to unit L2 norm; true by default only for tfidf."`
}

// DropsNumbers reports whether data.text.numbers is false.
func (t *Text) DropsNumbers() bool { return t.Numbers != nil && !*t.Numbers }

// text checks the constraints of data.text that tags cannot express.
func (c *checker) text(d *Data) {
	const path = "data.text"
	t := d.Text
	if format := c.format("data.train", &d.Train); len(t.Field) == 0 && slices.Contains(columnFormats, format) {
		c.fault(path+".field", "is required; add it")
	}
	c.distinct(path+".field", t.Field)
	c.wordKeys(t)
	if n := t.NGrams; len(n) == 2 && n[0] > n[1] && !c.pairIsBad(path+".ngrams") {
		c.fault(path+".ngrams", "must be the minimum and the maximum number of words, such as [1, 2], not [%d, %d]", n[0], n[1])
	}
	c.frequencies(t)
	if t.Weight != "tfidf" && !c.isBad(path+".weight") && (c.given(path+".idf") || t.IDF != "smooth") {
		c.idle(path+".idf", "does nothing for weight %s, only for tfidf; remove it", t.Weight)
	}
	if t.Sublinear && t.Weight == "binary" {
		c.idle(path+".sublinear", "does nothing for weight binary; remove it")
	}
	if t.WordsOnly && (d.Hash != nil || len(t.Field) == 0 && d.Train.Format != "text") {
		c.fault(path+".words_only", "applies only to a vocabulary that is built from text, not to data.hash or a bag of words; remove it")
	}
	if t.MaxTerms != 0 && d.Hash != nil {
		c.fault(path+".max_terms", "cannot be used together with data.hash, which already limits the number of features; keep one of them")
	}
}

// wordKeys checks the keys that apply to words.
func (c *checker) wordKeys(t *Text) {
	used := map[string]bool{"stop": !t.Stop.Is("none"), "numbers": t.DropsNumbers(), "stem": t.Stem, "phrases": t.Phrases}
	for _, key := range slices.Sorted(maps.Keys(used)) {
		if used[key] && (t.Analyzer == "char" || t.Analyzer == "tags") {
			c.idle(join("data.text", key), "does nothing for analyzer %s, only for word; remove it", t.Analyzer)
		}
	}
	if t.Analyzer == "tags" && !slices.Equal(t.NGrams, []int{1, 1}) {
		c.idle("data.text.ngrams", "does nothing for analyzer tags, whose order means nothing; remove it")
	}
	if s := t.Stop; s.Keep != nil && s.Language == "none" && s.Words == nil && s.File == "" {
		c.idle("data.text.stop.keep", "does nothing without stop words; add data.text.stop.language")
	}
}

// frequencies checks the bounds of the document frequency.
func (c *checker) frequencies(t *Text) {
	const low, high = "data.text.min_df", "data.text.max_df"
	if t.MinDF > 1 && t.MinDF != math.Trunc(t.MinDF) {
		c.fault(low, "must be a fraction below 1 or a whole number of documents, not %v", t.MinDF)
	}
	if t.MaxDF > 1 && t.MaxDF != math.Trunc(t.MaxDF) {
		c.fault(high, "must be a fraction up to 1 or a whole number of documents, not %v", t.MaxDF)
	}
	sameUnit := (t.MinDF < 1) == (t.MaxDF <= 1) // two fractions or two counts
	if sameUnit && t.MinDF > t.MaxDF && !c.isBad(high) {
		c.fault(low, "is more than data.text.max_df, %v: no term would be left", t.MaxDF)
	}
}

// InferredText returns the data.text of the columns that a draft or a job takes for documents, in data of so many rows.
func InferredText(columns []string, rows int64) *Text {
	t := newWithDefaults[Text]()
	t.Field = columns
	switch { // more than 2 documents for a term costs accuracy unless there are very many
	case rows >= 200_000:
		t.MinDF = 5
	case rows >= 1000:
		t.MinDF = 2
	}
	return t
}
