package method

import (
	"cmp"

	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/usermodel"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// sectioned is the Method of a user's own model, in which each kind.Section has its own update rule.
type sectioned []sectionRule

// sectionRule is the rule of the keys below end that no earlier section has.
type sectionRule struct {
	end  param.Key
	rule optim.Rule
}

func newSectioned(s Settings) (Method, error) {
	if s.Job.Model.Module == nil {
		return nil, param.Errorf(param.Invalid, "the job does not describe its model: install the same version on all nodes")
	}
	var rules sectioned
	end := param.Key(0)
	for _, section := range kind.Sections(s.Job.Model.Module) {
		settings := s.Optimizer()
		if section.Width > 0 {
			settings.Rate = cmp.Or(s.Job.Optimizer.TableRate, settings.Rate)
		}
		rule, err := optim.New(settings)
		if err != nil {
			return nil, err
		}
		switch {
		// Buffers have no accumulators, but get as many slots as the parameters, so that a round's state has one layout.
		case s.Job.StepsOnWorker() && section.Role != usermodel.Frozen:
			rule = optim.Replace{Floats: rule.Slots()}
		case s.Job.StepsOnWorker(): // no round has a frozen tensor, but its range must accept their steps
			rule = optim.Replace{Floats: 1}
		case section.Role != usermodel.Parameter:
			rule = optim.MeanChange{}
		case section.Width > 0:
			rule = optim.ForTables(rule)
		}
		end += param.Key(section.Keys())
		rules = append(rules, sectionRule{end, rule})
	}
	return rules, nil
}

// Pulled returns that of the first section, which is trained.
func (m sectioned) Pulled() int { return m[0].rule.Pulled() }

func (sectioned) Worker(*trainer.Host) trainer.FullBatch { return nil }

// Server returns nil for keys that the model does not have, which ps.Spec.Validate rejects.
func (m sectioned) Server(keys param.Span) ps.Method {
	for _, s := range m {
		if keys.Lo < s.end {
			return s.rule
		}
	}
	return nil
}
