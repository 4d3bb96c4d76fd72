package job

import (
	"parley/internal/param"
	"parley/internal/parse/charset"
)

// A stored job may lack the encoding of its files, since releases up to 0.7.0 guessed it. So encoding is the one setting
// that can be added to a job when it is resumed. The data hash shows whether that gives the same rows.

// sourceOfEncoding returns the source that a key such as data.train.encoding belongs to, or nil.
func sourceOfEncoding(j *Job, key string) *Source {
	switch key {
	case "data.train.encoding":
		return &j.Data.Train
	case "data.test.encoding":
		return j.Data.Test
	}
	return nil
}

// completeEncoding gives a stored job the encoding of one of its sources.
func completeEncoding(j *Job, key string, s *Source, name string) error {
	if err := charset.Validate(name); err != nil {
		return param.Errorf(param.Invalid, "%s: %w", key, err)
	}
	s.Encoding = resumedEncoding(j, *s, name)
	return j.Validate()
}

// ResumeEncodings makes a job read its files as the stored job that it continues has read them.
func ResumeEncodings(j, stored *Job) {
	j.Data.Train.Encoding = resumedEncoding(j, stored.Data.Train, j.Data.Train.Encoding)
	if j.Data.Test != nil && stored.Data.Test != nil {
		j.Data.Test.Encoding = resumedEncoding(j, *stored.Data.Test, j.Data.Test.Encoding)
	}
}

// resumedEncoding returns the encoding with which a stored source is read, if the user names one. Streams compare no
// data hash, and only tables and documents were ever taken for Windows-1252.
func resumedEncoding(j *Job, stored Source, name string) string {
	wasGuessed := stored.Encoding == "" || stored.Encoding == charset.Mixed
	hadGuesses := IsDelimited(stored.Format) || stored.Format == Documents
	if wasGuessed && hadGuesses && !j.IsStream() && charset.IsWindows1252(name) {
		return charset.Mixed
	}
	return name
}

// encoding checks the name of a source's encoding.
func (c sourceChecker) encoding() {
	key := join(c.path, "encoding")
	err := charset.Validate(c.source.Encoding)
	switch {
	case err != nil:
		c.fault(key, "%v", err)
	case c.source.Encoding != "" && c.source.Path.IsBroker():
		c.fault(key, "is only for files; send messages in UTF-8, and remove it")
	}
}
