package job

// Has reports whether the job has at least a version of the training rules.
func (j *Job) Has(version int) bool { return j.Run.Rules >= version }
