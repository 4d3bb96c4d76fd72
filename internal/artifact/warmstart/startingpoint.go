package warmstart

import (
	"cmp"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/plan"
)

// StartingPoint returns what the job j can take from the model at its model.start_from. report is nil if the model has
// none. The error is param.Corrupt.
func StartingPoint(j *job.Job, hooks kind.Hooks, m *artifact.Model,
	report *artifact.Report) (*job.StartingPoint, error) {
	if m.Kind != j.Model.Kind {
		return &job.StartingPoint{Unusable: "the earlier model is of the kind " + m.Kind}, nil
	}
	earlier, err := m.MadeBy()
	if err != nil {
		return nil, err
	}
	if key := changedKey(earlier, j); key != "" {
		return &job.StartingPoint{Unusable: key + " differs from that of the earlier model"}, nil
	}
	t, err := m.UnindexedTransform()
	if err != nil {
		return nil, err
	}
	s := &job.StartingPoint{ModelSHA256: m.SHA256(), Loss: earlier.Model.Loss,
		Inputs: plan.NamesHash(t.FeatureInputs()), Classes: plan.ClassesHash(m.Labels, m.LabelNames)}
	s.Shapes = plan.ShapesHash(earlier.Model.Module)
	e := &EarlierJob{Job: earlier, Report: cmp.Or(report, new(artifact.Report))}
	offer := offerOf(hooks, e, j)
	s.Parameters, s.Rank = offer.Parameters, offer.Rank
	if report == nil {
		s.NoSearch = "its report.json is missing"
		return s, nil
	}
	if column, value := report.TrainedUntil(); j.Data.Split.ByTime() && column == j.Data.Split.Time {
		s.TrainedTo = value
	}
	s.Searched, s.NoSearch = e.passOn(offer, j, m.TrainedFiles)
	return s, nil
}

// changedKey returns a key by which the features, the labels or the loss of a job differ from the earlier ones, or "".
// earlier is a completed job, so this leaves out what is chosen from the data.
func changedKey(earlier, j *job.Job) string {
	was, is := &earlier.Data, &j.Data
	return firstChange([]KeyPair{
		{"data.features", append([]job.Feature{}, was.Features...), append([]job.Feature{}, is.Features...)},
		{"data.text", was.Text, is.Text},
		{"data.hash", was.Hash, is.Hash},
		{"data.scale", was.Scale, is.Scale},
		{"data.min_count", was.MinCount, is.MinCount},
		{"data.missing", slices.Sorted(slices.Values(was.Missing)), slices.Sorted(slices.Values(is.Missing))},
		{"data.read", was.Read, is.Read},
		{"data.label", was.Label, is.Label},
		{"data.weight", weightColumn(was), weightColumn(is)},
		{"data.exposure", was.Exposure, is.Exposure},
		{"data.offset", was.Offset, is.Offset},
		{"data.group", was.Group, is.Group},
		{"data.user", was.User, is.User},
		{"data.item", was.Item, is.Item},
		{"model.gam", earlier.Model.GAM, j.Model.GAM},
		{"model.class_weight", earlier.Model.ClassWeight, j.Model.ClassWeight},
		{"model.multi_class", earlier.Model.MultiClass, j.Model.MultiClass},
		{"model.quantile", earlier.Model.Quantile, j.Model.Quantile},
		{"data.negative_rate", was.NegativeRate, is.NegativeRate},
		{"model.power", earlier.Model.Power, j.Model.Power},
	})
}

// weightColumn returns data.weight without its key counts, which the data may have decided.
func weightColumn(d *job.Data) *job.Weight {
	if d.Weight == nil {
		return nil
	}
	w := *d.Weight
	w.Counts = nil
	return &w
}
