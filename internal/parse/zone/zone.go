// Package zone has the time zones of the IANA database, release 2025c, which is in the public
// domain. zoneinfo.zip is a copy of lib/time/zoneinfo.zip of the Go distribution.
//
// time.LoadLocation prefers the files of the machine, even with time/tzdata. These differ from
// node to node, and features must not. internal/feature calls this package. It is safe for
// concurrent use.
package zone

import (
	"archive/zip"
	_ "embed"
	"io/fs"
	"strings"
	"sync"
	"time"

	"parley/internal/process/panics"
)

//go:embed zoneinfo.zip
var archive string

var database = sync.OnceValue(func() fs.FS {
	return panics.Must(zip.NewReader(strings.NewReader(archive), int64(len(archive))))
})

// loaded has the *time.Location of each name of the database that was asked for.
var loaded sync.Map

const offsetLayout = "-07:00"

// Load returns the zone with a name such as America/Denver, or with a fixed offset such as
// -07:00. It returns nil for other names.
func Load(name string) *time.Location {
	if l, ok := loaded.Load(name); ok {
		return l.(*time.Location)
	}
	if at, err := time.ParseInLocation(offsetLayout, name, time.UTC); err == nil {
		_, offset := at.Zone()
		return time.FixedZone(name, offset)
	}
	data, err := fs.ReadFile(database(), name)
	if err != nil {
		return nil
	}
	l, err := time.LoadLocationFromTZData(name, data)
	if err != nil {
		return nil
	}
	loaded.Store(name, l)
	return l
}

// Fixed returns the name of the zone that is always so many seconds ahead of UTC.
func Fixed(offset int) string {
	return time.Unix(0, 0).In(time.FixedZone("", offset)).Format(offsetLayout)
}

// Offset returns by how many seconds a zone is ahead of UTC at an instant, which is given in
// seconds since 1970.
func Offset(l *time.Location, instant int64) int {
	_, offset := time.Unix(instant, 0).In(l).Zone()
	return offset
}
