package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"parley/coordinator"
	"parley/internal/job"
)

// resume resubmits a failed or stopped job, which continues from its last checkpoint.
func (a *api) resume(w http.ResponseWriter, q *http.Request) {
	if _, ok := readBody(w, q, jsonOnly); !ok {
		return
	}
	found, err := a.find(q)
	if err != nil {
		writeError(w, err, http.StatusNotFound)
		return
	}
	switch {
	case !found.Over():
		problem(w, http.StatusConflict, fmt.Sprintf("job %s is %s: only a job that has failed or was stopped can be resumed", found.ID, found.Phase))
		return
	case found.Spec == nil && found.Failed():
		problem(w, http.StatusConflict, fmt.Sprintf("job %s cannot be resumed by its ID: %s", found.ID, found.Cause))
		return
	case coordinator.Phase(found.Phase) == coordinator.Done:
		problem(w, http.StatusConflict, fmt.Sprintf("job %s is done: there is nothing to resume", found.ID))
		return
	case found.Publishes(): // its model would stay on the cluster
		problem(w, http.StatusConflict, fmt.Sprintf("job %s has run.publish, and a job that is resumed over "+
			"HTTP cannot publish its model: repeat its parley train command, which continues from the checkpoint",
			found.ID))
		return
	}
	j, err := job.Decode(found.Spec)
	if err != nil {
		writeError(w, err, http.StatusUnprocessableEntity)
		return
	}
	a.submitJob(w, q, j, true)
}

// maxScale is the most nodes that can be asked for.
const maxScale = 1 << 16

// scale bounds how many nodes a job uses.
func (a *api) scale(w http.ResponseWriter, q *http.Request) {
	text, ok := readBody(w, q, jsonOnly)
	if !ok {
		return
	}
	var to struct {
		Servers  int `json:"servers"`
		Trainers int `json:"trainers"`
	}
	if err := json.Unmarshal(text, &to); err != nil || min(to.Servers, to.Trainers) < 0 || max(to.Servers, to.Trainers) > maxScale || to.Servers+to.Trainers == 0 {
		problem(w, http.StatusBadRequest, `the body must be {"servers": N, "trainers": N}, with at least one of the two, each from 1 to 65536`)
		return
	}
	found, err := a.find(q)
	if err != nil {
		writeError(w, err, http.StatusNotFound)
		return
	}
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	if err := a.Controller.Scale(ctx, found.ID, to.Servers, to.Trainers); err != nil {
		writeError(w, err, http.StatusConflict) // it is over
		return
	}
	writeJSON(w, http.StatusAccepted, map[string]string{"job": found.ID})
}

// remove deletes a finished job.
func (a *api) remove(w http.ResponseWriter, q *http.Request, found *Job) {
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	if err := a.Controller.Remove(ctx, found.ID); err != nil {
		writeError(w, err, http.StatusConflict) // it is not over
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
