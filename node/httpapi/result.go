package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"parley/internal/param"
)

// result responds with the outcome of a job that has ended. Until then it responds with 404, because that is the status
// on which a deferrable Airflow sensor keeps waiting.
func (a *api) result(w http.ResponseWriter, q *http.Request, found *Job) {
	if !found.Over() {
		problem(w, http.StatusNotFound, fmt.Sprintf("job %s is %s, and has no result yet: ask again later", found.ID, found.Phase))
		return
	}
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	var outcome *JobOutcome
	err := a.Follower.Follow(ctx, found.ID, func(u JobUpdate) error {
		outcome = u.Outcome
		return nil
	})
	switch {
	case outcome != nil:
		writeJSON(w, http.StatusOK, outcome)
	case err == nil || ctx.Err() != nil:
		writeError(w, param.Errorf(param.Retryable, "the coordinator has not sent the result of job %s: ask again later", found.ID), http.StatusNotFound)
	default:
		writeError(w, err, http.StatusNotFound)
	}
}
