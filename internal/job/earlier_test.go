package job

import "testing"

// A warm start that an earlier release has begun or finished must still be the same job, however it was compressed.
func TestCompressionOfEarlierModelMakesNoOtherJob(t *testing.T) {
	const (
		text = `{"Columns":3,"ZeroBased":false,"Labels":[0,1],"LabelNames":["no","yes"]}`
		// The same text as Go 1.26 has compressed it, with which the releases up to 0.6.0 are built.
		stored = "qlZyzs8pzc0rVrIy1lGKSi3Kd0osTk1RskpLzClO1VHySUxKzSlWsoo20DGMhXL9EnNTQUJKeflKOkqVqcVKsbWAAAAA//8="
	)
	for _, c := range []struct {
		name, now, then string
		same            bool
	}{
		{"the same text", PackEarlier([]byte(text)), stored, true},
		{"another text", PackEarlier([]byte(text + " ")), stored, false},
		{"no warm start", "", stored, false},
		{"a damaged value", PackEarlier([]byte(text)), stored[:len(stored)-8], false},
	} {
		j, earlier := parsed(t, nmfOfText), parsed(t, nmfOfText)
		j.Data.Earlier, earlier.Data.Earlier = c.now, c.then
		if got := j.WithDefaultsOf(earlier).SameSettings(earlier); got != c.same {
			t.Errorf("%s: SameSettings is %v", c.name, got)
		}
	}
}
