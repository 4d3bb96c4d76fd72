package job

// Selection records how validation has chosen a drafted job (docs/adr/0054-model-selection.md). It has no effect on
// training. It travels with the job, so that the report has it wherever the job ends, also after a resume.
type Selection struct {
	// Key is a hash of the data and of the command line, from which the choice follows.
	Key        string      `json:"key"`
	Candidates []Candidate `json:"candidates"`
	RuledOut   *RuledOut   `json:"ruled_out,omitempty"`
}

// RuledOut is a family that the user's training settings have excluded, and that validates far better than the chosen
// candidate.
type RuledOut struct {
	Family Family  `json:"model"`
	Share  float64 `json:"share"` // of its gain over a constant that the chosen candidate has
}

// Family is a type of model that a draft can have.
type Family string

// The families, from the simplest to the most complex.
const (
	ConstantFamily Family = "constant"
	LinearFamily   Family = "linear"
	AdditiveFamily Family = "gam"
	TreeFamily     Family = "gbdt"
)

// Variant is one way to draft the job of a table.
type Variant struct {
	Family Family `json:"model"`
	// Loss is that of a regression: mse, poisson or gamma. If it is empty, the labels decide.
	Loss string `json:"loss,omitempty"`
	// Words are the columns whose words are features. With WordsOnly, they are not categories too.
	Words     []string `json:"words,omitempty"`
	WordsOnly bool     `json:"words_only,omitempty"`
	WordPairs bool     `json:"word_pairs,omitempty"` // pairs of adjacent words are features too
	// Codes are the columns of integers that are categories.
	Codes   []string   `json:"codes,omitempty"`
	Crosses [][]string `json:"crosses,omitempty"`
	Days    bool       `json:"days,omitempty"` // dates of several years also give the day of the month
	// Settings are further keys of the job, written as overrides.
	Settings []string `json:"settings,omitempty"`
	// Unrestricted says that the user's training settings do not apply. Such a variant is never a candidate.
	Unrestricted bool `json:"-"`
}

// Candidate is a variant with its result in validation.
type Candidate struct {
	Name string `json:"name"`
	Variant
	Metric string   `json:"metric"`
	Value  *float64 `json:"value"` // nil if the candidate has failed
	// StandardError is that of the difference between Value and the value of the chosen candidate.
	StandardError float64 `json:"standard_error"`
	Rows          int     `json:"rows"` // the rows that it was validated on
	Chosen        bool    `json:"chosen"`
	Error         string  `json:"error,omitempty"`
	// AtCeiling says that its trial suggests more trees than Settings allow.
	AtCeiling bool `json:"at_ceiling,omitempty"`
}

// Chosen returns the candidate that has won, or nil if s is nil.
func (s *Selection) Chosen() *Candidate {
	for i := 0; s != nil && i < len(s.Candidates); i++ {
		if s.Candidates[i].Chosen {
			return &s.Candidates[i]
		}
	}
	return nil
}
