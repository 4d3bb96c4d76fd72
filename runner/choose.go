package runner

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/internal/storage/tempdir"
	"parley/node/exit"
	"parley/runner/selection"
	"parley/runner/survey"
)

// chooser chooses among the variants of a draft. It is the selection.Trainer, whose trials read a sample in a file.
type chooser struct {
	*run
	survey    *survey.Survey
	draft     *survey.Draft
	given     *job.Job
	overrides []string
	tuning    bool // the job is for Runner.Tune
	local     bool // the trials run in this process, even if there is a cluster
	limit     *choiceLimit

	dir   string       // a temporary directory for the sample
	pool  *trialPool   // nil before the first trial
	early []earlyTrial // those of the pool

	// These are the results of Observer.Drafting while trials run.
	report func(step string, share float64)
	stop   func()
}

const sampleFile = "sample.csv"

var errChoiceInterrupted = exit.With(exit.Interrupted,
	errors.New("interrupted while choosing the model: nothing was saved"))

// improve returns the job to train in place of the draft's own job j.
func (c *chooser) improve(ctx context.Context, j *draftedJob) (*draftedJob, error) {
	if !c.draft.LeavesModelOpen() {
		return c.chooseColumns(ctx, j)
	}
	variant, chosen, err := c.choose(ctx, j.Job)
	if err != nil || variant == nil && !c.limit.reached {
		return j, err
	} else if variant == nil {
		return c.loadDraft(ctx, c.draft, slices.Concat(c.overrides, c.limit.overrides()))
	}
	if j, err = c.load(ctx, *variant, c.limit.overrides()...); err == nil {
		j.Selection = chosen
	}
	if err == nil && chosen != nil && chosen.RuledOut != nil {
		j.warnings = append(j.warnings, c.ruledOutWarning(ctx, chosen))
	}
	return j, err
}

