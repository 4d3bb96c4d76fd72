package datastats

import (
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/usermodel"
)

// moduleOf returns fitting.Spec.Module for a job, which is nil unless its model is the user's own. The arguments are
// unknown until the coordinator has put the model's description into the job.
func moduleOf(j *job.Job) *fitting.ModuleSpec {
	if !j.Model.About().RunsCode {
		return nil
	}
	m := &fitting.ModuleSpec{Tables: j.Model.TableColumns(), Lengths: j.Model.Lengths}
	if j.Model.Module != nil {
		m.Arguments = append([]usermodel.Argument{}, j.Model.Module.Arguments...)
		for _, t := range j.Model.Module.Tables {
			if t.Padded && j.Model.Torch != "" {
				m.Padded = append(m.Padded, t.Name)
			}
		}
	}
	return m
}
