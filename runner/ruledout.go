package runner

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
)

// trainingKeys say how a model is trained, and not which one is wanted. Yet each of them suits only some families.
var trainingKeys = []string{"optimizer", "model.l1", "model.l2", "run.batch", "run.epochs", "run.tolerance", "run.stop",
	"run.consistency", "run.staleness", "run.wire"}

func setsTraining(override string) bool {
	return slices.ContainsFunc(trainingKeys, func(key string) bool { return strings.HasPrefix(override, key) })
}

// overridesFor returns those of the user's overrides that apply to a variant.
func (c *chooser) overridesFor(v job.Variant) []string {
	if v.Unrestricted {
		return slices.DeleteFunc(slices.Clone(c.overrides), setsTraining)
	}
	return c.overrides
}

// excludingKeys returns the training keys of which each alone rules out a family.
func (c *chooser) excludingKeys(ctx context.Context, family job.Family) (keys []string) {
	others := c.overridesFor(job.Variant{Unrestricted: true})
	for _, override := range c.overrides {
		if !setsTraining(override) {
			continue
		}
		alone := *c
		alone.overrides = append(slices.Clip(others), override)
		var err error
		alone.given, err = job.Given(alone.overrides)
		if err != nil || !alone.Accepts(ctx, job.Variant{Family: family}) {
			key, _, _ := strings.Cut(override, "=")
			keys = append(keys, key)
		}
	}
	return keys
}

// ruledOutWarning tells the user that some keys have excluded a far better model.
func (c *chooser) ruledOutWarning(ctx context.Context, chosen *job.Selection) param.Warning {
	better := chosen.RuledOut
	keys := strings.Join(c.excludingKeys(ctx, better.Family), " and ")
	keys = cmp.Or(keys, "the keys of the training") // only their combination does
	var excluded []string
	if !c.Accepts(ctx, job.Variant{Family: job.AdditiveFamily}) {
		excluded = append(excluded, "curves")
	}
	if !c.Accepts(ctx, job.Variant{Family: job.TreeFamily}) {
		excluded = append(excluded, "trees")
	}
	return param.Warningf("better_model_ruled_out", "setting %s has ruled out %s, and in validation the chosen model "+
		"(%s) has only about %.0f%% of the gain of %s over a constant: remove %[1]s, or name the model that you want "+
		"with --model", keys, strings.Join(excluded, " and "), chosen.Chosen().Family, 100*better.Share, better.Family)
}
