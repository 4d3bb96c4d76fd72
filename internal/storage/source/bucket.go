package source

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// maxListed bounds how many keys a listing looks at.
const maxListed = 1 << 20

// listableStore is a store whose objects can be listed.
type listableStore interface {
	store
	// pages lists the objects whose keys have a prefix. Unless deep is set, it may replace those with a / after the
	// prefix by one entry for each subdirectory, whose key ends with that /.
	pages(at location, prefix string, deep bool) listPager
}

// listPager returns the next objects of a listing, and whether there may be more. Objects may come together with an
// error. After a transient error, the next call resumes the listing.
type listPager func(ctx context.Context) (found []listEntry, more bool, err error)

type listEntry struct {
	key      string
	size     int64
	tag      string
	encoding string // Content-Encoding, if the listing tells it
	modified time.Time
}

// listBucket returns the objects of a URL of a bucket. A key that exists is taken as it
// is, even if it holds characters of a glob.
func (r *Remote) listBucket(ctx context.Context, s listableStore, at location,
	selected *partition.Selector) ([]Object, error) {
	if at.key == "" || strings.HasSuffix(at.key, "/") && !isGlob(at.key) {
		return r.below(ctx, s, at, selected)
	}
	o, err := r.probe(ctx, s, at)
	switch {
	case err == nil:
		return []Object{o}, nil
	case isGlob(at.key) && ctx.Err() == nil: // a missing key may be denied, not missing
		return r.matching(ctx, s, at, selected)
	case isMissing(err) && strings.Contains(path.Base(at.key), "="): // a partition, without the slash at its end
		if objects, errBelow := r.below(ctx, s, at.with(at.key+"/"), selected); !isMissing(errBelow) {
			return objects, errBelow
		}
	}
	return nil, err
}

func isGlob(key string) bool { return strings.ContainsAny(key, "*?[") }

// below returns the objects under a prefix, except hidden ones.
func (r *Remote) below(ctx context.Context, s listableStore, at location,
	selected *partition.Selector) ([]Object, error) {
	table, unfinished := "", false
	var markers datafile.Markers
	objects, err := r.listSelected(ctx, s, at, at.key, "", selected, func(key string) bool {
		markers.Add(key)
		rest := strings.TrimPrefix(key, at.key)
		table = cmp.Or(table, datafile.TableOf(rest))
		unfinished = unfinished || path.Base(key) == datafile.Unfinished
		return !datafile.IsSidecar(rest)
	})
	setCommits(objects, at, &markers)
	if table != "" {
		err = datafile.RefuseTable(at.name, table)
	}
	if err == nil && unfinished {
		err = refuseUnfinished(at.name)
	}
	if err == nil && len(objects) == 0 {
		err = missing("%s: there are no objects under it (those with a path segment that begins with . or _ are ignored): correct the URL", at.name)
	}
	return objects, err
}

// setCommits sets Object.Commit from the markers among the keys of the bucket.
func setCommits(objects []Object, at location, markers *datafile.Markers) {
	bucket := at.with("").name
	for i, o := range objects {
		objects[i].Commit = markers.Of(strings.TrimPrefix(o.Name, bucket))
	}
}

func refuseUnfinished(name string) error {
	return param.Errorf(param.Invalid, "%s: is incomplete, because it is being written or its writer was interrupted: wait, or write it again", name)
}

// matching returns the objects that match a glob. Hidden objects, whose names begin with "." or "_", match only if the
// last element of the pattern begins with the same character.
func (r *Remote) matching(ctx context.Context, s listableStore, at location,
	selected *partition.Selector) ([]Object, error) {
	if _, err := path.Match(at.key, ""); err != nil {
		return nil, param.Errorf(param.Invalid, "%s: malformed glob: close every [ and do not leave the brackets empty", at.name)
	}
	prefix := at.key[:strings.IndexAny(at.key, `*?[\`)]
	deep := strings.Contains(at.key[len(prefix):], "/")
	shown := path.Base(at.key)[:1]
	tables := map[string]string{} // table formats by root directory
	unfinished := map[string]bool{}
	var markers datafile.Markers
	wanted := func(key string) bool {
		markers.Add(key)
		if kind := datafile.TableOf(key); kind != "" {
			tables[datafile.TableRoot(key)] = kind
		}
		matched, _ := path.Match(at.key, key)
		folder, base := path.Split(key)
		unfinished[folder] = unfinished[folder] || base == datafile.Unfinished
		return matched && (!datafile.IsSidecar(base) || strings.HasPrefix(base, shown))
	}
	var objects []Object
	var err error
	if deep {
		objects, err = r.listSelected(ctx, s, at, prefix, at.key, selected, wanted)
	} else {
		objects, err = r.list(ctx, s, at, prefix, false, wanted)
	}
	setCommits(objects, at, &markers)
	if folder, base := path.Split(prefix); base != "" && !deep && len(objects) > 0 { // the listing has not covered the marker file
		_, missing := r.probe(ctx, s, at.with(folder+datafile.Unfinished))
		unfinished[folder] = missing == nil
	}
	for _, o := range objects {
		if folder, _ := path.Split(strings.TrimPrefix(o.Name, at.with("").name)); unfinished[folder] {
			return nil, refuseUnfinished(at.name)
		}
	}
	for folder, kind := range tables {
		if slices.ContainsFunc(objects, func(o Object) bool { return strings.HasPrefix(o.Name, at.with(folder).name) }) {
			return nil, datafile.RefuseTable(at.name, kind)
		}
	}
	if err == nil && len(objects) == 0 {
		err = missing("%s: no object matches: correct the pattern, in which * does not match /", at.name)
	}
	return objects, err
}

// list returns the objects with a prefix whose key is wanted, sorted by name; if
// it is not deep, only those without a / after the prefix. wanted then also gets the
// keys of the subdirectories, with their /.
func (r *Remote) list(ctx context.Context, s listableStore, at location, prefix string, deep bool, wanted func(key string) bool) ([]Object, error) {
	var objects []Object
	next := r.retryPages(at, s.pages(at, prefix, deep))
	seen := 0
	for more := true; more; {
		var found []listEntry
		var err error
		found, more, err = next(ctx)
		if err != nil {
			return nil, err
		}
		for _, e := range found {
			seen++
			if seen > maxListed {
				return nil, param.Errorf(param.Invalid, "%s: there are more than %d objects to list: give a longer prefix", at.name, maxListed)
			}
			if directory, _, isBelow := strings.Cut(strings.TrimPrefix(e.key, prefix), "/"); isBelow && !deep {
				wanted(prefix + directory + "/")
				continue
			}
			if strings.HasSuffix(e.key, "/") || !wanted(e.key) {
				continue
			}
			here := at.with(e.key)
			packed, err := isPacked(here.name, e.encoding)
			if err != nil {
				return nil, err
			}
			objects = append(objects, Object{Name: here.name, Size: e.size, Tag: e.tag, Modified: e.modified, Sequential: packed, Packed: packed, address: here.name})
		}
	}
	sortByName(objects)
	return objects, nil
}

// retryPages returns a pager whose errors are final. Objects that come with an error count as progress.
func (r *Remote) retryPages(at location, next listPager) listPager {
	var failure error // came with the latest objects, and is dealt with at the next call
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		err = r.retry(ctx, at.name, func() (err error) {
			if failure != nil {
				err, failure = failure, nil
				return err
			}
			found, more, err = next(ctx)
			if err != nil && len(found) > 0 {
				failure = afterProgress(err)
				more = true
				return nil
			}
			return err
		})
		return found, more, err
	}
}
