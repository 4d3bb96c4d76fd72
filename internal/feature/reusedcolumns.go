package feature

import (
	"fmt"
	"slices"

	"parley/internal/param"
)

// Reused warns of the column of exposure, weight or offset if data.features names it too. That is allowed,
// but is mostly a line that was forgotten when the column got its role.
func (t *Transform) Reused() (all []param.Warning) {
	features := (&featureConfig{Features: t.recipe.Features}).needs()
	for _, role := range [][2]string{{"exposure", t.recipe.Exposure}, {"weight", t.recipe.Weight}, {"offset", t.recipe.Offset}} {
		if key, column := role[0], role[1]; column != "" && slices.Contains(features, column) {
			all = append(all, param.Warning{Code: key + "_is_feature",
				Message: fmt.Sprintf("column %s is data.%s and also a feature: unless that is intended, remove it from data.features", column, key)})
		}
	}
	return all
}