// choose returns the variant to train, or nil for the job of the draft. The selection is nil unless validation has
// chosen that variant.
func (c *chooser) choose(ctx context.Context, j *job.Job) (*job.Variant, *job.Selection, error) {
	j = new(*j)
	j.Run.TimeLimit = "" // a job may be resumed with another limit
	key := fmt.Sprintf("%.16x", sha256.Sum256(append(j.Public().Canonical(), c.survey.SHA256...)))
	if text, err := artifact.ReadJob(j.Output); err == nil && c.mayRepeat() {
		if earlier, err := job.Decode(text); err == nil && earlier.Selection != nil &&
			earlier.Selection.Key == key && earlier.Run.GivenCut().Choice == c.limit.cut {
			// The trials would give the same result again.
			c.limit.steps, c.limit.reached = c.limit.cut, c.limit.cut > 0
			return &earlier.Selection.Chosen().Variant, earlier.Selection, nil
		}
	}
	space, sample, err := c.screen(ctx, c.draft.Variants, j)
	if sample == nil {
		return nil, nil, err
	}
	c.notef("Choosing the model by validation on %d of the training rows. --model skips this.", space.Rows)
	chosen := new(job.Selection)
	err = c.onSample(ctx, sample, func() (err error) {
		*chosen, err = selection.Choose(ctx, space, c)
		chosen.Key = key
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	switch trees := space.Untried(chosen); {
	case trees != nil && c.limit.reached && c.Accepts(ctx, *trees):
		c.notef("The choice was cut short before it had validated trees. They usually win, so the model is gbdt.")
		return trees, nil, nil
	case chosen.Candidates == nil && c.limit.reached:
		c.notef("The choice was cut short before its first result, so the model is the default for the label.")
		return nil, nil, nil
	case chosen.Candidates == nil:
		c.notef("No candidate could be trained on these rows, so the model is the default for the label.")
		return nil, nil, nil
	}
	c.showChoice(space, chosen.Candidates)
	if space.IsTooWideForTrees() {
		c.notef("Trees were not tried, since they take very long on so many columns. --model gbdt trains them anyway.")
	}
	return &chosen.Chosen().Variant, chosen, nil
}

// screen returns the variants of a job, and shows that it is looking for them. That cannot be cancelled, so after an
// error it goes on in the background, and the draft must not be used again.
func (c *chooser) screen(ctx context.Context, variants func(*job.Job) (selection.Space, []byte),
	j *job.Job) (selection.Space, []byte, error) {
	_, stop := c.Observer.Drafting("screening the features", FirstDraftLine/3)
	defer stop()
	var space selection.Space
	var sample []byte
	err := c.withinLimit(ctx, c.given, "screening the features", func(ctx context.Context) error {
		select {
		case <-inBackground(func() { space, sample = variants(j) }):
			return nil
		case <-ctx.Done():
			return errChoiceInterrupted
		}
	})
	if err != nil {
		return selection.Space{}, nil, err
	}
	return c.constrained(space), sample, nil
}

// constrained adds to a space what the user's settings say about trees.
func (c *chooser) constrained(space selection.Space) selection.Space {
	j := c.given
	number, size := j.Model.FixesTrees()
	space.Tuned = c.tuning || c.sets("model.trees") || number || j.Optimizer.Rate != 0 || j.Run.Stop != nil ||
		j.Model.ClassWeight != ""
	space.GivenSize, space.GivenSplits = size, c.sets("model.random_splits")
	return space
}

// onSample writes the sample to a file, and calls search, which runs the trials.
func (c *chooser) onSample(ctx context.Context, sample []byte, search func() error) (err error) {
	// A node reads an uploaded text over the network in each pass, but a compressed one only once. It recognizes that
	// by its first bytes.
	if c.onCluster() {
		fast := zstd.WithEncoderLevel(zstd.SpeedFastest)
		sample = panics.Must(zstd.NewWriter(nil, fast, zstd.WithEncoderConcurrency(1))).EncodeAll(sample, nil)
	}
	if c.dir, err = tempdir.Make("", "parley-sample-"); err == nil {
		defer tempdir.Remove(c.dir)
		err = os.WriteFile(filepath.Join(c.dir, sampleFile), sample, 0o600)
	}
	if err != nil {
		return exit.Failuref("cannot write the sample for choosing the model (%w): set TMPDIR to another directory",
			err)
	}
	defer c.disconnect()
	c.report, c.stop = c.Observer.Drafting("choosing the model", NextDraftLine)
	err = search()
	c.stop()
	if ctx.Err() != nil {
		return errChoiceInterrupted
	} else if errors.Is(err, errOutOfTime) {
		return nil
	}
	return err
}

// load returns the job of a variant. The user's overrides take precedence over the variant's settings.
func (c *chooser) load(ctx context.Context, v job.Variant, more ...string) (*draftedJob, error) {
	return c.loadDraft(ctx, c.draft.With(v), slices.Concat(v.Settings, c.overridesFor(v), more))
}

// sets reports whether the user overrides a key, or any key of a section.
func (c *chooser) sets(key string) bool {
	return slices.ContainsFunc(c.overrides, func(override string) bool { return strings.HasPrefix(override, key) })
}

// Accepts implements selection.Trainer.
func (c *chooser) Accepts(ctx context.Context, v job.Variant) bool {
	switch {
	case v.Unrestricted && (c.tuning || !slices.ContainsFunc(c.overrides, setsTraining)):
		return false // no key is to blame, or nobody would get the warning
	case v.Unrestricted:
	case v.Family == job.TreeFamily && c.given.Model.L2 != 0 && c.draft.Family() != v.Family:
		return false // model.l2 would mean something else than the user expects
	case v.Family == job.ConstantFamily && (c.tuning || c.sets("model") || c.sets("optimizer") || c.sets("run.epochs")):
		return false // these keys would have no effect
	}
	v.Settings = nil // they are valid only for a trial, which has a holdout
	j, err := c.load(ctx, v)
	return err == nil && (v.Family != job.AdditiveFamily || j.draft.Family() == v.Family) // hashing rules out curves
}

// showChoice shows the candidates, and why the one with the lowest loss has lost, if it has.
func (c *chooser) showChoice(space selection.Space, candidates []job.Candidate) {
	c.Observer.Chosen(candidates)
	if why := space.Explain(candidates); why != "" {
		c.Observer.Note(why)
	}
}
