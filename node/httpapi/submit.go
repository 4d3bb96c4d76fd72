package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
)

// maxBody bounds the body of a request, which is as much as a job file may have.
const maxBody = 1 << 20

// jobTypes are the content types accepted for a job file. An HTML form cannot send any of them, which protects against
// cross-site request forgery.
var jobTypes = []string{"application/json", "application/yaml", "application/x-yaml", "text/yaml"}

// jsonOnly is the content type of all other request bodies.
var jsonOnly = []string{"application/json"}

// runID matches idempotency keys. It allows all run IDs of Airflow.
var runID = regexp.MustCompile(`^[A-Za-z0-9._:+~/=-]+$`)

const maxRunLength = 255

// submit starts the job whose file is the body.
func (a *api) submit(w http.ResponseWriter, q *http.Request) {
	text, ok := readBody(w, q, jobTypes)
	if !ok {
		return
	}
	j, err := parseJob(text)
	if err != nil {
		writeError(w, err, http.StatusUnprocessableEntity)
		return
	}
	a.submitJob(w, q, j, false)
}

// submitJob submits a job and answers with its id.
func (a *api) submitJob(w http.ResponseWriter, q *http.Request, j *job.Job, resume bool) {
	run := strings.Trim(q.Header.Get("Idempotency-Key"), `"`)
	if run != "" && (len(run) > maxRunLength || !runID.MatchString(run)) {
		problem(w, http.StatusBadRequest, "Idempotency-Key must be 1 to 255 characters from A-Z a-z 0-9 . _ : + ~ / = -")
		return
	}
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	id, known, err := a.Controller.Submit(ctx, j, resume, run)
	if err != nil {
		writeError(w, err, http.StatusUnprocessableEntity)
		return
	}
	code := http.StatusCreated
	if known {
		code = http.StatusOK
	}
	w.Header().Set("Location", "/v1/jobs/"+id)
	writeJSON(w, code, map[string]string{"job": id})
}

// parseJob parses a job file that has no base directory for relative paths.
func parseJob(text []byte) (*job.Job, error) {
	j, err := job.Parse("job.yaml", text, nil)
	if err != nil {
		return nil, err
	}
	if j.Model.Init != "" {
		return nil, param.Errorf(param.Invalid, "model.init: a warm start must be submitted with parley train, which inspects the model first")
	}
	if j.Model.StartFrom != "" {
		return nil, param.Errorf(param.Invalid, "model.start_from: only parley train can look for the earlier model: "+
			"submit the job with that command, or remove the key")
	}
	return j, j.CheckSources()
}

func (a *api) stop(w http.ResponseWriter, q *http.Request) {
	id, err := idOf(q)
	if err != nil {
		writeError(w, err, http.StatusNotFound)
		return
	}
	text, ok := readBody(w, q, jsonOnly)
	if !ok {
		return
	}
	var order struct {
		Reason string `json:"reason"`
	}
	if err := json.Unmarshal(text, &order); err != nil || len(order.Reason) > 200 {
		problem(w, http.StatusBadRequest, `the body must be {} or {"reason": "..."}, with a reason of at most 200 characters`)
		return
	}
	order.Reason = cmp.Or(order.Reason, "on request")
	ctx, cancel := context.WithTimeout(q.Context(), coordinatorTimeout)
	defer cancel()
	if err := a.Controller.Stop(ctx, id, order.Reason); err != nil {
		writeError(w, err, http.StatusNotFound)
		return
	}
	writeJSON(w, http.StatusAccepted, map[string]string{"job": id})
}

// readBody reads a body of one of the content types, or answers why not.
func readBody(w http.ResponseWriter, q *http.Request, types []string) ([]byte, bool) {
	kind, _, err := mime.ParseMediaType(q.Header.Get("Content-Type"))
	if err != nil || !slices.Contains(types, kind) {
		problem(w, http.StatusUnsupportedMediaType, "the Content-Type must be "+strings.Join(types, " or "))
		return nil, false
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, q.Body, maxBody))
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		problem(w, http.StatusRequestEntityTooLarge, "the body is larger than 1 MiB")
	case err != nil:
		problem(w, http.StatusBadRequest, "cannot read the request body: "+err.Error())
	}
	return text, err == nil
}
