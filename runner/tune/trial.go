package tune

import "slices"

// Trial is the result of one combination of settings.
type Trial struct {
	Settings map[string]string `json:"settings"` // empty for the baseline
	Value    *float64          `json:"value"`    // the metric, averaged over the folds; nil if the trial failed
	Seconds  float64           `json:"seconds"`
	Error    string            `json:"error,omitempty"`

	// Values has a value for each dimension, or "" where the key has no effect given the other settings,
	// like the learning rate of newton. It is nil for the baseline.
	Values []string `json:"-"`

	unset []string // keys of the job file that have no effect given the settings
	first *FoldRun // its first fold, until that is planned
	folds int      // how many are done
	sum   float64  // of their metrics; NaN once one has failed
}

// overrides returns the trial's settings as overrides of the job file.
func (t *Trial) overrides(keys []string) (all []string) {
	for i, value := range t.Values {
		if value != "" {
			all = append(all, keys[i]+"="+value)
		}
	}
	for _, key := range t.unset {
		all = append(all, key+"=null")
	}
	return all
}

// drop removes keys that have no effect, and reports whether that changed the trial.
func (t *Trial) drop(unused, keys []string) (dropped bool) {
	for _, key := range unused {
		switch i := slices.Index(keys, key); {
		case i >= 0 && t.Values != nil && t.Values[i] != "":
			t.Values[i], dropped = "", true
		case !slices.Contains(t.unset, key):
			t.unset, dropped = append(t.unset, key), true
		}
	}
	return dropped
}

func (t *Trial) settings(keys []string) map[string]string {
	all := map[string]string{}
	for i, value := range t.Values {
		if value != "" {
			all[keys[i]] = value
		}
	}
	return all
}
