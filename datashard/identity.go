package datashard

import (
	"context"
	"time"
)

// Stamp returns a fingerprint of a source and of the versions of its files, without reading them, and the time of their
// last change. The stamp is empty unless all rows come from plain local files that have a FileStamp. It leaves out
// Source.Fitted, which is large, and which the model's own hashes cover.
func Stamp(ctx context.Context, source Source) (stamp string, changed time.Time) {
	l, err := List(ctx, source, Options{}) // without Options.Remote, this fails for URLs
	if err != nil {
		return "", changed
	}
	defer closeLocations(l.files)
	source.Fitted = nil
	parts, last := []any{generation, source}, int64(0)
	for _, f := range l.storedFiles() {
		if f.stamp == (FileStamp{}) || l.lake != nil || source.Vocab != "" || source.Labels != "" {
			return "", changed
		}
		parts, last = append(parts, f.path, f.stamp), max(last, f.stamp.Changed)
	}
	stamp, _ = keyOf(parts) // these types always marshal
	return stamp, time.Unix(0, last)
}

// ContentKey returns a hash of the rows and of how they become features.
func (l *Loader) ContentKey() string { return l.key }
