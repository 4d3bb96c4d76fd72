package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"parley/coordinator"
	"parley/internal/param"
)

// JobFilter filters a list of jobs. The zero value matches all.
type JobFilter struct {
	Limit int           // of the newest ones; 0 for all
	Phase string        // "" for any
	User  string        // "" for any
	Since time.Duration // submitted no longer ago than this; 0 for any time
}

// Check rejects an invalid filter.
func (c *JobFilter) Check() error {
	switch {
	case c.Limit < 0:
		return param.Errorf(param.Invalid, "limit is %d: it must be positive, or 0 for all jobs", c.Limit)
	case c.Since < 0:
		return param.Errorf(param.Invalid, "since is %v: expected a duration such as 24h", c.Since)
	case c.Phase != "" && !slices.Contains(phases, coordinator.Phase(c.Phase)):
		return param.Errorf(param.Invalid, "unknown phase %.40q: the phases are %v", c.Phase, phases)
	}
	return nil
}

// Of returns the jobs that are wanted, in the order of all.
func (c *JobFilter) Of(all []Job, now time.Time) []Job {
	wanted := slices.DeleteFunc(slices.Clone(all), func(j Job) bool {
		return c.Phase != "" && j.Phase != c.Phase || c.User != "" && j.User != c.User || c.Since > 0 && now.Sub(j.Submitted) > c.Since
	})
	if c.Limit > 0 && len(wanted) > c.Limit {
		wanted = wanted[len(wanted)-c.Limit:]
	}
	return wanted
}

func filterOf(query url.Values) (c JobFilter, err error) {
	c.Phase, c.User = query.Get("phase"), query.Get("user")
	if text := query.Get("limit"); text != "" {
		if c.Limit, err = strconv.Atoi(text); err != nil {
			return c, param.Errorf(param.Invalid, "limit is %.40q: expected an integer", text)
		}
	}
	if text := query.Get("since"); text != "" {
		if c.Since, err = time.ParseDuration(text); err != nil {
			return c, param.Errorf(param.Invalid, "since is %.40q: expected a duration such as 24h or 30m", text)
		}
	}
	return c, c.Check()
}

// jobs lists the jobs that the query of a request asks for.
func (a *api) jobs(w http.ResponseWriter, q *http.Request) {
	choice, err := filterOf(q.URL.Query())
	if err != nil {
		writeError(w, err, http.StatusBadRequest)
		return
	}
	s, err := a.status(q)
	if err != nil {
		writeError(w, err, http.StatusBadRequest)
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"coordinator": s.Coordinator, "jobs": choice.Of(s.Jobs, time.Now())})
}
