// Package migrate converts what earlier releases have stored, at the moment that it is opened. Other code then sees
// today's types and named options, and does not ask which release has written a file. docs/formats/older.md lists the
// differences for readers of the files.
//
//   - transform.go has the table that turns the version of a saved transform into options of parsing.
//   - event.go derives the fields of old events and outcomes from their messages.
//   - frontcoding.go reads the large transforms in the directories of old coordinators.
//
// Two conversions need types from above this package, and so are with those: the plan of an old checkpoint in
// coordinator/migrate.go, and the state of its ranges in node/agent/migrate.go. What the fitter must keep for these
// checkpoints is frozen in package compat.
package migrate

import (
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
)

// transforms has an entry for each change to how a saved transform reads cells, the newest first. A transform from before
// the change gets the option. To change the reading, raise job.Rules, and add an option with an entry here.
var transforms = []struct {
	change compat.DataBehavior // the first version with the change; the list of names ends at 9
	keep   func(*cell.Options)
}{
	{10, func(o *cell.Options) { o.ExactCase = true }},

	{compat.AddedColumns, func(o *cell.Options) { o.FirstFileTypes = true }},

	{compat.PaddedCodes, func(o *cell.Options) { o.ExactCodes = true }},
	{compat.DecimalStrings, func(o *cell.Options) { o.UnmarkedLevels = true }},

	{compat.SharedNotation, func(o *cell.Options) { o.SeparateNotations = true }},
	{compat.Infinities, func(o *cell.Options) { o.OnlyFinite = true }},
	{compat.LabelSpellings, func(o *cell.Options) { o.ExactLabels = true }},
	{compat.WholeIDs, func(o *cell.Options) { o.ExactIDs = true }},

	{compat.CenteredSlopes, func(o *cell.Options) { o.OwnReferences = true }},
	{compat.AveragedUnseen, func(o *cell.Options) { o.ZeroForUnseen = true }},
	{compat.BooleanDigits, func(o *cell.Options) { o.Spelling = cell.Normalized }},
	{compat.BasicISOTimes, func(o *cell.Options) { o.OnlyExtendedISO = true }},

	{compat.OutliersFromMean, func(o *cell.Options) { o.OutliersFromZero = true }},
	{compat.UnicodeNFC, func(o *cell.Options) { o.Unnormalized = true }},
	{compat.LowerCaseBooleans, func(o *cell.Options) { o.Spelling = cell.PointZero }},
	{compat.PlainLongNumbers, func(o *cell.Options) { o.EarlyExponents = true }},
	{compat.MoreNotations, func(o *cell.Options) { o.FewNotations = true }},
	{compat.MissingByValue, func(o *cell.Options) { o.TextMarkers = true }},
	{compat.NumericTimes, func(o *cell.Options) { o.TimesAreNoNumbers = true }},
	{compat.TimeZones, func(o *cell.Options) { o.IgnoresZones = true }},
	{compat.SkipsZeroWeights, func(o *cell.Options) { o.ReadsWeightless = true }},
	{compat.AllJSONFields, func(o *cell.Options) { o.FirstJSONFields = true }},
	{compat.TypedCategories, func(o *cell.Options) { o.NumericLevels = true }},

	{compat.TypeInference, func(o *cell.Options) { o.Untyped = true }},
	{compat.CanonicalCategories, func(o *cell.Options) { o.Spelling = cell.Verbatim }},
}

// Options returns how a transform of a version reads cells.
func Options(version compat.DataRules) *cell.Options {
	o := new(cell.Options)
	for _, t := range transforms {
		if !version.Has(t.change) {
			t.keep(o)
		}
	}
	return o
}
