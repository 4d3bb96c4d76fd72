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
		settings := s.optim()
		if section.Width > 0 {
			settings.Rate = cmp.Or(s.Job.Optimizer.TableRate, settings.Rate)
		}
		rule, err := optim.New(settings)
		if err != nil {
			return nil, err
		}
		if section.Role != usermodel.Parameter {
			rule = optim.MeanChange{}
		}
		end += param.Key(section.Keys())
		rules = append(rules, sectionRule{end, rule})
	}
	return rules, nil
}

func (sectioned) Pulled() int                            { return 1 }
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
