package topic

import (
	"strings"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Defaults reports to the user which keys of data.text got the special defaults of topic models, and why.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (_ *job.Job, chosen []choice.Decision) {
	auto, t := j.AutoTopics, j.Data.Text
	if auto == nil {
		return j, nil
	}
	j.AutoTopics = nil
	for _, key := range auto.Text {
		if p.Train.Sparse && key != "weight" || strings.HasSuffix(key, "_df") && p.TrainRows < int64(t.LimitsFrom) {
			continue
		}
		d := map[string]choice.Decision{
			"weight":     {Value: t.Weight, Why: "lda models term counts"},
			"stop":       {Value: t.Stop.Language, Why: whyStop(j, p.Train.Languages)},
			"words_only": {Value: t.WordsOnly, Why: "single characters and punctuation make topics hard to read"},
			"min_df":     {Value: t.MinDF, Why: "a term of one document says nothing about topics"},
			"max_df":     {Value: t.MaxDF, Why: "terms that are spread evenly over most documents would lead every topic"},
			"max_terms":  {Value: t.MaxTerms, Why: "bounds the size of the model"},
		}[key]
		d.Key = "data.text." + key
		chosen = append(chosen, d)
	}
	return j, chosen
}

func whyStop(j *job.Job, detected []string) string {
	switch {
	case len(detected) > 0:
		return "stop words would lead every topic; detected " + strings.Join(detected, ", ")
	case j.Model.Init != "":
		return "the stop words are those of model.init"
	}
	return "no language was detected, so English stop words are removed"
}
